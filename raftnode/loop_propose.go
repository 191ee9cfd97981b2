package raftnode

import (
	"errors"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// propose hands an entry to the raft group that this box leads; on the loop.
func (l *raftLoop) propose(shard ident.ShardID, by ident.BoxID, e entry.Entry) error {
	g := l.groups[shard]
	if g == nil || !g.isLeader() {
		return errNotLeader
	}
	if err := g.rep.failure(); err != nil {
		return err
	}
	if e.Kind == entry.KindWrite && (g.hasPendingConfChange() || g.shouldDelayWrite(e.ChunkHolders)) {
		return errMembershipChanging
	}
	if e.Kind == entry.KindWrite {
		var err error
		if e.Body, err = g.stampWrite(e.Body); err != nil {
			return err
		}
	}
	if e.Kind == entry.KindCommand {
		if err := g.checkCommandLevel(e.Body); err != nil {
			return err
		}
	}
	b := e.Encode()
	if _, err := entry.Decode(b); err != nil { // applied, it would stop the shard everywhere
		return err
	}
	g.wake()
	if err := g.rawNode.Propose(b); err != nil {
		return err
	}
	g.followWriter(by)
	return nil
}

var (
	errNotLeader          = errors.New("this box does not lead the shard")
	errMembershipChanging = errors.New("the shard's members are being changed")
)

// stampWrite returns an encoded write as this leader puts it into the log: with the catalog's time,
// and without a floor that was true in another era.
func (g *raftGroup) stampWrite(body []byte) ([]byte, error) {
	w, err := catalog.DecodeWrite(body)
	if err != nil {
		return nil, err
	}
	if !entry.IsIncarnationOfEra(w.ID.Incarnation, g.membership.Era) {
		w.DedupFloor = 0
	}
	w.LeaderTime = g.rep.catalogClock().Time
	// mutant: the catalog's time by the wall
	return catalog.EncodeWrite(w.ForLevel(max(w.Level, g.rep.level())))
}

// hasPendingConfChange reports whether a change of membership may stand in the log that is not
// in force here. A write behind it would be committed by the majority before it and
// be answered as kept by the one after it: when a second house begins to vote, as
// kept in two houses, of which one has it. It is refused until the change is in force.
func (g *raftGroup) hasPendingConfChange() bool {
	return g.confChangeProposed || g.rawNode.BasicStatus().Applied < g.confChangeIndex
}

// trackAppended follows where the log ends, and where the last change of membership stands in it.
func (g *raftGroup) trackAppended(entries []*pb.Entry) {
	for i, e := range entries {
		if i == 0 && e.GetIndex() <= g.confChangeIndex { // replaced
			g.confChangeIndex = e.GetIndex() - 1
		}
		if t := e.GetType(); t == pb.EntryConfChange || t == pb.EntryConfChangeV2 {
			g.confChangeIndex = e.GetIndex()
		}
		g.lastIndex = e.GetIndex()
	}
}

// followWriter lets leadership follow a box that keeps writing.
func (g *raftGroup) followWriter(by ident.BoxID) {
	if g.writeStreak.box != by {
		g.writeStreak = writeStreak{box: by}
	}
	g.writeStreak.count++
	now := g.now()
	to := g.membership.ReplicaOnBox(by)
	if by == g.cfg.Box || g.writeStreak.count < writesBeforeLeaderTransfer || now.Sub(g.lastLeaderTransfer) < minLeaderTransferInterval ||
		!g.membership.IsVoter(to) || g.membership.IsJoint() || g.loop.mayMissChunks(by, g.shard) || !g.isCaughtUpToLead(to) {
		return
	}
	g.lastLeaderTransfer = now
	g.log.Info("leadership follows the writer", "shard", g.shard, "box", by.Short())
	g.rawNode.TransferLeader(uint64(to))
}

func (g *raftGroup) isCaughtUpToLead(id ident.ReplicaID) bool {
	last, err := g.rep.Log.LastIndex()
	return err == nil && g.rawNode.Status().Progress[uint64(id)].Match+maxLagEntries >= last
}

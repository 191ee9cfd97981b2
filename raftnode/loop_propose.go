package raftnode

import (
	"errors"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// propose hands an entry to the raft group that this box leads; on the loop.
func (l *loop) propose(shard ident.ShardID, by ident.BoxID, e entry.Entry) error {
	g := l.groups[shard]
	if g == nil || !g.leads() {
		return errNotLeader
	}
	if err := g.rep.failure(); err != nil {
		return err
	}
	if e.Kind == entry.Write && (g.changing() || g.brakes(e.Holders)) {
		return errChanging
	}
	if e.Kind == entry.Write {
		var err error
		if e.Body, err = g.stamp(e.Body); err != nil {
			return err
		}
	}
	if e.Kind == entry.Command {
		if err := g.mayPropose(e.Body); err != nil {
			return err
		}
	}
	b := e.Encode()
	if _, err := entry.Decode(b); err != nil { // applied, it would stop the shard everywhere
		return err
	}
	g.touch()
	if err := g.rn.Propose(b); err != nil {
		return err
	}
	g.wrote(by)
	return nil
}

var (
	errNotLeader = errors.New("this box does not lead the shard")
	errChanging  = errors.New("the shard's members are being changed")
)

// stamp returns an encoded write as this leader puts it into the log: with the catalog's time,
// and without a floor that was true in another era.
func (g *group) stamp(body []byte) ([]byte, error) {
	w, err := catalog.DecodeWrite(body)
	if err != nil {
		return nil, err
	}
	if !entry.OfEra(w.ID.Inc, g.mem.Era) {
		w.Floor = 0
	}
	w.Now = g.rep.clock().Time
	// mutant: the catalog's time by the wall
	return catalog.EncodeWrite(w.For(max(w.Level, g.rep.level())))
}

// changing reports whether a change of membership may stand in the log that is not
// in force here. A write behind it would be committed by the majority before it and
// be answered as kept by the one after it: when a second house begins to vote, as
// kept in two houses, of which one has it. It is refused until the change is in force.
func (g *group) changing() bool {
	return g.confAsked || g.rn.BasicStatus().Applied < g.confAt
}

// noteTail follows where the log ends, and where the last change of membership stands in it.
func (g *group) noteTail(entries []*pb.Entry) {
	for i, e := range entries {
		if i == 0 && e.GetIndex() <= g.confAt { // replaced
			g.confAt = e.GetIndex() - 1
		}
		if t := e.GetType(); t == pb.EntryConfChange || t == pb.EntryConfChangeV2 {
			g.confAt = e.GetIndex()
		}
		g.tail = e.GetIndex()
	}
}

// wrote lets leadership follow a box that keeps writing.
func (g *group) wrote(by ident.BoxID) {
	if g.writer.box != by {
		g.writer = writerRun{box: by}
	}
	g.writer.n++
	now := g.now()
	to := g.mem.ReplicaOf(by)
	if by == g.cfg.Box || g.writer.n < writerRunLength || now.Sub(g.lastMove) < leaderMoveEvery ||
		!g.mem.IsVoter(to) || g.mem.Joint() || g.loop.missesChunks(by, g.shard) || !g.fitToLead(to) {
		return
	}
	g.lastMove = now
	g.log.Info("leadership follows the writer", "shard", g.shard, "box", by.Short())
	g.rn.TransferLeader(uint64(to))
}

func (g *group) fitToLead(id ident.ReplicaID) bool {
	last, err := g.rep.Log.LastIndex()
	return err == nil && g.rn.Status().Progress[uint64(id)].Match+matchSlack >= last
}

package raftnode

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/entry"
)

// A replica's commit watermark is the last committed entry that other boxes remember it had on disk
// (see package watermark). If its log ends before that entry, its disk has lost data. Such a
// replica does not campaign, and it votes only for a log that reaches the watermark. This preserves
// Raft's guarantee that every leader's log has the entries that were committed with this replica's
// acknowledgement.

// unreachedWatermark returns the position of the last committed entry that other boxes remember
// this replica having, if the local disk has lost that entry and the log has not caught up yet.
// Otherwise it returns false.
func (r *replica) unreachedWatermark() (entry.Position, bool) {
	f, ok := r.core.watermarkTracker.RollbackOf(r.Shard, r.ID)
	return f.LastKnownCommit, ok && !f.IsRecoveryAbandoned && !r.LastLogPosition().IsAtLeast(f.LastKnownCommit)
}

func (r *replica) isBehindWatermark() bool {
	_, behind := r.unreachedWatermark()
	return behind
}

// admitElectionMessage reports whether a message may be passed to Raft. An election message is
// deferred until its sender has reported which committed entries it remembers this box having,
// because the local disk may have lost some. A replica that has lost entries neither campaigns nor
// votes for a candidate that lacks them.
func (g *raftGroup) admitElectionMessage(from ident.BoxID, m *pb.Message) bool {
	switch m.GetType() {
	case pb.MsgPreVote, pb.MsgVote, pb.MsgPreVoteResp, pb.MsgVoteResp, pb.MsgTimeoutNow:
	default:
		return true
	}
	if g.core.watermarkTracker.IsAwaitingOwnWatermarksFrom(from) {
		g.deferredElectionMessages[from] = m
		return false
	}
	watermarkPos, behind := g.localReplica.unreachedWatermark()
	isRequest := m.GetType() == pb.MsgPreVote || m.GetType() == pb.MsgVote
	// mutant: vote for a candidate below the commit watermark
	return !behind || isRequest && entry.Position{Term: m.GetLogTerm(), Index: m.GetIndex()}.IsAtLeast(watermarkPos) || !isRequest && m.GetReject()
}

// awaitsRollbackCheck reports whether Raft messages to the given box must be withheld, because this
// replica is the only voter and that box has not yet reported whether the local disk has lost
// committed entries. A sole voter needs no votes, so it becomes leader without the check that an
// election would make.
func (g *raftGroup) awaitsRollbackCheck(to ident.BoxID) bool {
	return g.membership.IsSoleVoter(g.id) && g.core.watermarkTracker.IsAwaitingOwnWatermarksFrom(to)
}

// onWatermarksReported resumes the election messages that waited for the box from. It is called
// when that box has reported which committed entries it remembers this box having (the watermarks),
// or is known not to report any. It runs on the Raft loop.
func (l *raftLoop) onWatermarksReported(from ident.BoxID) {
	for _, g := range l.groups {
		g.checkSoleVoterRollback(from)
		if m := g.deferredElectionMessages[from]; m != nil {
			delete(g.deferredElectionMessages, from)
			g.step(from, m)
		}
	}
}

// checkSoleVoterRollback makes a sole voter adopt the state of the box from, if that box remembers
// a committed entry that the local disk has lost. A sole voter starts leading immediately at
// startup. However, if its disk has reverted to older contents, it may have forgotten that other
// voters were added since.
func (g *raftGroup) checkSoleVoterRollback(from ident.BoxID) {
	if f, ok := g.core.watermarkTracker.RollbackOf(g.shard, g.id); ok && f.ReportedBy == from && g.membership.IsSoleVoter(g.id) {
		g.core.hooks.onDiverged(g, from, f.LastKnownCommit.Term, f.LastKnownCommit.Index)
	}
}

// handleOtherReplicaID handles a Raft message that is addressed to replica id, which is not the
// local replica. This box may have had that ID before its disk reverted to older contents. A
// space's replica would learn its correct ID from the circle state, but the circle shard's replica
// cannot, because it stores that outdated state itself. If another box confirms the data loss, the
// method therefore treats the circle shard's log as lost, which starts its repair.
//
// It does the same if the local circle state assigns id to this box. A request for a new ID can
// time out and still commit later, when the replica has already restarted under its old ID.
func (g *raftGroup) handleOtherReplicaID(id ident.ReplicaID) {
	if g.shard != ident.CircleShard || id < g.id {
		return
	}
	p, _ := g.core.circleReader.placement(g.shard)
	_, isRolledBack := g.core.watermarkTracker.RollbackOf(g.shard, id)
	isCutOff := g.localReplica.timeWithoutLeader() >= 2*partitionTimeout || g.membership.IsSoleVoter(g.id)
	if isRolledBack && isCutOff || p.ReplicaIDOnBox(g.core.cfg.Box) == id {
		g.core.hooks.onLogLost(g)
	}
}

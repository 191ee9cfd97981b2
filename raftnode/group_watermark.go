package raftnode

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/entry"
)

// A replica is behind if its log ends before its commit watermark (see package watermark). Such a
// replica does not campaign, and it votes only for a log that reaches the watermark. This preserves
// Raft's guarantee that every leader's log has the entries that were committed with this replica's
// acknowledgement.

// unreachedWatermark returns the commit watermark that the local log has yet to reach. It returns
// false if there is none.
func (r *replica) unreachedWatermark() (entry.Position, bool) {
	f, ok := r.watermarks.RollbackOf(r.Shard, r.ID)
	return f.LastKnownCommit, ok && !f.IsRecoveryAbandoned && !r.LastLogPosition().IsAtLeast(f.LastKnownCommit)
}

func (r *replica) isBehindWatermark() bool {
	_, behind := r.unreachedWatermark()
	return behind
}

// admitElectionMessage reports whether a message may be passed to Raft now. An election message is
// deferred until its sender has reported its watermarks.
func (g *raftGroup) admitElectionMessage(from ident.BoxID, m *pb.Message) bool {
	switch m.GetType() {
	case pb.MsgPreVote, pb.MsgVote, pb.MsgPreVoteResp, pb.MsgVoteResp, pb.MsgTimeoutNow:
	default:
		return true
	}
	if g.watermarks.IsAwaitingReportFrom(from) {
		g.deferredVotes[from] = m
		return false
	}
	watermarkPos, behind := g.localReplica.unreachedWatermark()
	isRequest := m.GetType() == pb.MsgPreVote || m.GetType() == pb.MsgVote
	// mutant: vote below the count
	return !behind || isRequest && entry.Position{Term: m.GetLogTerm(), Index: m.GetIndex()}.IsAtLeast(watermarkPos) || !isRequest && m.GetReject()
}

// awaitsRollbackCheck reports whether this replica is the only voter, and so needed no votes, and
// has yet to hear from the given box whether the local disk has lost data.
func (g *raftGroup) awaitsRollbackCheck(to ident.BoxID) bool {
	return g.membership.IsSoleVoter(g.id) && g.watermarks.IsAwaitingReportFrom(to)
}

// onWatermarksReported is called when a box has reported the watermarks that it remembers for this
// box, or is known not to report any. It runs on the Raft loop.
func (l *raftLoop) onWatermarksReported(from ident.BoxID) {
	for _, g := range l.groups {
		g.checkSoleVoterRollback(from)
		if m := g.deferredVotes[from]; m != nil {
			delete(g.deferredVotes, from)
			g.step(from, m)
		}
	}
}

// checkSoleVoterRollback makes a sole voter give way to a box that remembers a later entry of it. A
// sole voter resumes immediately at startup, but it may only appear to be the sole voter because
// its disk was rolled back.
func (g *raftGroup) checkSoleVoterRollback(from ident.BoxID) {
	if f, ok := g.watermarks.RollbackOf(g.shard, g.id); ok && f.ReportedBy == from && g.membership.IsSoleVoter(g.id) {
		g.hooks.onDiverged(g, from, f.LastKnownCommit.Term, f.LastKnownCommit.Index)
	}
}

// handleOtherReplicaID handles a message that is addressed to another replica ID. That ID may have
// been this box's own before its disk was rolled back. A space learns of that from the circle
// state. For the circle shard itself, it means that the log of that replica is lost.
func (g *raftGroup) handleOtherReplicaID(id ident.ReplicaID) {
	if g.shard != ident.CircleShard || id < g.id || g.localReplica.timeWithoutLeader() < 2*partitionTimeout && !g.membership.IsSoleVoter(g.id) {
		return
	}
	if _, was := g.watermarks.RollbackOf(g.shard, id); was {
		g.hooks.onLogLost(g)
	}
}

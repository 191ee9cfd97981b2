package raftnode

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/entry"
)

// A replica whose log ends before its count (package tally) is behind: it stands in no election, and votes only
// for a log that reaches the count. What was committed with its word is then in the log of every leader, as ever.

// unreachedWatermark returns the count that the log here has yet to reach; false when there is none.
func (r *replica) unreachedWatermark() (entry.Position, bool) {
	f, ok := r.watermarks.RollbackOf(r.Shard, r.ID)
	return f.LastKnownCommit, ok && !f.WaitAbandoned && !r.LastLogPosition().IsAtLeast(f.LastKnownCommit)
}

func (r *replica) isBehindWatermark() bool {
	_, behind := r.unreachedWatermark()
	return behind
}

// admitElectionMessage reports whether raft may hear a message now. One of an election waits for the sender's counts.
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
	watermarkPos, behind := g.rep.unreachedWatermark()
	isRequest := m.GetType() == pb.MsgPreVote || m.GetType() == pb.MsgVote
	// mutant: vote below the count
	return !behind || isRequest && entry.Position{Term: m.GetLogTerm(), Index: m.GetIndex()}.IsAtLeast(watermarkPos) || !isRequest && m.GetReject()
}

// awaitsRollbackCheck reports whether the group, which needed no vote, has yet to hear from a box whether its card is old.
func (g *raftGroup) awaitsRollbackCheck(to ident.BoxID) bool {
	return g.membership.IsSoleVoter(g.id) && g.watermarks.IsAwaitingReportFrom(to)
}

// onWatermarksReported is told that a box has said what it remembers of this one, or will not; on the loop.
func (l *raftLoop) onWatermarksReported(from ident.BoxID) {
	for _, g := range l.groups {
		g.checkSoleVoterRollback(from)
		if m := g.deferredVotes[from]; m != nil {
			delete(g.deferredVotes, from)
			g.step(from, m)
		}
	}
}

// checkSoleVoterRollback has the only voter give way to a box that remembers more of it. It has gone on
// at once, and may be the only one by its old card alone.
func (g *raftGroup) checkSoleVoterRollback(from ident.BoxID) {
	if f, ok := g.watermarks.RollbackOf(g.shard, g.id); ok && f.ReportedBy == from && g.membership.IsSoleVoter(g.id) {
		g.hooks.onDiverged(g, from, f.LastKnownCommit.Term, f.LastKnownCommit.Index)
	}
}

// handleOtherReplicaID is told of a message for another replica. Where that was this box's before its card was put back,
// a space hears of it from the circle; the circle's own shard has lost the log of that number.
func (g *raftGroup) handleOtherReplicaID(id ident.ReplicaID) {
	if g.shard != ident.CircleShard || id < g.id || g.rep.timeWithoutLeader() < 2*partitionTimeout && !g.membership.IsSoleVoter(g.id) {
		return
	}
	if _, was := g.watermarks.RollbackOf(g.shard, id); was {
		g.hooks.onLogLost(g)
	}
}

package raftnode

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/entry"
)

// A replica whose log ends before its count (package tally) is behind: it stands in no election, and votes only
// for a log that reaches the count. What was committed with its word is then in the log of every leader, as ever.

// missed returns the count that the log here has yet to reach; false when there is none.
func (r *replica) missed() (entry.Position, bool) {
	f, ok := r.tallies.Forgotten(r.Shard, r.ID)
	return f.Had, ok && !f.Unawaited && !r.LogEnd().Reaches(f.Had)
}

func (r *replica) behind() bool {
	_, behind := r.missed()
	return behind
}

// mayElect reports whether raft may hear a message now. One of an election waits for the sender's counts.
func (g *group) mayElect(from ident.BoxID, m *pb.Message) bool {
	switch m.GetType() {
	case pb.MsgPreVote, pb.MsgVote, pb.MsgPreVoteResp, pb.MsgVoteResp, pb.MsgTimeoutNow:
	default:
		return true
	}
	if g.tallies.Awaits(from) {
		g.ballots[from] = m
		return false
	}
	had, behind := g.rep.missed()
	asks := m.GetType() == pb.MsgPreVote || m.GetType() == pb.MsgVote
	// mutant: vote below the count
	return !behind || asks && entry.Position{Term: m.GetLogTerm(), Index: m.GetIndex()}.Reaches(had) || !asks && m.GetReject()
}

// leadsUnasked reports whether the group, which needed no vote, has yet to hear from a box whether its card is old.
func (g *group) leadsUnasked(to ident.BoxID) bool {
	return g.mem.Alone(g.id) && g.tallies.Awaits(to)
}

// heedCounts is told that a box has said what it remembers of this one, or will not; on the loop.
func (l *loop) heedCounts(from ident.BoxID) {
	for _, g := range l.groups {
		g.heedCount(from)
		if m := g.ballots[from]; m != nil {
			delete(g.ballots, from)
			g.step(from, m)
		}
	}
}

// heedCount has the only voter give way to a box that remembers more of it. It has gone on
// at once, and may be the only one by its old card alone.
func (g *group) heedCount(from ident.BoxID) {
	if f, ok := g.tallies.Forgotten(g.shard, g.id); ok && f.By == from && g.mem.Alone(g.id) {
		g.on.parted(g, from, f.Had.Term, f.Had.Index)
	}
}

// hearOtherNumber is told of a message for another replica. Where that was this box's before its card was put back,
// a space hears of it from the circle; the circle's own shard has lost the log of that number.
func (g *group) hearOtherNumber(id ident.ReplicaID) {
	if g.shard != ident.CircleShard || id < g.id || g.rep.withoutLeader() < 2*apartAfter && !g.mem.Alone(g.id) {
		return
	}
	if _, was := g.tallies.Forgotten(g.shard, id); was {
		g.on.logGone(g)
	}
}

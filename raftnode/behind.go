package raftnode

import (
	"context"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
)

// A replica whose log ends before its count (forgot.go) is behind: it stands in no election, and votes only
// for a log that reaches the count. What was committed with its word is then in the log of every leader, as ever.

// missed returns the count that the log here has yet to reach; false when there is none.
func (r *replica) missed() (Position, bool) {
	f, ok := r.n.tallies.forgotten(r.shard, r.id)
	return f.Had, ok && !f.Nowhere && !Position(r.logEnd()).Reaches(f.Had)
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
	if g.n.tallies.awaits(from) {
		g.ballots[from] = m
		return false
	}
	had, behind := g.rep.missed()
	asks := m.GetType() == pb.MsgPreVote || m.GetType() == pb.MsgVote
	return !behind || asks && Position{m.GetLogTerm(), m.GetIndex()}.Reaches(had) || !asks && m.GetReject()
}

// leadsUnasked reports whether the group, which needed no vote, has yet to hear from a box whether its card is old.
func (g *group) leadsUnasked(to ident.BoxID) bool {
	return g.mem.alone(g.id) && g.n.tallies.awaits(to)
}

// heedCounts is told that a box has said what it remembers of this one, or will not; on the loop.
func (n *Node) heedCounts(from ident.BoxID) {
	for _, g := range n.groups {
		// The only voter has gone on at once, and it may be the only one by its old card alone.
		if f, ok := n.tallies.forgotten(g.shard, g.id); ok && f.By == from && g.mem.alone(g.id) {
			g.part(from, f.Had.Term, f.Had.Index)
		}
		if m := g.ballots[from]; m != nil {
			delete(g.ballots, from)
			g.step(from, m)
		}
	}
}

// hearOtherNumber is told of a message for another replica. Where that was this box's before its card was put back,
// a space hears of it from the circle; the circle's own shard has lost the log of that number.
func (g *group) hearOtherNumber(id ident.ReplicaID) {
	if g.shard != ident.CircleShard || id < g.id || g.rep.leadless() < 2*apartAfter && !g.mem.alone(g.id) {
		return
	}
	if _, was := g.n.tallies.forgotten(g.shard, id); was {
		g.n.logGone(g)
	}
}

// watchBehind ends the wait for a count that no box of the circle reaches any more.
func (n *Node) watchBehind(ctx context.Context) {
	for pause(ctx, debtRetry); ctx.Err() == nil; pause(ctx, debtRetry) {
		for _, rep := range n.held() {
			if had, behind := rep.missed(); behind && !n.mayReach(ctx, rep, had) {
				n.log.Warn("nobody has what the disk forgot", "shard", rep.shard, "index", had.Index)
				n.tallies.giveUp(rep.shard, rep.id)
			}
		}
	}
}

// mayReach reports whether the log of another box reaches a count, or one does not say.
func (n *Node) mayReach(ctx context.Context, rep *replica, had Position) bool {
	holders, m := n.keepersOf(rep.shard), rep.members.Load()
	return slices.ContainsFunc(n.others(), func(box ident.BoxID) bool {
		if m.replicaOf(box) == 0 && !slices.Contains(holders, box) {
			return false
		}
		r, err := n.askLog(ctx, box, rep.shard)
		return err != nil || r.Have && Position(r.End).Reaches(had)
	})
}

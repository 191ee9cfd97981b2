package raftnode

import (
	"context"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

const (
	// balanceAfter is how long the load must have been uneven before the first move.
	balanceAfter = 2 * time.Minute
	// balanceEvery is the least time between two looks at whether the next move may begin.
	balanceEvery = 10 * time.Second
)

// balancing paces the moves that spread the load. It belongs to the planner's goroutine.
type balancing struct {
	next  time.Time // no look before then; zero while the load is even
	moved time.Time // when the move began that is under way; else zero
}

// rebalance returns the next move, once all boxes answer and every copy is complete where it should
// be. So copies move one at a time. After a move it rests for as long as the move took.
func (pl *planner) rebalance(ctx context.Context, boxes []placement.Box, spaces []placement.Space) []placement.Change {
	b := &pl.balance
	move, uneven := placement.Rebalance(boxes, spaces)
	switch {
	case !uneven || !pl.mayRebalance():
		*b = balancing{}
		return nil
	case b.next.IsZero():
		b.next = time.Now().Add(balanceAfter)
	}
	if time.Now().Before(b.next) {
		return nil
	}
	b.next = time.Now().Add(balanceEvery)
	if slices.ContainsFunc(boxes, func(box placement.Box) bool { return box.Active && (box.Leaving || !pl.peers.There(box.ID)) }) {
		return nil
	}
	answers, err := pl.notices.reporter.CircleStatus(ctx)
	if err != nil || slices.ContainsFunc(spaces, func(s placement.Space) bool { return !atItsPlace(answers, s) }) {
		return nil
	}
	if took := time.Since(b.moved); !b.moved.IsZero() && took > 2*balanceEvery {
		b.next, b.moved = time.Now().Add(min(took, time.Hour)), time.Time{}
		return nil
	}
	b.moved = time.Now()
	return []placement.Change{move}
}

// mayRebalance reports whether sizes are known, and no split, merge or removal is being decided.
func (pl *planner) mayRebalance() (may bool) {
	_ = pl.circle.Directory(func(v circlestate.View) error { // the planner has just read it
		e, _ := v.Engagement()
		may = v.Level() >= 2 && len(v.Petitions()) == 0 && !e.Holds()
		return nil
	})
	return may
}

// atItsPlace reports whether the leader of a shard has exactly the placed replicas, all complete.
func atItsPlace(answers []Status, s placement.Space) bool {
	fits := func(m MemberStatus) bool {
		return m.Alive && m.Complete() && slices.ContainsFunc(s.Replicas, func(r placement.Replica) bool {
			return r.ID == m.Replica && m.Voter == (r.Role == placement.Voter)
		})
	}
	return s.ID == ident.CircleShard || slices.ContainsFunc(answers, func(st Status) bool {
		return slices.ContainsFunc(st.Shards, func(sh ShardStatus) bool {
			return sh.Shard == s.ID && sh.Leads && len(sh.Members) == len(s.Replicas) &&
				!slices.ContainsFunc(sh.Members, func(m MemberStatus) bool { return !fits(m) })
		})
	})
}

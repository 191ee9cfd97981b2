package raftnode

import (
	"context"
	"os"

	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// askCounted asks the other holders of every shard whose placement does not name
// the replica here any more whether it is still counted: a replica that is removed
// while it is away, or that never hears of the commit of its removal, would stay
// for ever, answer with old state and wait for a leader that does not know it. What
// could not be made of the placements is tried again, too.
func (n *Node) askCounted() {
	if len(n.unbegun) > 0 {
		n.followCircle()
	}
	for shard, g := range n.groups {
		if g.standing != unplaced {
			continue
		}
		q := askCounted{shard, g.id, g.rep.Applied(), g.unled}
		for _, box := range n.holders(shard) {
			if n.beats.alive(box) {
				n.post(box, func(f *frame) { f.Count = append(f.Count, q) }, 32)
			}
		}
	}
}

func (n *Node) hearCounts(from ident.BoxID, f frame) {
	for _, q := range f.Count {
		if g := n.groups[q.Shard]; g != nil && g.removed(from, q) {
			t := tellGone{q.Shard, q.From}
			n.post(from, func(f *frame) { f.Gone = append(f.Gone, t) }, 32)
		}
	}
	for _, t := range f.Gone {
		g := n.groups[t.Shard]
		if g != nil && g.id == t.To && g.standing == unplaced {
			move(&g.standing, gone)
			n.followCircle()
		}
	}
}

// removed reports whether the replica that asks was counted and is no more: what
// is applied here includes all that it has applied, and does not count it. Since
// numbers are never used again, that is for ever.
func (g *group) removed(from ident.BoxID, q askCounted) bool {
	return g.rep.failure() == nil && len(g.mem.Boxes) > 0 && (g.rep.Applied() >= q.Applied || q.Unled && g.leads()) && g.mem.Boxes[q.From] != from
}

// place notes whether the placement names the replica here.
func (g *group) place(named bool) {
	switch {
	case named && (g.standing == unplaced || g.standing == gone):
		move(&g.standing, placed)
	case !named && g.standing == placed:
		move(&g.standing, unplaced)
		g.unled = g.n.tallies.On() && (g.lead == 0 || g.leaderless() || g.mem.Alone(g.id))
	}
}

// leaveUnled gives a replica up when the others have all that it has, and makes it a branch otherwise; on the loop.
func (n *Node) leaveUnled(g *group) {
	move(&g.standing, outgoing)
	rep := g.rep
	n.spawn(func(context.Context) {
		for n.fetchCopy(rep.life, rep.Shard, n.holders(rep.Shard), 0) != nil {
			if !pause(rep.life, debtRetry) {
				return
			}
		}
		err := rep.followedBy(n.folder.ShardPath(rep.Shard, statedir.DotTheirs))
		n.mail.put(func() {
			if err != nil || rep.LogEnd() != rep.StateEnd() {
				n.finishEra(rep)
			} else if n.groupOf(rep) != nil {
				g.unled = false
				move(&g.standing, gone)
				_ = os.Remove(n.folder.ShardPath(rep.Shard, statedir.DotTheirs)) // else the next start does
				n.followCircle()
			}
		})
	})
}

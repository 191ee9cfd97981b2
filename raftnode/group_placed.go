package raftnode

import "redhen/provision/ident"

// askCounted asks the other holders of every shard whose placement does not name
// the replica here any more whether it is still counted: a replica that is removed
// while it is away, or that never hears of the commit of its removal, would stay
// for ever, answer with old state and wait for a leader that does not know it. What
// could not be made of the placements is tried again, too.
func (l *loop) askCounted() {
	if len(l.unbegun) > 0 {
		l.on.follow()
	}
	for shard, g := range l.groups {
		if g.standing != unplaced {
			continue
		}
		q := askCounted{shard, g.id, g.rep.Applied(), g.unled}
		for _, box := range l.circle.holders(shard) {
			if l.beats.alive(box) {
				l.post(box, func(f *frame) { f.Count = append(f.Count, q) }, 32)
			}
		}
	}
}

func (l *loop) hearCounts(from ident.BoxID, f frame) {
	for _, q := range f.Count {
		if g := l.groups[q.Shard]; g != nil && g.removed(from, q) {
			t := tellGone{q.Shard, q.From}
			l.post(from, func(f *frame) { f.Gone = append(f.Gone, t) }, 32)
		}
	}
	for _, t := range f.Gone {
		g := l.groups[t.Shard]
		if g != nil && g.id == t.To && g.standing == unplaced {
			move(&g.standing, gone)
			l.on.follow()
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
		g.unled = g.tallies.On() && (g.lead == 0 || g.leaderless() || g.mem.Alone(g.id))
	}
}

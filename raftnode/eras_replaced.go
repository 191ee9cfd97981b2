package raftnode

import (
	"context"

	"redhen/provision/ident"
)

// A box that was given up can return before a space has begun a new era without it. The circle then
// places it under a new replica ID, while the space's membership still counts the old one. If the
// box has the old replica, that goes on voting. If it does not, because it never started it or
// retired it in a merge, the voter is lost although its box is in the circle.

// findReplaced asks the boxes of a leaderless group's voters whether they hold a newer replica
// instead. It asks only those that are placed under another ID. It runs on the loop.
func (e *eras) findReplaced(g *group) {
	p := e.loop.wishes.of(e.circle)[g.shard]
	for id, box := range g.mem.Boxes {
		successor := p.NumberAt(box)
		if _, asked := g.replaced[id]; asked || successor <= id || !g.mem.Votes(id) || box == e.cfg.Box || !e.loop.beats.alive(box) {
			continue
		}
		g.replaced[id] = false
		e.spawn(func(ctx context.Context) {
			replaced := e.holds(ctx, box, g.shard, successor)
			e.mail.put(func() {
				// mutant: wait for a voter that was replaced
				if g.replaced[id] = replaced; !replaced {
					delete(g.replaced, id) // the next heartbeat asks again
				}
			})
		})
	}
}

// holds reports whether a box answers that it holds the given replica of a shard.
func (e *eras) holds(ctx context.Context, box ident.BoxID, shard ident.ShardID, id ident.ReplicaID) bool {
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	st, err := e.reporter.statusOf(ctx, box)
	return err == nil && st.shard(shard).Replica == id
}

package raftnode

import (
	"context"

	"redhen/provision/ident"
)

// A box that was removed from the circle can return before a space has begun a new era without it.
// The circle then places it under a new replica ID, while the space's membership still lists the
// old one. If the box has the old replica, that replica goes on voting. If it does not, because it
// never started the replica or turned it into a branch in a merge, the voter is lost although its
// box is in the circle.

// findReplacedVoters asks the boxes of a leaderless group's voters whether they hold a newer
// replica instead. It asks only those that are placed under another ID. It runs on the Raft loop.
func (e *eraManager) findReplacedVoters(g *raftGroup) {
	p := e.loop.placements.current(e.circle)[g.shard]
	for id, box := range g.membership.BoxByReplica {
		successor := p.ReplicaIDOnBox(box)
		if _, asked := g.replacedVoters[id]; asked || successor <= id || !g.membership.IsIncomingOrOutgoingVoter(id) || box == e.cfg.Box || !e.loop.heartbeats.isOnline(box) {
			continue
		}
		g.replacedVoters[id] = false
		e.spawn(func(ctx context.Context) {
			replaced := e.boxHoldsReplica(ctx, box, g.shard, successor)
			e.loopQueue.put(func() {
				// mutant: wait for a voter that was replaced
				if g.replacedVoters[id] = replaced; !replaced {
					delete(g.replacedVoters, id) // the next heartbeat asks again
				}
			})
		})
	}
}

// boxHoldsReplica reports whether a box answers that it holds the given replica of a shard.
func (e *eraManager) boxHoldsReplica(ctx context.Context, box ident.BoxID, shard ident.ShardID, id ident.ReplicaID) bool {
	ctx, cancel := context.WithTimeout(ctx, commitAttemptTimeout)
	defer cancel()
	st, err := e.reporter.fetchStatus(ctx, box)
	return err == nil && st.shardStatus(shard).Replica == id
}

package raftnode

import (
	"context"

	"redhen/provision/ident"
)

// A box that was removed from the circle can return before a space has been restarted without it.
// The circle state then assigns the box a new replica ID, while the space's Raft membership still
// lists the old one. If the box has the old replica, that replica goes on voting. The box may lack
// it, because it never started that replica or set its state aside in a merge. In that case the
// voter is lost although its box is in the circle.

// findReplacedVoters looks for voters of a leaderless group that have ceased to exist because their
// box holds a newer replica instead, and records them in g.replacedVoters. It asks only the boxes
// to which the circle state assigns a higher replica ID than the voter's. It runs on the Raft loop.
func (e *eraManager) findReplacedVoters(g *raftGroup) {
	p := e.loop.placements.current(e.core.circle)[g.shard]
	for id, box := range g.membership.BoxByReplica {
		successor := p.ReplicaIDOnBox(box)
		if _, asked := g.replacedVoters[id]; asked || successor <= id || !g.membership.IsIncomingOrOutgoingVoter(id) || box == e.core.cfg.Box || !e.loop.heartbeats.isOnline(box) {
			continue
		}
		g.replacedVoters[id] = false
		e.core.spawn(func(ctx context.Context) {
			replaced := e.boxHoldsReplica(ctx, box, g.shard, successor)
			e.core.loopQueue.put(func() {
				// mutant: wait for a voter whose replica was replaced
				if g.replacedVoters[id] = replaced; !replaced {
					delete(g.replacedVoters, id) // without an entry, findReplacedVoters asks the box again at the next heartbeat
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

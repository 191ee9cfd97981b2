package raftnode

import (
	"context"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
)

// A replica whose state has parted from its leader's makes it a branch (branches.go), and goes on with the
// leader's. It keeps its number, so that nobody has to decide anything: all others may have parted, too. It goes on in a
// later term, in which nothing counts that it said before. Which side leads is all one, as each brings home what it has.

// handleDivergence has the group take part in nothing, until it has a state of a box that has applied at least an index.
func (e *eraManager) handleDivergence(g *raftGroup, from ident.BoxID, term, minIndex uint64) {
	if g.memberStatus != statusPlaced && g.memberStatus != statusUnplaced {
		return
	}
	rep := g.rep
	e.log.Warn("states have parted", "shard", g.shard, "box", from.Short(), "index", rep.AppliedIndex())
	transition(&g.memberStatus, statusDiverged)
	rep.publishStatus(g)
	p := recovery.RestartPoint{ID: g.id, Term: distantTerm(max(term, g.rawNode.BasicStatus().GetTerm())), StatePath: e.replicaDir.ShardPath(g.shard, statedir.SuffixPeerState)}
	e.spawn(func(context.Context) {
		var err error
		for range 3 { // a count is told only once
			if _, err = e.stateTransfer.fetchToFile(rep.replicaCtx, from, stateRequest{Shard: rep.Shard, MinIndex: minIndex}, p.StatePath); err == nil {
				break
			}
			e.log.Info("cannot compare yet", "shard", rep.Shard, "err", err)
			sleepCtx(rep.replicaCtx, maxRetryDelay)
		}
		e.loopQueue.put(func() {
			switch {
			case e.loop.groupOf(rep) == nil:
			case err == nil:
				e.adoptPeerState(rep, p)
			default: // it is noticed again, or another one leads by now
				transition(&g.memberStatus, statusPlaced)
				g.wake()
				e.hooks.onCircleChanged()
			}
		})
	})
}

// adoptPeerState puts the state that was fetched in the place of the one here; on the loop.
func (e *eraManager) adoptPeerState(rep *replica, p recovery.RestartPoint) {
	e.lifecycle.endReplica(rep, endOptions{steps: func() error {
		err := replicadir.RunSteps(e.recovery.DivergedSteps(rep.Replica, p))
		if err == nil {
			e.log.Info("goes on with the state of the others", "shard", rep.Shard)
			e.health.setError(rep.Shard, nil)
			e.health.recordRepairs(rep.Shard, repairCounts{divergences: 1})
		}
		return err
	}})
}

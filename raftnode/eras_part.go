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

// part has the group take part in nothing, until it has a state of a box that has applied at least an index.
func (e *eras) part(g *group, from ident.BoxID, term, atLeast uint64) {
	if g.standing != placed && g.standing != unplaced {
		return
	}
	rep := g.rep
	e.log.Warn("states have parted", "shard", g.shard, "box", from.Short(), "index", rep.Applied())
	move(&g.standing, parted)
	rep.publish(g)
	p := recovery.Place{ID: g.id, Term: later(max(term, g.rn.BasicStatus().GetTerm())), State: e.folder.ShardPath(g.shard, statedir.DotTheirs)}
	e.spawn(func(context.Context) {
		var err error
		for range 3 { // a count is told only once
			if _, err = e.copies.fetchInto(rep.life, from, stateCall{Shard: rep.Shard, AtLeast: atLeast}, p.State); err == nil {
				break
			}
			e.log.Info("cannot compare yet", "shard", rep.Shard, "err", err)
			pause(rep.life, retryMax)
		}
		e.mail.put(func() {
			switch {
			case e.loop.groupOf(rep) == nil:
			case err == nil:
				e.changeSides(rep, p)
			default: // it is noticed again, or another one leads by now
				move(&g.standing, placed)
				g.touch()
				e.on.circleNews()
			}
		})
	})
}

// changeSides puts the state that was fetched in the place of the one here; on the loop.
func (e *eras) changeSides(rep *replica, p recovery.Place) {
	e.lifecycle.end(rep, exit{steps: func() error {
		err := replicadir.InOrder(e.recovery.PartedSteps(rep.Replica, p))
		if err == nil {
			e.log.Info("goes on with the state of the others", "shard", rep.Shard)
			e.health.trouble(rep.Shard, nil)
			e.health.mended(rep.Shard, mends{partings: 1})
		}
		return err
	}})
}

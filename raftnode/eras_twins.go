package raftnode

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// inLaws is what another circle's records say of the marriage with which this box comes; zero where there was none.
type inLaws struct {
	from    ident.CircleID
	holders map[ident.ShardID][]ident.BoxID // of the spaces that both circles had: the boxes that were there before
}

func (e *eras) inLawsOf(theirs circlestate.View) (came inLaws) {
	var m circlestate.Marriage
	_ = e.circle.Directory(func(mine circlestate.View) error { // without a circle there is no marriage
		m, _ = theirs.MarriageOf(mine.Roster().Circle(), e.cfg.Box)
		return nil
	})
	came = inLaws{m.From, map[ident.ShardID][]ident.BoxID{}}
	for _, shard := range m.Twins {
		p, _ := theirs.Placement(shard)
		for _, r := range p.Replicas {
			if _, along := theirs.MarriageOf(m.From, r.Box); !along {
				came.holders[shard] = append(came.holders[shard], r.Box)
			}
		}
	}
	return came
}

// fetchTwins brings their states to compare with, so that readers here miss nothing of their own. One that is not to be
// had now is compared later.
func (e *eras) fetchTwins(ctx context.Context, came inLaws) {
	for shard, at := range came.holders {
		if e.replicas.get(shard) == nil {
			continue
		}
		if err := e.copies.fetch(ctx, shard, at, 0); err != nil {
			e.log.Info("to be compared later", "shard", shard, "err", err)
		}
	}
}

// stillThere reports whether a box is in the circle, with the replica by which the group counts it. A group that
// has decided nothing since a parting counts replicas that became branches when their boxes came back.
func (g *group) stillThere(box ident.BoxID) bool {
	if !g.peers.Active(box) || g.replaced[g.mem.ReplicaOf(box)] {
		return false
	}
	var before ident.ReplicaID
	_ = g.circle.Directory(func(v circlestate.View) error { // without a circle nobody came back
		before = v.Before(g.shard, box)
		return nil
	})
	// mutant: a twin waits for the voters of before
	return g.mem.ReplicaOf(box) >= before
}

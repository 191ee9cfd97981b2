package raftnode

import (
	"maps"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// placementCache is all placements, decoded once for each state of the circle's records. It is the loop's.
type placementCache struct {
	rep     *replica
	applied uint64 // its state had at least so much
	all     map[ident.ShardID]circlestate.Placement
}

// current returns them as they are now, for reading alone; nil without a circle.
func (w *placementCache) current(c *circleReader) map[ident.ShardID]circlestate.Placement {
	rep := c.replicas.get(ident.CircleShard)
	if rep == nil {
		return nil
	}
	if applied := rep.AppliedIndex(); w.rep != rep || w.applied != applied || w.all == nil {
		*w = placementCache{rep: rep, applied: applied}
		_ = c.ViewCircleState(func(v circlestate.View) error { // what cannot be read is no wish
			w.all = maps.Collect(v.Placements())
			return nil
		})
	}
	return w.all
}

package raftnode

import (
	"maps"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// placementCache caches the placement of every shard, which says which boxes should hold its
// replicas. The placements are decoded once for each version of the circle state. Only the Raft
// loop accesses the cache.
type placementCache struct {
	circleReplica     *replica
	appliedIndex      uint64 // applied index of the circle state when the cache was filled; the contents are at least that new
	placementsByShard map[ident.ShardID]circlestate.Placement
}

// current returns the current placements, or nil without a circle. The caller must not modify them.
func (p *placementCache) current(c *circleReader) map[ident.ShardID]circlestate.Placement {
	rep := c.replicas.get(ident.CircleShard)
	if rep == nil {
		return nil
	}
	if applied := rep.AppliedIndex(); p.circleReplica != rep || p.appliedIndex != applied || p.placementsByShard == nil {
		*p = placementCache{circleReplica: rep, appliedIndex: applied}
		circlestate.Inspect(c, func(v circlestate.View) { // an unreadable circle state yields no placements
			p.placementsByShard = maps.Collect(v.Placements())
		})
	}
	return p.placementsByShard
}

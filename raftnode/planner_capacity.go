package raftnode

import (
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// capacityReportTimeout is how long the planner waits for a box to report its capacity. After that, it
// assumes that everything fits.
const capacityReportTimeout = 30 * time.Second

// awaitsCapacity reports whether a change must wait, because it puts files on a box that has not
// reported its capacity, such as one that has just joined. A replica that does not fit would fill that
// box, and would stay there unless another house has room for it.
func (pl *placementPlanner) awaitsCapacity(c placement.Change, boxes []placement.Box, spaces []placement.Space) bool {
	isUnknown := func(id ident.BoxID) bool {
		return slices.ContainsFunc(boxes, func(b placement.Box) bool { return b.ID == id && b.DiskCapacity == 0 })
	}
	i := slices.IndexFunc(spaces, func(s placement.Space) bool { return s.ID == c.Shard })
	// A box learns from the circle shard that it has to report. If this box does not report, none does.
	if c.Shard == ident.CircleShard || i < 0 || spaces[i].ReplicaSizeBytes == 0 || isUnknown(pl.cfg.Box) {
		return false
	}
	isAwaited := false
	for _, r := range c.Replicas {
		if !isUnknown(r.Box) || slices.ContainsFunc(spaces[i].Replicas, func(old placement.Replica) bool { return old.Box == r.Box }) {
			continue
		}
		if pl.capacityAwaitedSince[r.Box].IsZero() {
			pl.capacityAwaitedSince[r.Box] = time.Now()
		}
		isAwaited = isAwaited || time.Since(pl.capacityAwaitedSince[r.Box]) < capacityReportTimeout
	}
	return isAwaited
}

// fillCapacitiesAndSpaceSizes adds the sizes of the spaces and the capacities of the boxes to the planner's
// input, as far as they have been reported. Below format level 2 nothing is reported, and no
// replica moves because of capacity.
func (pl *placementPlanner) fillCapacitiesAndSpaceSizes(v circlestate.View, boxes []placement.Box, spaces []placement.Space) {
	capacities := pl.watermarkTracker.BoxCapacities(pl.cfg.Box)
	for i := range boxes {
		b, set, reported := &boxes[i], v.BoxSettings(boxes[i].ID), capacities[boxes[i].ID]
		b.DiskCapacity, b.KeeperReservedBytes, b.AccountQuotas, b.AccountsAtQuota, b.OthersQuota = reported.DiskCapacity, reported.KeeperReservedBytes, set.AccountQuotas, reported.AccountsAtQuota, 0
		// mutant: plan placement with an unconfirmed quota
		if set.IsQuotaConfirmed || reported.EnforcedCircleQuota == set.CircleQuota {
			b.OthersQuota = set.CircleQuota
		}
		if b.OthersQuota > 0 && reported.EnforcedCircleQuota == b.OthersQuota {
			b.OthersQuota = max(1, b.OthersQuota-reported.UnreferencedBytes)
		}
	}
	// mutant: plan placement without the sizes of spaces
	pl.fillSpaceSizes(spaces)
}

func (pl *placementPlanner) fillSpaceSizes(spaces []placement.Space) {
	sizes := pl.watermarkTracker.SpaceSizes(pl.peerTracker.OtherMembers())
	waiting := map[ident.ShardID]int64{} // the backlog of an offline box may never arrive
	for _, r := range pl.backlogs.Open() {
		for _, e := range r.Entries {
			// mutant: plan placement without the bytes that wait in journals
			if sizes != nil && pl.peerTracker.IsOnline(r.Box) {
				waiting[e.Space] += e.Bytes
			}
		}
	}
	for i, s := range spaces {
		spaces[i].ReplicaSizeBytes, spaces[i].BytesInOwnersOtherSpaces, spaces[i].WaitingBytes = sizes[s.ID].Bytes, sizes[s.ID].SharedBytes, waiting[s.ID]
	}
}

// CapacityShortfalls implements [Node.CapacityShortfalls].
func (pl *placementPlanner) CapacityShortfalls() (list []placement.CapacityShortage) {
	circlestate.Inspect(pl.circleReader, func(v circlestate.View) {
		if v.Roster() != nil && v.StoredFormatLevel() >= 2 {
			boxes, spaces := buildPlannerInput(v, map[ident.ShardID]uint64{})
			pl.fillCapacitiesAndSpaceSizes(v, boxes, spaces)
			list = placement.FindCapacityShortages(boxes, spaces)
		}
	})
	return list
}

// newHouseLoad implements [Node.NewHouseLoad].
func (pl *placementPlanner) newHouseLoad() (bytes int64) {
	circlestate.Inspect(pl.circleReader, func(v circlestate.View) {
		if v.Roster() != nil {
			boxes, spaces := buildPlannerInput(v, map[ident.ShardID]uint64{})
			pl.fillCapacitiesAndSpaceSizes(v, boxes, spaces)
			bytes = placement.NewHouseLoad(boxes, spaces)
		}
	})
	return bytes
}

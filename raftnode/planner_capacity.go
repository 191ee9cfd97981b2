package raftnode

import (
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// capacityReportTimeout is how long the planner waits for the capacity of a box that has come online.
// After that, it assumes that everything fits.
const capacityReportTimeout = 30 * time.Second

// boxesAwaitingCapacity returns the boxes that have not reported their capacity yet, such as one that
// has just joined. It returns none if this box does not report its own.
func (pl *placementPlanner) boxesAwaitingCapacity(boxes []placement.Box) (awaited []ident.BoxID) {
	isReporting := false
	for _, b := range boxes {
		if b.IsOffline {
			delete(pl.onlineSince, b.ID) // it gets no new replica, and cannot report
			continue
		}
		if pl.onlineSince[b.ID].IsZero() {
			pl.onlineSince[b.ID] = time.Now()
		}
		if b.ID == pl.cfg.Box {
			isReporting = b.DiskCapacity > 0
		} else if b.DiskCapacity == 0 && time.Since(pl.onlineSince[b.ID]) < capacityReportTimeout {
			awaited = append(awaited, b.ID)
		}
	}
	if !isReporting {
		return nil
	}
	return awaited
}

// addsFilesTo reports whether a change gives one of the boxes a new replica of a space with files. Such a
// change must wait for the box's capacity. A replica that does not fit would fill the box, and would stay
// there unless another house has room for it.
func addsFilesTo(boxes []ident.BoxID, c placement.Change, spaces []placement.Space) bool {
	i := slices.IndexFunc(spaces, func(s placement.Space) bool { return s.ID == c.Shard })
	if c.Shard == ident.CircleShard || i < 0 || spaces[i].ReplicaSizeBytes == 0 {
		return false
	}
	return slices.ContainsFunc(c.Replicas, func(r placement.Replica) bool {
		return slices.Contains(boxes, r.Box) && !slices.ContainsFunc(spaces[i].Replicas, func(old placement.Replica) bool { return old.Box == r.Box })
	})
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

// shortfallInput holds a result of buildPlannerInput, which every status report needs.
type shortfallInput struct {
	boxes  []placement.Box
	spaces []placement.Space
}

// shortfallInputKey is the key under which the shortfallInput is derived.
type shortfallInputKey struct{}

func readShortfallInput(v circlestate.View) shortfallInput {
	boxes, spaces := buildPlannerInput(v, map[ident.ShardID]uint64{})
	return shortfallInput{boxes, spaces}
}

// CapacityShortfalls implements [Node.CapacityShortfalls].
func (pl *placementPlanner) CapacityShortfalls() (list []placement.CapacityShortage) {
	circlestate.Inspect(pl.circleReader, func(v circlestate.View) {
		if v.Roster() != nil && v.StoredFormatLevel() >= 2 {
			in := circlestate.Derive(v, shortfallInputKey{}, readShortfallInput)
			boxes := slices.Clone(in.boxes)
			spaces := slices.Clone(in.spaces)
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

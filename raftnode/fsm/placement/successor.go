package placement

import (
	"slices"

	"redhen/provision/ident"
)

// A house's disks are not pooled, but a second box in a house takes the spaces that do not fit on
// the first. The box that takes over is called the successor. It gets the vote as soon as it has
// the data, and the old copy stays until then.

// homeBox returns the box that holds the owner's own copy of s, or nil if there is none. The
// arguments are the results of rankCandidates. An owner's box with free space is best. If all of
// the owner's boxes are short of space, a box in the same house that fits better takes their place.
func (p *planner) homeBox(s Space, holders, tight, available []*boxLoad) *boxLoad {
	ranked := slices.Concat(holders, available, tight)
	own := slices.IndexFunc(ranked, s.isOwnersBox)
	switch {
	case own < 0:
		return p.ownersBoxWithReclaimableSpace(s, ranked)
	case own < len(holders)+len(available):
		return ranked[own]
	}
	return ranked[slices.IndexFunc(ranked, ranked[own].sharesHouseWith)]
}

func (b *boxLoad) sharesHouseWith(other *boxLoad) bool { return b.HouseID == other.HouseID }

func (b *boxLoad) isShortOfSpaceFor(s Space) bool { return b.capacityFitFor(s) > fitsEasily }

// isBetterVoterThan reports whether b should have its house's vote for s instead of other. A write
// must fit on the voters, so the vote goes to a box that has space left or a much larger disk.
func (b *boxLoad) isBetterVoterThan(other *boxLoad, s Space) bool {
	isLarger := other.DiskCapacity > 0 && b.DiskCapacity > other.DiskCapacity+other.DiskCapacity/2
	return b.sharesHouseWith(other) && !b.IsOffline && !b.isShortOfSpaceFor(s) && (isLarger || other.isShortOfSpaceFor(s))
}

// retainUntilSucceeded returns the boxes that hold s and were not chosen, but must keep their copy
// until their successors have a complete one. Their load no longer counts, so that only as many
// spaces move as necessary. It also marks the boxes that should pass their votes on.
func (p *planner) retainUntilSucceeded(s Space, chosen []*boxLoad) (retained []*boxLoad) {
	for _, b := range p.sortedBoxes {
		_, holds := s.replicaOnBox(b.ID)
		switch b.isSuperseded = false; {
		case s.ID == ident.CircleShard || !holds || !b.isWillingToHost(s):
		case slices.Contains(chosen, b):
			b.isSuperseded = slices.ContainsFunc(chosen, func(o *boxLoad) bool { return o.isBetterVoterThan(b, s) })
		case s.awaitsSuccessorOf(b, chosen):
			b.isSuperseded, retained = true, append(retained, b)
			p.adjustLoad(s, b.ID, -1)
		}
	}
	p.awaitsSuccessor = p.awaitsSuccessor || len(retained) > 0
	return retained
}

// awaitsSuccessorOf reports whether the copy on old is still needed, although only the boxes in
// chosen should hold s. The successors of old are the chosen boxes in its house, and the owner's
// other boxes if old is one of them.
func (s Space) awaitsSuccessorOf(old *boxLoad, chosen []*boxLoad) bool {
	successors := slices.DeleteFunc(slices.Clone(chosen), func(b *boxLoad) bool {
		return !old.sharesHouseWith(b) && !(s.isOwnersBox(old) && s.isOwnersBox(b))
	})
	// mutant: drop a copy before its successor is complete
	if len(successors) == 0 {
		return false
	}
	isSecondCopy := len(chosen) < s.desiredCopies() && s.countCaughtUpHouses(chosen) < minHousesForEviction
	return isSecondCopy || s.countCaughtUpHouses(successors) == 0
}

// AwaitsSuccessor reports whether a box keeps a copy only until the box that takes over from it has
// a complete one. The caller must then fill in [Space.CaughtUpBoxes].
func AwaitsSuccessor(boxes []Box, spaces []Space) bool {
	p := newPlanner(boxes, spaces)
	for _, s := range slices.SortedFunc(slices.Values(spaces), p.compareUrgency) {
		p.planShard(s)
	}
	return p.awaitsSuccessor
}

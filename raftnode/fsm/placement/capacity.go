package placement

import (
	"slices"

	"redhen/provision/ident"
)

// fillLevel says how near a bound is. A copy moves on from a box that is fillNearlyFull, and only to one that stays
// roomy: the gap between the two keeps it from going to and fro.
type fillLevel int

const (
	fillLow        fillLevel = iota // an eighth is left
	fillHigh                        // a sixteenth
	fillNearlyFull                  // less
	fillOverLimit
)

func classifyFill(used, limit int64) fillLevel {
	switch {
	case used > limit:
		return fillOverLimit
	case used > limit-limit/16:
		return fillNearlyFull
	case used > limit-limit/8:
		return fillHigh
	}
	return fillLow
}

// fillLevelsWith returns how full the box is with s on it: by its keeper's word, and by its disk.
func (b *boxLoad) fillLevelsWith(s Space) (quotaFill, diskFill fillLevel) {
	placed, others, ownerBytes := b.placedBytes, b.othersBytes, b.bytesByOwner[s.Owner]
	if _, holds := s.replicaOnBox(b.ID); !holds {
		placed, others, ownerBytes = placed+s.Bytes, max(others, b.OthersUsedBytes)+s.Bytes, ownerBytes+s.Bytes-s.SharedBytes
	}
	if s.isOwnersBox(b) {
		if b.DiskCapacity > 0 {
			diskFill = classifyFill(placed, b.DiskCapacity)
		}
		return fillLow, diskFill
	}
	if b.DiskCapacity > 0 {
		diskFill = classifyFill(placed, b.DiskCapacity-b.KeeperReserve)
	}
	if b.OthersQuota > 0 {
		quotaFill = classifyFill(others, b.OthersQuota)
	}
	if accountQuota, ok := b.AccountQuotas[s.Owner]; ok {
		quotaFill = max(quotaFill, classifyFill(ownerBytes, accountQuota))
	}
	if slices.Contains(b.AccountsAtQuota, s.Owner) {
		quotaFill = max(quotaFill, fillNearlyFull)
	}
	return quotaFill, diskFill
}

// capacityFit is what a box is to a space that it is willing to hold, the best first.
type capacityFit int

const (
	holdsWithFreeSpace capacityFit = iota // it holds it, and has room
	fitsEasily                            // it has plenty of room for it
	holdsNearlyFull                       // it holds it, and is nearly full
	fitsBarely                            // it has just enough room for it
	holdsOverLimit                        // it holds it, and more than it may
	fitsOnlyWhileEmpty                    // it has no room, but the space is empty: a new one has to begin somewhere
	doesNotFit
)

func (b *boxLoad) capacityFitFor(s Space) capacityFit {
	_, holds := s.replicaOnBox(b.ID)
	switch f := max(b.fillLevelsWith(s)); {
	case holds && f <= fillHigh:
		return holdsWithFreeSpace
	case holds && f == fillNearlyFull:
		return holdsNearlyFull
	case holds:
		return holdsOverLimit
	case f == fillLow:
		return fitsEasily
	case f < fillOverLimit:
		return fitsBarely
	case s.Bytes == 0:
		return fitsOnlyWhileEmpty
	}
	return doesNotFit
}

// CapacityShortage is a box that has no room for a copy which a space lacks.
type CapacityShortage struct {
	Shard ident.ShardID
	Box   ident.BoxID
	// LimitedByQuota says that its keeper gives too little; else its disk is too small.
	LimitedByQuota bool
}

// FindCapacityShortages returns the boxes that would get a copy of a space if they had room.
func FindCapacityShortages(boxes []Box, spaces []Space) (list []CapacityShortage) {
	p := newPlanner(boxes, spaces)
	for _, s := range spaces {
		if s.ID != ident.CircleShard {
			list = append(list, p.shortagesFor(s)...)
		}
	}
	return list
}

func (p *planner) shortagesFor(s Space) (list []CapacityShortage) {
	houses := map[ident.HouseID]bool{} // that have a copy, or will get one
	for _, b := range p.sortedBoxes {
		if b.isWillingToHost(s) && b.capacityFitFor(s) != doesNotFit {
			houses[b.House] = true
		}
	}
	for _, b := range p.sortedBoxes {
		if len(houses) < s.desiredCopies() && b.isWillingToHost(s) && !houses[b.House] {
			quotaFill, _ := b.fillLevelsWith(s)
			list = append(list, CapacityShortage{s.ID, b.ID, quotaFill == fillOverLimit})
		}
	}
	return list
}

// isWillingToHost reports whether the keeper lets the box hold s.
func (b *boxLoad) isWillingToHost(s Space) bool {
	return b.Active && !b.Leaving && !slices.Contains(b.RefusedAccounts, s.Owner)
}

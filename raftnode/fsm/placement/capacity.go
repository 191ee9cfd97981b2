package placement

import (
	"slices"

	"redhen/provision/ident"
)

// fillLevel describes how close usage is to a limit. A replica moves away from a box at
// fillNearlyFull, and only to a box that remains at fillLow afterwards. The gap between the two
// levels keeps replicas from moving back and forth.
type fillLevel int

const (
	fillLow        fillLevel = iota // at least an eighth is free
	fillHigh                        // at least a sixteenth is free
	fillNearlyFull                  // less than a sixteenth is free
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

// fillLevelsWithSpace returns how full the box would be with s on it, measured against the keeper's
// quotas and against the disk capacity.
func (b *boxLoad) fillLevelsWithSpace(s Space) (quotaFill, diskFill fillLevel) {
	placed, others, ownerBytes := b.placedBytes, b.nonKeeperBytes, b.bytesByOwner[s.OwnerAccountID]
	if _, holds := s.replicaOnBox(b.ID); !holds {
		placed, others, ownerBytes = placed+s.ReplicaSizeBytes, max(others, b.OthersUsedBytes)+s.ReplicaSizeBytes, ownerBytes+s.ReplicaSizeBytes-s.BytesInOwnersOtherSpaces
	}
	placed, others, ownerBytes = placed+s.WaitingBytes, others+s.WaitingBytes, ownerBytes+s.WaitingBytes
	if s.isOwnersBox(b) {
		if b.DiskCapacity > 0 {
			diskFill = classifyFill(placed, b.DiskCapacity)
		}
		return fillLow, diskFill
	}
	if b.DiskCapacity > 0 {
		diskFill = classifyFill(placed, b.DiskCapacity-b.KeeperReservedBytes)
	}
	if b.OthersQuota > 0 {
		quotaFill = classifyFill(others, b.OthersQuota)
	}
	if accountQuota, ok := b.AccountQuotas[s.OwnerAccountID]; ok {
		quotaFill = max(quotaFill, classifyFill(ownerBytes, accountQuota))
	}
	if slices.Contains(b.AccountsAtQuota, s.OwnerAccountID) {
		quotaFill = max(quotaFill, fillNearlyFull)
	}
	return quotaFill, diskFill
}

// capacityFit ranks how well a space fits on a box that is willing to host it. Lower values are
// better.
type capacityFit int

const (
	holdsWithFreeSpace capacityFit = iota // the box holds the space and has enough capacity
	fitsEasily                            // the box has plenty of capacity for the space
	holdsNearlyFull                       // the box holds the space and is nearly full
	fitsBarely                            // the box has just enough capacity for the space
	holdsOverLimit                        // the box holds the space and is over its limit
	fitsWithoutWaiting                    // the box has capacity for the space, but not for its waiting writes
	fitsOnlyWhileEmpty                    // the box is full, but the space is empty and must start somewhere
	doesNotFit
)

func (b *boxLoad) capacityFitFor(s Space) capacityFit {
	_, holds := s.replicaOnBox(b.ID)
	switch f := max(b.fillLevelsWithSpace(s)); {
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
	case s.ReplicaSizeBytes == 0:
		return fitsOnlyWhileEmpty
	}
	if s.WaitingBytes = 0; max(b.fillLevelsWithSpace(s)) < fillOverLimit {
		return fitsWithoutWaiting
	}
	return doesNotFit
}

// CapacityShortage identifies a box that has too little capacity for a copy that a space is
// missing.
type CapacityShortage struct {
	Shard ident.ShardID
	Box   ident.BoxID
	// LimitedByQuota is true if the keeper's quota is too small or the keeper's share of the disk too
	// large. Otherwise the disk is too small.
	LimitedByQuota bool
}

// FindCapacityShortages returns the boxes that would get a replica of a space if they had enough
// capacity.
func FindCapacityShortages(boxes []Box, spaces []Space) (list []CapacityShortage) {
	p := newPlanner(boxes, spaces)
	for _, s := range spaces {
		if s.ID != ident.CircleShard {
			list = append(list, p.capacityShortagesFor(s)...)
		}
	}
	return list
}

func (p *planner) capacityShortagesFor(s Space) (list []CapacityShortage) {
	houses := map[ident.HouseID]bool{} // houses that have a copy or will get one
	for _, b := range p.sortedBoxes {
		if b.isWillingToHost(s) && b.capacityFitFor(s) != doesNotFit {
			houses[b.HouseID] = true
		}
	}
	for _, b := range p.sortedBoxes {
		if len(houses) < s.desiredCopies() && b.isWillingToHost(s) && !houses[b.HouseID] {
			quotaFill, _ := b.fillLevelsWithSpace(s)
			fitsWithoutShare := !s.isOwnersBox(b) && b.placedBytes+s.ReplicaSizeBytes <= b.DiskCapacity-b.DiskCapacity/8 // only a share above the usual tenth can be in the way
			list = append(list, CapacityShortage{s.ID, b.ID, quotaFill == fillOverLimit || fitsWithoutShare})
		}
	}
	return list
}

// isWillingToHost reports whether the box is active, is neither leaving nor silent, and has a keeper
// who does not refuse s.
func (b *boxLoad) isWillingToHost(s Space) bool {
	return b.IsActive && !b.IsRetiring && !s.isAbsent(b) && !slices.Contains(b.RefusedAccounts, s.OwnerAccountID)
}

package placement

import (
	"cmp"
	"slices"

	"redhen/provision/ident"
)

// A surplus copy is a box's copy of a space that does not belong to its keeper, and of which two
// other houses have complete copies that they are willing to keep. Surplus copies give way to the
// keeper's own files. A second or last copy is never surplus.

// surplusCopy is a surplus copy on one box.
type surplusCopy struct {
	Space
	otherHouses int // houses in which another box has a complete copy
}

// bytes estimates the disk space that releasing the copy frees.
func (c surplusCopy) bytes() int64 { return max(1, c.ReplicaSizeBytes-c.BytesInOwnersOtherSpaces) }

// surplusCopiesOn returns the surplus copies on b. The function countComplete says in how many
// houses the given holders of a space have a complete copy.
func (p *planner) surplusCopiesOn(b *boxLoad, countComplete func(Space, []*boxLoad) int) (list []surplusCopy) {
	for _, s := range p.spaces {
		if _, holds := s.replicaOnBox(b.ID); !holds || s.ID == ident.CircleShard || s.ReplicaSizeBytes == 0 || s.isOwnersBox(b) {
			continue
		}
		others := slices.DeleteFunc(p.currentHolders(s), func(o *boxLoad) bool { return o == b || o.IsOffline || !o.isWillingToHost(s) })
		// mutant: let a second copy give way
		if n := countComplete(s, others); n >= minHousesForEviction {
			list = append(list, surplusCopy{s, n})
		}
	}
	return list
}

// expectedSurplusBytes returns the size of the copies on b that are surplus if every other copy is
// complete.
func (p *planner) expectedSurplusBytes(b *boxLoad) (sum int64) {
	for _, c := range p.surplusCopiesOn(b, func(_ Space, holders []*boxLoad) int { return countHouses(holders) }) {
		sum += c.bytes()
	}
	return sum
}

// ExpectedSurplusBytes returns how many bytes [ReleaseSurplus] could free on a box, provided that
// the copies on the other active boxes are complete.
func ExpectedSurplusBytes(boxes []Box, spaces []Space, box ident.BoxID) int64 {
	p := newPlanner(boxes, spaces)
	if p.boxes[box] == nil {
		return 0
	}
	return p.expectedSurplusBytes(p.boxes[box])
}

// ReleaseSurplus returns the changes that remove surplus copies from a box, so that its keeper gets
// the given number of bytes, or as many as possible. It relies on [Space.CaughtUpBoxes].
// Fourth copies go before third ones, and small ones before large ones. A copy stays if the others
// that go free enough, because [Plan] would bring it back.
func ReleaseSurplus(boxes []Box, spaces []Space, box ident.BoxID, bytes int64) (changes []Change) {
	p := newPlanner(boxes, spaces)
	if p.boxes[box] == nil {
		return nil
	}
	copies := p.surplusCopiesOn(p.boxes[box], Space.countCaughtUpHouses)
	slices.SortFunc(copies, func(a, b surplusCopy) int {
		return cmp.Or(cmp.Compare(b.otherHouses, a.otherHouses), cmp.Compare(a.bytes(), b.bytes()), cmp.Compare(a.ID, b.ID))
	})
	spare := -bytes
	for _, c := range copies {
		spare += c.bytes()
	}
	for _, c := range slices.Backward(copies) {
		if c.bytes() <= spare {
			spare -= c.bytes()
			continue
		}
		rest := slices.DeleteFunc(slices.SortedFunc(slices.Values(c.Replicas), compareReplicaIDs), func(r Replica) bool {
			return r.Box == box || p.boxes[r.Box] == nil || !p.boxes[r.Box].IsActive
		})
		p.assignRoles(c.Space, rest)
		changes = append(changes, Change{Shard: c.ID, Replicas: rest, NextReplicaID: c.NextReplicaID, Reason: "its keeper needs the space"})
	}
	return changes
}

// ownersBoxWithReclaimableSpace returns a box of the owner of s that seems too full for s only
// because of other people's copies, or nil. Either those copies are surplus and will give way, or
// they cannot be stored in full because the space is reserved for the keeper. A house that has one
// of the candidates, which are boxes with capacity for s, needs no such box.
func (p *planner) ownersBoxWithReclaimableSpace(s Space, candidates []*boxLoad) *boxLoad {
	for _, b := range p.sortedBoxes {
		if !s.isOwnersBox(b) || b.IsOffline || !b.isWillingToHost(s) || slices.ContainsFunc(candidates, b.sharesHouseWith) {
			continue
		}
		others := min(b.nonKeeperBytes-p.expectedSurplusBytes(b), b.DiskCapacity-b.KeeperReservedBytes)
		if classifyFill(b.placedBytes-b.nonKeeperBytes+s.ReplicaSizeBytes+others, b.DiskCapacity) <= fillHigh {
			return b
		}
	}
	return nil
}

// NewHouseLoad returns how many bytes a box in a new house should be able to store for the circle:
// every space that lacks a house for one of its copies, and an even part of the other spaces.
func NewHouseLoad(boxes []Box, spaces []Space) (bytes int64) {
	p := newPlanner(boxes, spaces)
	houses := int64(countHouses(p.activeBoxes()) + 1)
	for _, s := range spaces {
		holders := slices.DeleteFunc(p.currentHolders(s), func(b *boxLoad) bool { return !b.isWillingToHost(s) || b.capacityFitFor(s) == holdsOverLimit })
		if countHouses(holders) < s.desiredCopies() {
			bytes += s.ReplicaSizeBytes
		} else {
			bytes += s.ReplicaSizeBytes * int64(s.desiredCopies()) / houses
		}
	}
	return bytes
}

// countCaughtUpHouses is like countHousesWithCompleteCopy, but also counts a copy that lacks only
// the last seconds of writes, as every copy does under steady writes. Those writes are safe,
// because a voter leaves its Raft group only when the other voters have them.
func (s Space) countCaughtUpHouses(boxes []*boxLoad) int {
	s.BoxesWithCompleteCopy = slices.Concat(s.BoxesWithCompleteCopy, s.CaughtUpBoxes)
	return s.countHousesWithCompleteCopy(boxes)
}

func countHouses(boxes []*boxLoad) int {
	houses := map[ident.HouseID]bool{}
	for _, b := range boxes {
		houses[b.HouseID] = true
	}
	return len(houses)
}

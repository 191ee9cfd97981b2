package placement

import (
	"cmp"
	"slices"

	"redhen/provision/ident"
)

// replicaBaseWeight is the weight in bytes that every replica has in addition to its size, so that
// empty spaces are spread across boxes too.
const replicaBaseWeight = 1 << 20

// loadWeight returns the load that one replica of the space adds to a box.
func (s Space) loadWeight() int64 { return s.ReplicaSizeBytes + replicaBaseWeight }

// loadWeight returns the load on the box, in bytes. It is the larger of the bytes that are assigned
// to the box and the bytes that it reports storing for others, plus a fixed weight per replica.
func (b *boxLoad) loadWeight() int64 {
	return max(b.placedBytes, b.OthersUsedBytes) + int64(b.replicaCount)*replicaBaseWeight
}

// plannedWeight is like loadWeight but counts only the replicas that are assigned to the box, and
// ignores any other data that the box stores.
func (b *boxLoad) plannedWeight() int64 {
	return b.placedBytes + int64(b.replicaCount)*replicaBaseWeight
}

// houseWeight returns the sum of measure over the active boxes of a house.
func (p *planner) houseWeight(house ident.HouseID, measure func(*boxLoad) int64) (sum int64) {
	for _, b := range p.sortedBoxes {
		if b.HouseID == house && b.IsActive {
			sum += measure(b)
		}
	}
	return sum
}

// PlaceNewSpace returns the initial replicas of a new space, given the spaces that already exist.
// It returns none if no box accepts the space.
func PlaceNewSpace(boxes []Box, spaces []Space, newSpace Space) []Replica {
	c, _ := newPlanner(boxes, spaces).planShard(newSpace)
	return c.Replicas
}

// Rebalance returns one replica move that spreads the load more evenly, either from a fuller house
// to an emptier house or between the boxes of one house. Call it only when [Plan] returns no
// changes.
//
// A move requires the source to have a quarter more load than the target, and it must not reverse
// the imbalance. This guarantees that rebalancing terminates. Only Raft voters move, because a
// voter is not removed until its replacement has all the data. A replica on the box of the space's
// owner never moves. Rebalancing never fills a box beyond half of its capacity.
func Rebalance(boxes []Box, spaces []Space) (best Change, ok bool) {
	p := newPlanner(boxes, spaces)
	houses := map[ident.HouseID]int64{}
	for _, b := range p.sortedBoxes {
		houses[b.HouseID] = p.houseWeight(b.HouseID, (*boxLoad).plannedWeight)
	}
	var bestGain [3]int64
	for _, s := range spaces {
		for i, r := range s.Replicas {
			from := p.boxes[r.Box]
			if s.ID == ident.CircleShard || r.Role != Voter || from == nil || s.isOwnersBox(from) || from.IsSilent || p.isBlockedBySilence(s) {
				continue
			}
			for _, to := range p.sortedBoxes {
				more, less := houses[from.HouseID], houses[to.HouseID]
				gain := [3]int64{more - less, s.loadWeight(), from.plannedWeight() - to.plannedWeight()}
				if from.HouseID == to.HouseID {
					more, less = from.plannedWeight(), to.plannedWeight()
				}
				if 4*more > 5*less && more-less >= 2*s.loadWeight() && slices.Compare(gain[:], bestGain[:]) > 0 && p.canMoveReplica(s, from, to) {
					replicas := append(slices.Delete(slices.Clone(s.Replicas), i, i+1), Replica{ID: s.NextReplicaID, Box: to.ID, Role: Voter})
					slices.SortFunc(replicas, compareReplicaIDs)
					best, bestGain, ok = Change{Shard: s.ID, Replicas: replicas, NextReplicaID: s.NextReplicaID + 1, Reason: "spreads the load"}, gain, true
				}
			}
		}
	}
	return best, ok
}

// canMoveReplica reports whether rebalancing may move the replica of s from one box to another.
func (p *planner) canMoveReplica(s Space, from, to *boxLoad) bool {
	sharesHouse := slices.ContainsFunc(s.Replicas, func(r Replica) bool {
		b := p.boxes[r.Box]
		return r.Box == to.ID || b != nil && b != from && b.HouseID == to.HouseID && to.HouseID != from.HouseID
	})
	capacity := cmp.Or(to.DiskCapacity-to.KeeperReservedBytes, 1<<62)
	if to.OthersQuota > 0 {
		capacity = min(capacity, to.OthersQuota)
	}
	return !sharesHouse && !to.IsOffline && !to.HasReturned && to.isWillingToHost(s) && to.capacityFitFor(s) == fitsEasily && to.placedBytes+s.ReplicaSizeBytes <= capacity/2
}

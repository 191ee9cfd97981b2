package placement

import (
	"cmp"
	"slices"

	"redhen/provision/ident"
)

// replicaBaseWeight is what a replica weighs beside its bytes, so that empty spaces spread, too.
const replicaBaseWeight = 1 << 20

func (s Space) loadWeight() int64 { return s.Bytes + replicaBaseWeight }

func (b *boxLoad) loadWeight() int64 {
	return max(b.placedBytes, b.OthersUsedBytes) + int64(b.replicaCount)*replicaBaseWeight
}

// plannedWeight is weight without what the box holds beyond the plan.
func (b *boxLoad) plannedWeight() int64 {
	return b.placedBytes + int64(b.replicaCount)*replicaBaseWeight
}

// houseWeight sums a measure over the active boxes of a house.
func (p *planner) houseWeight(house ident.HouseID, measure func(*boxLoad) int64) (sum int64) {
	for _, b := range p.sortedBoxes {
		if b.House == house && b.Active {
			sum += measure(b)
		}
	}
	return sum
}

// PlaceNewSpace returns where a new space begins, given the spaces that exist; none if no box takes it.
func PlaceNewSpace(boxes []Box, spaces []Space, newSpace Space) []Replica {
	c, _ := newPlanner(boxes, spaces).planShard(newSpace)
	return c.Replicas
}

// Rebalance returns one move of a copy that spreads the load more evenly: from a fuller house to an
// emptier one, or between the boxes of a house. It is for a circle for which Plan has no changes.
//
// A move needs a difference of a quarter, and must not reverse it, so that moves come to an end.
// Only voters move, since a voter stays until its successor has everything. The copy at the owner's
// own box stays, and no box is filled beyond half of its room for the sake of balance.
func Rebalance(boxes []Box, spaces []Space) (best Change, ok bool) {
	p := newPlanner(boxes, spaces)
	houses := map[ident.HouseID]int64{}
	for _, b := range p.sortedBoxes {
		houses[b.House] = p.houseWeight(b.House, (*boxLoad).plannedWeight)
	}
	var bestGain [3]int64
	for _, s := range spaces {
		for i, r := range s.Replicas {
			from := p.boxes[r.Box]
			if s.ID == ident.CircleShard || r.Role != Voter || from == nil || s.isOwnersBox(from) {
				continue
			}
			for _, to := range p.sortedBoxes {
				more, less := houses[from.House], houses[to.House]
				gain := [3]int64{more - less, s.loadWeight(), from.plannedWeight() - to.plannedWeight()}
				if from.House == to.House {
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

// canMoveReplica reports whether a copy may move to a box for the sake of balance.
func (p *planner) canMoveReplica(s Space, from, to *boxLoad) bool {
	sharesHouse := slices.ContainsFunc(s.Replicas, func(r Replica) bool {
		b := p.boxes[r.Box]
		return r.Box == to.ID || b != nil && b != from && b.House == to.House && to.House != from.House
	})
	capacity := cmp.Or(to.DiskCapacity-to.KeeperReserve, 1<<62)
	if to.OthersQuota > 0 {
		capacity = min(capacity, to.OthersQuota)
	}
	return !sharesHouse && to.isWillingToHost(s) && to.capacityFitFor(s) == fitsEasily && to.placedBytes+s.Bytes <= capacity/2
}

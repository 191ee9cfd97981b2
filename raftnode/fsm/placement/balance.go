package placement

import (
	"cmp"
	"slices"

	"redhen/provision/ident"
)

// replicaWeight is what a replica weighs beside its bytes, so that empty spaces spread, too.
const replicaWeight = 1 << 20

func (s Space) weight() int64 { return s.Bytes + replicaWeight }

func (b *load) weight() int64 { return max(b.placed, b.Used) + int64(b.replicas)*replicaWeight }

// planned is weight without what the box holds beyond the plan.
func (b *load) planned() int64 { return b.placed + int64(b.replicas)*replicaWeight }

// houseWeight sums a measure over the active boxes of a house.
func (p *planner) houseWeight(house ident.HouseID, measure func(*load) int64) (sum int64) {
	for _, b := range p.sorted {
		if b.House == house && b.Active {
			sum += measure(b)
		}
	}
	return sum
}

// First returns where a new space begins, given the spaces that exist; none if no box takes it.
func First(boxes []Box, spaces []Space, fresh Space) []Replica {
	c, _ := newPlanner(boxes, spaces).space(fresh)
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
	for _, b := range p.sorted {
		houses[b.House] = p.houseWeight(b.House, (*load).planned)
	}
	var bestGain [3]int64
	for _, s := range spaces {
		for i, r := range s.Replicas {
			from := p.boxes[r.Box]
			if s.ID == ident.CircleShard || r.Role != Voter || from == nil || s.home(from) {
				continue
			}
			for _, to := range p.sorted {
				more, less := houses[from.House], houses[to.House]
				gain := [3]int64{more - less, s.weight(), from.planned() - to.planned()}
				if from.House == to.House {
					more, less = from.planned(), to.planned()
				}
				if 4*more > 5*less && more-less >= 2*s.weight() && slices.Compare(gain[:], bestGain[:]) > 0 && p.takesMoved(s, from, to) {
					replicas := append(slices.Delete(slices.Clone(s.Replicas), i, i+1), Replica{ID: s.Next, Box: to.ID, Role: Voter})
					slices.SortFunc(replicas, byID)
					best, bestGain, ok = Change{Shard: s.ID, Replicas: replicas, Next: s.Next + 1, Why: "spreads the load"}, gain, true
				}
			}
		}
	}
	return best, ok
}

// takesMoved reports whether a copy may move to a box for the sake of balance.
func (p *planner) takesMoved(s Space, from, to *load) bool {
	sharesHouse := slices.ContainsFunc(s.Replicas, func(r Replica) bool {
		b := p.boxes[r.Box]
		return r.Box == to.ID || b != nil && b != from && b.House == to.House && to.House != from.House
	})
	room := cmp.Or(to.Disk-to.Reserved, 1<<62)
	if to.Given > 0 {
		room = min(room, to.Given)
	}
	return !sharesHouse && to.willing(s) && to.standing(s) == invites && to.placed+s.Bytes <= room/2
}

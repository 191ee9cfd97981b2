package confstate

import (
	"maps"
	"slices"

	"redhen/provision/ident"
)

// Most is Set.Majority for any list of voters, such as those of a change that is only planned.
func Most(voters, ids []ident.ReplicaID) bool {
	n := 0
	for _, v := range voters {
		if slices.Contains(ids, v) {
			n++
		}
	}
	return n > len(voters)/2
}

// Majority reports whether the holders are a majority of the voters; of
// both halves while the membership is joint.
func (m Set) Majority(holders []ident.ReplicaID) bool {
	return Most(m.Voters(), holders) && (!m.Joint() || Most(m.Outgoing(), holders))
}

// Alone reports whether the replica is the only voter.
func (m Set) Alone(id ident.ReplicaID) bool {
	return !m.Joint() && len(m.Conf.GetVoters()) == 1 && m.IsVoter(id)
}

// Pair reports whether nothing can be decided without both.
func (m Set) Pair(a, b ident.ReplicaID) bool {
	for _, half := range [][]uint64{m.Conf.GetVoters(), m.Conf.GetVotersOutgoing()} {
		if len(half) == 2 && slices.Contains(half, uint64(a)) && slices.Contains(half, uint64(b)) {
			return true
		}
	}
	return false
}

// DecidesWithout reports whether the other voters are a majority.
func (m Set) DecidesWithout(id ident.ReplicaID) bool {
	return m.Majority(slices.DeleteFunc(slices.Collect(maps.Keys(m.Boxes)), func(o ident.ReplicaID) bool { return o == id }))
}

// KeptIn returns the number of different houses that any majority of the voters
// is sure to have: what a committed write can promise.
func (m Set) KeptIn(houseOf func(ident.BoxID) ident.HouseID) int {
	n := housesOfMajority(m.Conf.GetVoters(), m.Boxes, houseOf)
	if m.Joint() {
		n = max(n, housesOfMajority(m.Conf.GetVotersOutgoing(), m.Boxes, houseOf))
	}
	return n
}

func housesOfMajority(voters []uint64, boxes map[ident.ReplicaID]ident.BoxID, houseOf func(ident.BoxID) ident.HouseID) int {
	perHouse := map[ident.HouseID]int{}
	for _, v := range voters {
		perHouse[houseOf(boxes[ident.ReplicaID(v)])]++
	}
	counts := slices.Sorted(maps.Values(perHouse))
	slices.Reverse(counts)
	need, houses := len(voters)/2+1, 0
	for _, c := range counts {
		if need <= 0 {
			break
		}
		need -= c
		houses++
	}
	return houses
}

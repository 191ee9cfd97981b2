package confstate

import (
	"maps"
	"slices"

	"redhen/provision/ident"
)

// IsMajorityOf is Membership.IsMajority for any list of voters, such as those of a change that is only planned.
func IsMajorityOf(voters, ids []ident.ReplicaID) bool {
	n := 0
	for _, v := range voters {
		if slices.Contains(ids, v) {
			n++
		}
	}
	return n > len(voters)/2
}

// IsMajority reports whether the holders are a majority of the voters; of
// both halves while the membership is joint.
func (m Membership) IsMajority(holders []ident.ReplicaID) bool {
	return IsMajorityOf(m.Voters(), holders) && (!m.IsJoint() || IsMajorityOf(m.OutgoingVoters(), holders))
}

// IsSoleVoter reports whether the replica is the only voter.
func (m Membership) IsSoleVoter(id ident.ReplicaID) bool {
	return !m.IsJoint() && len(m.RaftConf.GetVoters()) == 1 && m.IsVoter(id)
}

// QuorumRequiresBoth reports whether nothing can be decided without both.
func (m Membership) QuorumRequiresBoth(a, b ident.ReplicaID) bool {
	for _, half := range [][]uint64{m.RaftConf.GetVoters(), m.RaftConf.GetVotersOutgoing()} {
		if len(half) == 2 && slices.Contains(half, uint64(a)) && slices.Contains(half, uint64(b)) {
			return true
		}
	}
	return false
}

// HasQuorumWithout reports whether the other voters are a majority.
func (m Membership) HasQuorumWithout(id ident.ReplicaID) bool {
	return m.IsMajority(slices.DeleteFunc(slices.Collect(maps.Keys(m.BoxByReplica)), func(o ident.ReplicaID) bool { return o == id }))
}

// MinQuorumHouses returns the number of different houses that any majority of the voters
// is sure to have: what a committed write can promise.
func (m Membership) MinQuorumHouses(houseOf func(ident.BoxID) ident.HouseID) int {
	n := minHousesInMajority(m.RaftConf.GetVoters(), m.BoxByReplica, houseOf)
	if m.IsJoint() {
		n = max(n, minHousesInMajority(m.RaftConf.GetVotersOutgoing(), m.BoxByReplica, houseOf))
	}
	return n
}

func minHousesInMajority(voters []uint64, boxes map[ident.ReplicaID]ident.BoxID, houseOf func(ident.BoxID) ident.HouseID) int {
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

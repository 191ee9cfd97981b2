// Package confstate says who takes part in a shard, who of them votes, and what a majority is. It is pure.
package confstate

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/placement"
)

// Max bounds the replicas of one shard.
const Max = 64

// Set is the membership of a shard at one applied index.
type Set struct {
	Conf  *pb.ConfState
	Boxes map[ident.ReplicaID]ident.BoxID
	Era   uint64 // how often the shard went on without a majority of its voters
}

// Only returns the membership of one voter.
func Only(id ident.ReplicaID, box ident.BoxID, era uint64) Set {
	return Set{&pb.ConfState{Voters: []uint64{uint64(id)}}, map[ident.ReplicaID]ident.BoxID{id: box}, era}
}

// None returns the membership of a state that has no entry yet.
func None() Set {
	return Set{Conf: &pb.ConfState{}, Boxes: map[ident.ReplicaID]ident.BoxID{}}
}

// First is the membership that a shard begins with, nil when the replica
// is not one of those that begin it.
func First(first []placement.Replica, id ident.ReplicaID) *Set {
	m := None()
	for _, r := range first {
		m.Boxes[r.ID] = r.Box
		if r.Role == placement.Voter {
			m.Conf.Voters = append(m.Conf.Voters, uint64(r.ID))
		} else {
			m.Conf.Learners = append(m.Conf.Learners, uint64(r.ID))
		}
	}
	if _, ok := m.Boxes[id]; !ok {
		return nil
	}
	return &m
}

// Has reports whether the replica takes part in any role.
func (m Set) Has(id ident.ReplicaID) bool {
	c := m.Conf
	for _, ids := range [][]uint64{c.GetVoters(), c.GetLearners(), c.GetVotersOutgoing(), c.GetLearnersNext()} {
		if slices.Contains(ids, uint64(id)) {
			return true
		}
	}
	return false
}

// Clashes reports whether the number of a replica is that of one at another box here.
func (m Set) Clashes(r placement.Replica) bool {
	box, ok := m.Boxes[r.ID]
	return ok && box != r.Box
}

// IsVoter reports whether the replica votes, and still will after a change that is under way.
func (m Set) IsVoter(id ident.ReplicaID) bool {
	return slices.Contains(m.Conf.GetVoters(), uint64(id))
}

// Votes reports whether the replica is a voter of either half.
func (m Set) Votes(id ident.ReplicaID) bool {
	return m.IsVoter(id) || slices.Contains(m.Conf.GetVotersOutgoing(), uint64(id))
}

// Joint reports whether the voters are being changed: the old ones and the new ones are both needed.
func (m Set) Joint() bool { return len(m.Conf.GetVotersOutgoing()) > 0 }

// Voters returns the incoming voters in ascending order.
func (m Set) Voters() []ident.ReplicaID { return sortedReplicas(m.Conf.GetVoters()) }

// Outgoing returns the voters of before while the membership is joint, in ascending order.
func (m Set) Outgoing() []ident.ReplicaID { return sortedReplicas(m.Conf.GetVotersOutgoing()) }

func sortedReplicas(ids []uint64) []ident.ReplicaID {
	out := make([]ident.ReplicaID, len(ids))
	for i, id := range ids {
		out[i] = ident.ReplicaID(id)
	}
	slices.Sort(out)
	return out
}

// ReplicaOf returns the box's replica, the newest while it has two, zero when it has none.
func (m Set) ReplicaOf(box ident.BoxID) (newest ident.ReplicaID) {
	for id, b := range m.Boxes {
		if b == box {
			newest = max(newest, id)
		}
	}
	return newest
}

// ReplicasOf returns the replicas that a box has: two while one follows another there.
func (m Set) ReplicasOf(box ident.BoxID) (ids []ident.ReplicaID) {
	for id, b := range m.Boxes {
		if b == box {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// BoxesOf returns the boxes of those replicas that are members.
func (m Set) BoxesOf(ids []ident.ReplicaID) (boxes []ident.BoxID) {
	for _, id := range ids {
		if b, ok := m.Boxes[id]; ok {
			boxes = append(boxes, b)
		}
	}
	return boxes
}

// At returns the replicas at boxes of a kind, in no order.
func (m Set) At(is func(ident.BoxID) bool) (ids []ident.ReplicaID) {
	for id, box := range m.Boxes {
		if is(box) {
			ids = append(ids, id)
		}
	}
	return ids
}

// String lists the replicas in the order of their numbers.
func (m Set) String() string {
	var parts []string
	for _, id := range slices.Sorted(maps.Keys(m.Boxes)) {
		role := "learner"
		if m.IsVoter(id) {
			role = "voter"
		}
		parts = append(parts, fmt.Sprintf("%d %s at %s", id, role, m.Boxes[id].Short()))
	}
	return strings.Join(parts, ", ")
}

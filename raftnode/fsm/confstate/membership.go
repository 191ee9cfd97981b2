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

// MaxReplicas bounds the replicas of one shard.
const MaxReplicas = 64

// Membership is the membership of a shard at one applied index.
type Membership struct {
	RaftConf     *pb.ConfState
	BoxByReplica map[ident.ReplicaID]ident.BoxID
	Era          uint64 // how often the shard went on without a majority of its voters
}

// SingleVoter returns the membership of one voter.
func SingleVoter(id ident.ReplicaID, box ident.BoxID, era uint64) Membership {
	return Membership{&pb.ConfState{Voters: []uint64{uint64(id)}}, map[ident.ReplicaID]ident.BoxID{id: box}, era}
}

// EmptyMembership returns the membership of a state that has no entry yet.
func EmptyMembership() Membership {
	return Membership{RaftConf: &pb.ConfState{}, BoxByReplica: map[ident.ReplicaID]ident.BoxID{}}
}

// InitialMembership is the membership that a shard begins with, nil when the replica
// is not one of those that begin it.
func InitialMembership(initial []placement.Replica, id ident.ReplicaID) *Membership {
	m := EmptyMembership()
	for _, r := range initial {
		m.BoxByReplica[r.ID] = r.Box
		if r.Role == placement.Voter {
			m.RaftConf.Voters = append(m.RaftConf.Voters, uint64(r.ID))
		} else {
			m.RaftConf.Learners = append(m.RaftConf.Learners, uint64(r.ID))
		}
	}
	if _, ok := m.BoxByReplica[id]; !ok {
		return nil
	}
	return &m
}

// HasReplica reports whether the replica takes part in any role.
func (m Membership) HasReplica(id ident.ReplicaID) bool {
	c := m.RaftConf
	for _, ids := range [][]uint64{c.GetVoters(), c.GetLearners(), c.GetVotersOutgoing(), c.GetLearnersNext()} {
		if slices.Contains(ids, uint64(id)) {
			return true
		}
	}
	return false
}

// HasReplicaIDConflict reports whether the number of a replica is that of one at another box here.
func (m Membership) HasReplicaIDConflict(r placement.Replica) bool {
	box, ok := m.BoxByReplica[r.ID]
	return ok && box != r.Box
}

// IsVoter reports whether the replica votes, and still will after a change that is under way.
func (m Membership) IsVoter(id ident.ReplicaID) bool {
	return slices.Contains(m.RaftConf.GetVoters(), uint64(id))
}

// IsIncomingOrOutgoingVoter reports whether the replica is a voter of either half.
func (m Membership) IsIncomingOrOutgoingVoter(id ident.ReplicaID) bool {
	return m.IsVoter(id) || slices.Contains(m.RaftConf.GetVotersOutgoing(), uint64(id))
}

// IsJoint reports whether the voters are being changed: the old ones and the new ones are both needed.
func (m Membership) IsJoint() bool { return len(m.RaftConf.GetVotersOutgoing()) > 0 }

// Voters returns the incoming voters in ascending order.
func (m Membership) Voters() []ident.ReplicaID { return sortedReplicaIDs(m.RaftConf.GetVoters()) }

// OutgoingVoters returns the voters of before while the membership is joint, in ascending order.
func (m Membership) OutgoingVoters() []ident.ReplicaID {
	return sortedReplicaIDs(m.RaftConf.GetVotersOutgoing())
}

func sortedReplicaIDs(ids []uint64) []ident.ReplicaID {
	out := make([]ident.ReplicaID, len(ids))
	for i, id := range ids {
		out[i] = ident.ReplicaID(id)
	}
	slices.Sort(out)
	return out
}

// ReplicaOnBox returns the box's replica, the newest while it has two, zero when it has none.
func (m Membership) ReplicaOnBox(box ident.BoxID) (newest ident.ReplicaID) {
	for id, b := range m.BoxByReplica {
		if b == box {
			newest = max(newest, id)
		}
	}
	return newest
}

// ReplicasOnBox returns the replicas that a box has: two while one follows another there.
func (m Membership) ReplicasOnBox(box ident.BoxID) (ids []ident.ReplicaID) {
	for id, b := range m.BoxByReplica {
		if b == box {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// BoxesOfReplicas returns the boxes of those replicas that are members.
func (m Membership) BoxesOfReplicas(ids []ident.ReplicaID) (boxes []ident.BoxID) {
	for _, id := range ids {
		if b, ok := m.BoxByReplica[id]; ok {
			boxes = append(boxes, b)
		}
	}
	return boxes
}

// FilterReplicasByBox returns the replicas at boxes of a kind, in no order.
func (m Membership) FilterReplicasByBox(match func(ident.BoxID) bool) (ids []ident.ReplicaID) {
	for id, box := range m.BoxByReplica {
		if match(box) {
			ids = append(ids, id)
		}
	}
	return ids
}

// String lists the replicas in the order of their numbers.
func (m Membership) String() string {
	var parts []string
	for _, id := range slices.Sorted(maps.Keys(m.BoxByReplica)) {
		role := "learner"
		if m.IsVoter(id) {
			role = "voter"
		}
		parts = append(parts, fmt.Sprintf("%d %s at %s", id, role, m.BoxByReplica[id].Short()))
	}
	return strings.Join(parts, ", ")
}

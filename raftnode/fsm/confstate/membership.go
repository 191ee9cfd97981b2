// Package confstate represents the membership of a shard (one Raft group): which replicas belong to
// it, on which boxes they run, which of them vote, and what counts as a majority. The package is
// pure: its results depend only on its arguments.
//
// An era is a period in the history of a shard. When most voters are permanently lost, one
// surviving replica starts the next era as the only voter.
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

// MaxReplicas is the maximum number of replicas in one shard.
const MaxReplicas = 64

// Membership is the Raft configuration of a shard at one applied index, together with the box of
// each replica.
type Membership struct {
	RaftConf     *pb.ConfState
	BoxByReplica map[ident.ReplicaID]ident.BoxID
	Era          uint64 // how many times the Raft group was restarted from one replica after losing a majority of its voters
}

// SingleVoter returns a membership that consists of one voter.
func SingleVoter(id ident.ReplicaID, box ident.BoxID, era uint64) Membership {
	return Membership{&pb.ConfState{Voters: []uint64{uint64(id)}}, map[ident.ReplicaID]ident.BoxID{id: box}, era}
}

// EmptyMembership returns the membership of a state to which no entry has been applied yet.
func EmptyMembership() Membership {
	return Membership{RaftConf: &pb.ConfState{}, BoxByReplica: map[ident.ReplicaID]ident.BoxID{}}
}

// InitialMembership returns the membership with which a new shard starts. It returns nil if id is
// not one of the initial replicas.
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

// HasReplica reports whether the replica is a member in any role.
func (m Membership) HasReplica(id ident.ReplicaID) bool {
	c := m.RaftConf
	for _, ids := range [][]uint64{c.GetVoters(), c.GetLearners(), c.GetVotersOutgoing(), c.GetLearnersNext()} {
		if slices.Contains(ids, uint64(id)) {
			return true
		}
	}
	return false
}

// HasReplicaIDConflict reports whether the membership assigns the ID of r to a replica on a
// different box.
func (m Membership) HasReplicaIDConflict(r placement.Replica) bool {
	box, ok := m.BoxByReplica[r.ID]
	return ok && box != r.Box
}

// IsVoter reports whether the replica is a voter and will remain one after any change that is in
// progress.
func (m Membership) IsVoter(id ident.ReplicaID) bool {
	return slices.Contains(m.RaftConf.GetVoters(), uint64(id))
}

// IsIncomingOrOutgoingVoter reports whether the replica is a voter in either half of a joint
// configuration.
func (m Membership) IsIncomingOrOutgoingVoter(id ident.ReplicaID) bool {
	return m.IsVoter(id) || slices.Contains(m.RaftConf.GetVotersOutgoing(), uint64(id))
}

// IsJoint reports whether the shard is in a joint configuration. The voters are then being changed,
// and a commit needs a majority of both the old and the new voters.
func (m Membership) IsJoint() bool { return len(m.RaftConf.GetVotersOutgoing()) > 0 }

// Voters returns the incoming voters in ascending order.
func (m Membership) Voters() []ident.ReplicaID { return sortedReplicaIDs(m.RaftConf.GetVoters()) }

// OutgoingVoters returns the previous voters of a joint configuration in ascending order.
func (m Membership) OutgoingVoters() []ident.ReplicaID {
	return sortedReplicaIDs(m.RaftConf.GetVotersOutgoing())
}

// HasMajorityOn is like [Membership.IsMajority] for the replicas whose boxes match. It allocates nothing.
func (m Membership) HasMajorityOn(match func(ident.BoxID) bool) bool {
	isMajority := func(voters []uint64) bool {
		n := 0
		for _, id := range voters {
			if box, ok := m.BoxByReplica[ident.ReplicaID(id)]; ok && match(box) {
				n++
			}
		}
		return n > len(voters)/2
	}
	return isMajority(m.RaftConf.GetVoters()) && (!m.IsJoint() || isMajority(m.RaftConf.GetVotersOutgoing()))
}

func sortedReplicaIDs(ids []uint64) []ident.ReplicaID {
	out := make([]ident.ReplicaID, len(ids))
	for i, id := range ids {
		out[i] = ident.ReplicaID(id)
	}
	slices.Sort(out)
	return out
}

// ReplicaOnBox returns the ID of the replica on a box, or zero if the box has none. If the box has
// two replicas, it returns the newer ID.
func (m Membership) ReplicaOnBox(box ident.BoxID) (newest ident.ReplicaID) {
	for id, b := range m.BoxByReplica {
		if b == box {
			newest = max(newest, id)
		}
	}
	return newest
}

// ReplicasOnBox returns the sorted IDs of the replicas on a box. A box has two while a new replica
// is replacing an old one there.
func (m Membership) ReplicasOnBox(box ident.BoxID) (ids []ident.ReplicaID) {
	for id, b := range m.BoxByReplica {
		if b == box {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// BoxesOfReplicas returns the boxes of the given replicas. It skips IDs that are not members.
func (m Membership) BoxesOfReplicas(ids []ident.ReplicaID) (boxes []ident.BoxID) {
	for _, id := range ids {
		if b, ok := m.BoxByReplica[id]; ok {
			boxes = append(boxes, b)
		}
	}
	return boxes
}

// FilterReplicasByBox returns the replicas whose box satisfies match, in no particular order.
func (m Membership) FilterReplicasByBox(match func(ident.BoxID) bool) (ids []ident.ReplicaID) {
	for id, box := range m.BoxByReplica {
		if match(box) {
			ids = append(ids, id)
		}
	}
	return ids
}

// String lists the replicas in order of their IDs.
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

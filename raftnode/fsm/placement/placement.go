// Package placement decides which boxes should hold which replicas, and returns the result as a
// plan of changes. The package is pure: the same boxes and spaces produce the same plan on every
// box.
//
// A shard is one Raft group with its data, and a replica is one box's copy of a shard. Each space
// (a file tree) is a shard, and the circle shard holds the cluster's own state. A box retires when
// it leaves the circle. A keeper may refuse to host a space. The replica is then evicted, after a
// notice period if too few other houses have a complete copy.
package placement

import (
	"fmt"

	"redhen/provision/ident"
)

// Role is the role of a replica in its Raft group. The values are stored and must not change.
type Role uint8

const (
	// Voter is a replica that counts toward the quorum.
	Voter Role = 1
	// Learner is a replica that holds a copy but does not vote.
	Learner Role = 2
)

// String returns "voter" or "learner".
func (r Role) String() string {
	switch r {
	case Voter:
		return "voter"
	case Learner:
		return "learner"
	}
	return fmt.Sprintf("role %d", uint8(r))
}

// Replica is one copy of a shard on one box.
type Replica struct {
	// ID is the Raft node ID. It is never zero and never reused within the shard.
	ID ident.ReplicaID `cbor:"1,keyasint,omitempty"`
	// Box is the box that holds the replica.
	Box ident.BoxID `cbor:"2,keyasint,omitempty"`
	// Role is the role that the replica has or should be given.
	Role Role `cbor:"3,keyasint,omitempty"`
}

// MaxReplicas is the maximum number of replicas in one shard. It allows one for every box of the
// largest circle, and as many again while replicas are being replaced.
const MaxReplicas = 128

// ValidateReplicas returns an error if rs is not a valid list of replicas for a shard. A list is
// invalid if it is too long, repeats a box or an ID, has an ID that is zero or not below next, has
// an unknown role, or has no voter. An empty list is valid.
func ValidateReplicas(rs []Replica, next ident.ReplicaID) error {
	if len(rs) > MaxReplicas {
		return fmt.Errorf("placement: %d replicas", len(rs))
	}
	boxes, ids, voters := map[ident.BoxID]bool{}, map[ident.ReplicaID]bool{}, 0
	for _, r := range rs {
		switch {
		case r.ID == 0 || r.ID >= next || ids[r.ID]:
			return fmt.Errorf("placement: replica %d: invalid or duplicate replica ID", r.ID)
		case r.Box == "" || boxes[r.Box]:
			return fmt.Errorf("placement: replica %d: invalid or duplicate box %q", r.ID, r.Box)
		case r.Role != Voter && r.Role != Learner:
			return fmt.Errorf("placement: replica %d: %v", r.ID, r.Role)
		case r.Role == Voter:
			voters++
		}
		boxes[r.Box], ids[r.ID] = true, true
	}
	if len(rs) > 0 && voters == 0 {
		return fmt.Errorf("placement: %d replicas and no voter", len(rs))
	}
	return nil
}

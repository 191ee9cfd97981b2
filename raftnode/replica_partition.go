package raftnode

import (
	"time"

	"redhen/provision/ident"
)

func (r *replica) isPartitioned() bool {
	return r.timeWithoutLeader() >= partitionTimeout || !r.Members().IsMajority(r.reachableMembers())
}

// reachableMembers returns the replicas whose boxes were heard lately, by their beats. One that
// was not heard yet counts, for as long as it could take.
func (r *replica) reachableMembers() []ident.ReplicaID {
	return r.Members().FilterReplicasByBox(r.peers.MayBeOnline)
}

// onlineMembersExcept returns the replicas whose boxes were heard lately since the start,
// but for that of one box.
func (r *replica) onlineMembersExcept(excluded ident.BoxID) []ident.ReplicaID {
	return r.Members().FilterReplicasByBox(func(box ident.BoxID) bool { return box != excluded && r.peers.IsOnline(box) })
}

// timeWithoutLeader returns for how long the replica has known no leader.
func (r *replica) timeWithoutLeader() time.Duration {
	v := r.published.Load()
	if v == nil || v.leaderlessSince.IsZero() {
		return 0
	}
	return r.now().Sub(v.leaderlessSince)
}

// isLeader reports whether this replica leads its shard, by its own last word.
func (r *replica) isLeader() bool {
	v := r.published.Load()
	return v != nil && v.isLeader
}

// wakeGroup has the group of a replica tick, so that it finds a leader.
func (r *replica) wakeGroup() {
	r.loopQueue.put(func() {
		if g := r.loop.groupOf(r); g != nil && g.asleep {
			g.wake()
		}
	})
}

// isRemovedFromMembership reports whether the membership in force here counts this replica no more.
func (r *replica) isRemovedFromMembership() bool {
	m := r.Members()
	return len(m.BoxByReplica) > 0 && !m.HasReplica(r.ID)
}

// hasDiverged reports whether the state here is about to become a branch.
func (r *replica) hasDiverged() bool {
	v := r.published.Load()
	return v != nil && v.diverged
}

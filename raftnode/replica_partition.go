package raftnode

import (
	"time"

	"redhen/provision/ident"
)

// isPartitioned reports whether the replica has had no leader for [partitionTimeout], or cannot
// reach a majority of the voters.
func (r *replica) isPartitioned() bool {
	return r.isLeaderless() || !r.reachesMajority()
}

// isLeaderless reports whether the replica has had no leader for [partitionTimeout].
func (r *replica) isLeaderless() bool {
	v := r.publishedRaftStatus.Load()
	return v != nil && !v.leaderlessSince.IsZero() && r.core.peerTracker.HasTimedOut(v.leaderlessSince, partitionTimeout)
}

// reachesMajority reports whether most voters' boxes have sent a heartbeat recently. Shortly after
// startup or a pause, a box that has not been heard yet also counts, for as long as its first
// heartbeat could take.
func (r *replica) reachesMajority() bool {
	return r.Membership().HasMajorityOn(r.core.peerTracker.MayBeOnline)
}

// onlineMembersExcept returns the replicas whose boxes have sent a heartbeat recently, except for
// the one on the excluded box. Unlike reachesMajority, it does not count boxes that have not been
// heard since startup.
func (r *replica) onlineMembersExcept(excluded ident.BoxID) []ident.ReplicaID {
	return r.Membership().FilterReplicasByBox(func(box ident.BoxID) bool { return box != excluded && r.core.peerTracker.IsOnline(box) })
}

// timeWithoutLeader returns how long the replica has known no leader.
func (r *replica) timeWithoutLeader() time.Duration {
	v := r.publishedRaftStatus.Load()
	if v == nil || v.leaderlessSince.IsZero() {
		return 0
	}
	return r.core.now().Sub(v.leaderlessSince)
}

// isLeader reports whether this replica leads its shard, according to its last published status.
func (r *replica) isLeader() bool {
	v := r.publishedRaftStatus.Load()
	return v != nil && v.isLeader
}

// wakeGroup wakes the replica's Raft group if it has stopped its timers for being idle, so that it
// finds a leader.
func (r *replica) wakeGroup() {
	r.core.loopQueue.put(func() {
		if g := r.loop.groupOf(r); g != nil && g.isAsleep {
			g.wake()
		}
	})
}

// isRemovedFromMembership reports whether the current local membership no longer includes this
// replica.
func (r *replica) isRemovedFromMembership() bool {
	m := r.Membership()
	return len(m.BoxByReplica) > 0 && !m.HasReplica(r.ID)
}

// hasDiverged reports whether the replica's state was found to differ from the leader's. Such a
// state is about to be set aside, so that the changes that only it has can be merged back.
func (r *replica) hasDiverged() bool {
	v := r.publishedRaftStatus.Load()
	return v != nil && v.diverged
}

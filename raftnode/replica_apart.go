package raftnode

import (
	"time"

	"redhen/provision/ident"
)

func (r *replica) apart() bool {
	return r.withoutLeader() >= apartAfter || !r.Members().Majority(r.heard())
}

// heard returns the replicas whose boxes were heard lately, by their beats. One that
// was not heard yet counts, for as long as it could take.
func (r *replica) heard() []ident.ReplicaID { return r.Members().At(r.peers.MayBeThere) }

// heardWithout returns the replicas whose boxes were heard lately since the start,
// but for that of one box.
func (r *replica) heardWithout(left ident.BoxID) []ident.ReplicaID {
	return r.Members().At(func(box ident.BoxID) bool { return box != left && r.peers.There(box) })
}

// withoutLeader returns for how long the replica has known no leader.
func (r *replica) withoutLeader() time.Duration {
	v := r.seen.Load()
	if v == nil || v.leaderLost.IsZero() {
		return 0
	}
	return r.now().Sub(v.leaderLost)
}

// leads reports whether this replica leads its shard, by its own last word.
func (r *replica) leads() bool {
	v := r.seen.Load()
	return v != nil && v.leads
}

// wake has the group of a replica tick, so that it finds a leader.
func (r *replica) wake() {
	r.mail.put(func() {
		if g := r.loop.groupOf(r); g != nil && g.asleep {
			g.touch()
		}
	})
}

// expelled reports whether the membership in force here counts this replica no more.
func (r *replica) expelled() bool {
	m := r.Members()
	return len(m.Boxes) > 0 && !m.Has(r.ID)
}

// parted reports whether the state here is about to become a branch.
func (r *replica) parted() bool {
	v := r.seen.Load()
	return v != nil && v.parted
}

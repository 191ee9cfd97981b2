package raftnode

import (
	"slices"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// A replica that waits for other houses still serves the people here while those are away: with its state where the
// log is lost, with a stand-in where the state is. Their writes go to the journal. Other boxes get nothing of it.

// readableState returns the state that answers for a replica of the circle's shard.
func (r *replica) readableState() *kv.Store {
	if r.salvagedState != nil {
		return r.salvagedState.State
	}
	return r.State
}

// fallbackReplica returns what can answer for a replica that waits to be healed, nil when there is nothing.
func (s *Space) fallbackReplica() *replica {
	switch rep := s.replicas.get(s.id); {
	case rep == nil:
	case rep.salvagedState != nil:
		return rep.salvagedState
	case rep.isLogLost() && rep.AppliedIndex() > 0:
		return rep
	}
	return nil
}

// isFallback reports whether makeshift may return the replica.
func (r *replica) isFallback() bool { return r.isLogLost() || r.isSalvagedState() }

// fallbackIfIsolated returns the makeshift while a box that has friends hears none that holds the space.
func (s *Space) fallbackIfIsolated() *replica {
	rep := s.fallbackReplica()
	if rep == nil || s.peers.HasNoPeers() || slices.ContainsFunc(s.circle.holders(s.id), s.peers.MayBeOnline) {
		return nil
	}
	return rep
}

// servingReplica returns what answers people here: the replica, or its makeshift.
func (s *Space) servingReplica() *replica {
	if rep := s.localReplica(); rep != nil {
		return rep
	}
	return s.fallbackIfIsolated()
}

// salvagedLogWrites returns the writes beyond the state that can be read of a lost log, with room for no more.
func (r *replica) salvagedLogWrites() []catalog.Write {
	r.salvagedTail.Do(func() {
		if r.cfg.SalvageLog == nil {
			return
		}
		all, _ := r.cfg.SalvageLog() // then the state is all that is shown
		at := r.AppliedPosition()
		for _, e := range all[r.Shard] {
			if e.GetIndex() > at.Index && e.GetTerm() >= at.Term {
				r.salvagedTail.writes = append(r.salvagedTail.writes, entry.ExtractStandaloneWrites(e)...)
			}
		}
	})
	return slices.Clip(r.salvagedTail.writes)
}

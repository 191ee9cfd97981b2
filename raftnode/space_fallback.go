package raftnode

import (
	"slices"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// A replica that is waiting for other houses to repair it still serves local users while those
// houses are offline. It uses its state if the log is lost, and a salvaged state if the state is
// lost. The users' writes go to the journal. Other boxes get no data from such a fallback replica.

// readableState returns the state that answers reads for a replica of the circle shard.
func (r *replica) readableState() *kv.Store {
	if r.salvagedState != nil {
		return r.salvagedState.State
	}
	return r.State
}

// fallbackReplica returns the replica that can answer reads in place of one that awaits repair, or
// nil if there is none.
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

// isFallback reports whether fallbackReplica may return this replica.
func (r *replica) isFallback() bool { return r.isLogLost() || r.isSalvagedState() }

// fallbackIfIsolated returns the fallback replica while the circle has other boxes but none that
// holds the space is reachable. Otherwise it returns nil.
func (s *Space) fallbackIfIsolated() *replica {
	rep := s.fallbackReplica()
	if rep == nil || s.peers.HasNoPeers() || slices.ContainsFunc(s.circle.holders(s.id), s.peers.MayBeOnline) {
		return nil
	}
	return rep
}

// servingReplica returns the replica that answers local users: the local replica or its fallback.
func (s *Space) servingReplica() *replica {
	if rep := s.localReplica(); rep != nil {
		return rep
	}
	return s.fallbackIfIsolated()
}

// salvagedLogWrites returns the writes beyond the state that are still readable in a lost log. The
// slice has no spare capacity.
func (r *replica) salvagedLogWrites() []catalog.Write {
	r.salvagedLogWritesCache.Do(func() {
		if r.cfg.SalvageLog == nil {
			return
		}
		all, _ := r.cfg.SalvageLog() // on error, only the state is shown
		at := r.AppliedPosition()
		for _, e := range all[r.Shard] {
			if e.GetIndex() > at.Index && e.GetTerm() >= at.Term {
				r.salvagedLogWritesCache.writes = append(r.salvagedLogWritesCache.writes, entry.ExtractStandaloneWrites(e)...)
			}
		}
	})
	return slices.Clip(r.salvagedLogWritesCache.writes)
}

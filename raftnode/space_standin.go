package raftnode

import (
	"slices"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// A replica that waits for other houses still serves the people here while those are away: with its state where the
// log is lost, with a stand-in where the state is. Their writes go to the journal. Other boxes get nothing of it.

// records returns the state that answers for a replica of the circle's shard.
func (r *replica) records() *kv.Store {
	if r.standIn != nil {
		return r.standIn.State
	}
	return r.State
}

// makeshift returns what can answer for a replica that waits to be healed, nil when there is nothing.
func (s *Space) makeshift() *replica {
	switch rep := s.replicas.get(s.id); {
	case rep == nil:
	case rep.standIn != nil:
		return rep.standIn
	case rep.lacksLog() && rep.Applied() > 0:
		return rep
	}
	return nil
}

// isMakeshift reports whether makeshift may return the replica.
func (r *replica) isMakeshift() bool { return r.lacksLog() || r.standsIn() }

// stranded returns the makeshift while a box that has friends hears none that holds the space.
func (s *Space) stranded() *replica {
	rep := s.makeshift()
	if rep == nil || s.peers.None() || slices.ContainsFunc(s.circle.holders(s.id), s.peers.MayBeThere) {
		return nil
	}
	return rep
}

// serving returns what answers people here: the replica, or its makeshift.
func (s *Space) serving() *replica {
	if rep := s.here(); rep != nil {
		return rep
	}
	return s.stranded()
}

// readableTail returns the writes beyond the state that can be read of a lost log, with room for no more.
func (r *replica) readableTail() []catalog.Write {
	r.salvaged.Do(func() {
		if r.cfg.Salvaged == nil {
			return
		}
		all, _ := r.cfg.Salvaged() // then the state is all that is shown
		at := r.StateEnd()
		for _, e := range all[r.Shard] {
			if e.GetIndex() > at.Index && e.GetTerm() >= at.Term {
				r.salvaged.writes = append(r.salvaged.writes, entry.Detached(e)...)
			}
		}
	})
	return slices.Clip(r.salvaged.writes)
}

package raftnode

import (
	"context"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/catalog"
	"redhen/raftnode/kv"
)

// A replica that waits for other houses still serves the people here while those are away: with its state where the
// log is lost, with a stand-in where the state is. Their writes go to the journal. Other boxes get nothing of it.

// standInWith has a state that was restored in part answer for this replica, unless nothing of it could be read:
// programs would take an empty list for the truth. Its file loses its name, and ends with the replica.
func (r *replica) standInWith(state *kv.Store, readable bool) error {
	o, err := r.over(state)
	if err == nil && !readable {
		err = state.View(func(rd kv.Reader) error {
			readable = r.shard == ident.CircleShard || catalog.View{Reader: rd}.Stats().Files > 0
			return nil
		})
	}
	if err != nil || !readable {
		return errors.Join(err, state.Close())
	}
	r.standIn = o
	context.AfterFunc(r.life, func() { state.Close() })
	return nil
}

// records returns the state that answers for a replica of the circle's shard.
func (r *replica) records() *kv.Store {
	if r.standIn != nil {
		return r.standIn.state
	}
	return r.state
}

// makeshift returns what can answer for a replica that waits to be healed, nil when there is nothing.
func (s *Space) makeshift() *replica {
	switch rep := s.n.replica(s.id); {
	case rep == nil:
	case rep.standIn != nil:
		return rep.standIn
	case errors.Is(rep.failure(), ErrLogLost) && appliedIndex(rep.state) > 0:
		return rep
	}
	return nil
}

// stranded returns the makeshift while a box that has friends hears none that holds the space.
func (s *Space) stranded() *replica {
	rep := s.makeshift()
	if rep == nil || s.n.noFriends() || s.n.now().Sub(s.n.opened) < apartAfter || s.n.anyHeard(s.n.holders(s.id)) {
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
		if r.n.cfg.Salvaged == nil {
			return
		}
		all, _ := r.n.cfg.Salvaged() // then the state is all that is shown
		at := stateEnd(r)
		for _, e := range all[r.shard] {
			if e.GetIndex() > at.Index && e.GetTerm() >= at.Term {
				r.salvaged.writes = append(r.salvaged.writes, r.n.ownWrite(e)...)
			}
		}
	})
	return slices.Clip(r.salvaged.writes)
}

package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/replica/recovery"
)

// A space is lost when its boxes are gone, or the notice for its last copy is over. It goes on in a new era: from a replica
// that comes back, or empty, by its person's word. A replica that comes back after that is of an earlier era, and comes
// home as a branch (eras_leave.go).

var (
	// ErrLost says that no box of the circle has a copy of a space.
	ErrLost = errors.New("no house has a copy")
	// ErrNotLostSpace says that a space does not begin anew, since some box may have a copy.
	ErrNotLostSpace = errors.New("the space is not lost")
	// ErrNobodyWilling says that no box in reach may hold a space.
	ErrNobodyWilling = errors.New("no box may hold the space")
)

// lost reports whether no box of the circle is meant to hold a space.
func (c *circle) lost(shard ident.ShardID) (lost bool) {
	_ = c.Directory(func(v circlestate.View) error { // without a circle nothing is known
		lost = v.Lost(shard)
		return nil
	})
	return lost
}

// gone returns ErrLost where there is nothing to read from, and so nothing to write into.
func (s *Space) gone() error {
	if s.here() == nil && s.makeshift() == nil && s.circle.lost(s.id) {
		return ErrLost
	}
	return nil
}

// followLoss ends a replica of a lost space that is empty or whose notice is over, and has any other go on; on the loop.
func (sw *steward) followLoss(shard ident.ShardID, loss *circlestate.Vacancy) {
	sw.forgetSeen(shard)
	rep, g := sw.replicas.get(shard), sw.loop.groups[shard]
	if rep == nil {
		return
	}
	// mutant: a copy that comes back is thrown away
	refused := slices.Contains(loss.Refused, sw.cfg.Box)
	switch {
	case g == nil && refused:
		sw.dropReplica(shard)
	case g == nil:
	case refused, rep.Applied() == 0 && rep.failure() == nil:
		sw.lifecycle.giveUp(g)
	default:
		g.found = true
	}
}

// forgetSeen has readers here wait no more for an index of a history that has ended.
func (sw *steward) forgetSeen(shard ident.ShardID) {
	if s := sw.spaces.all()[shard]; s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.seen, s.recent = 0, nil
	}
}

// firstOf returns the membership with which a replica begins its space, nil when it gets its state from others.
func (sw *steward) firstOf(shard ident.ShardID, p circlestate.Placement, first []placement.Replica, id ident.ReplicaID) *confstate.Set {
	if p.Anew == 0 || p.Anew != p.Era || id != p.Begins {
		return confstate.First(first, id)
	}
	sw.forgetSeen(shard)
	return new(confstate.Only(id, sw.cfg.Box, p.Era))
}

// BeginAnew is Node.BeginAnew.
func (pl *planner) BeginAnew(ctx context.Context, space ident.ShardID) error {
	var s circlestate.Space
	var p circlestate.Placement
	err := pl.circle.Directory(func(v circlestate.View) error {
		s, _ = v.Space(space)
		switch p, _ = v.Placement(space); {
		case v.Level() < 2:
			return ErrOldBox
		case p.Loss == nil:
			return ErrNotLostSpace
		}
		return nil
	})
	if err != nil {
		return err
	}
	first, err := pl.First(space, s.Owner, s.Copies)
	if err != nil {
		return err
	}
	anew := circlestate.BeginAnew{Space: space, If: p.Version, Box: first[0].Box, Replica: recovery.NewNumber(p.Next)}
	switch out, err := pl.settler.Command(ctx, circlestate.Command{BeginAnew: &anew}); {
	case err != nil:
		return err
	case out.Code != circlestate.Done:
		return fmt.Errorf("%w: %s", ErrNotLostSpace, out.Code)
	}
	return nil
}

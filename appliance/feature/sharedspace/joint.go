// Package sharedspace is what albums and sites have in common: they are spaces of several people, with
// a title, an owner who may leave, and an end that can be undone.
package sharedspace

import (
	"context"
	"fmt"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// Level is the level of formats from which on there are such spaces.
const Level = 2

// decideFor is how long a person waits for the other houses.
const decideFor = 10 * time.Second

// ErrApart says that too few houses are in reach to decide a change.
var ErrApart = fmt.Errorf("decide: %w", space.ErrNeedsHouse)

// Circle is the records of the circle; *raftnode.Node has them.
type Circle interface {
	Directory(func(circlestate.View) error) error
	Command(context.Context, circlestate.Command) (circlestate.Outcome, error)
	// First returns the replicas that a new space should begin with.
	First(space ident.ShardID, owner ident.AccountID, copies int) ([]placement.Replica, error)
	// Apart reports whether too few houses are in reach for a command.
	Apart() bool
}

// Spaces is those of one kind. Who has no right in one gets space.ErrNotFound, who has too small
// a one space.ErrReadOnly.
type Spaces struct {
	Circle Circle
	// Are tells the kind.
	Are func(circlestate.View, circlestate.Space) bool
}

// Record returns that of a space, ended or not, in which a person has at least a right.
func (s Spaces) Record(who ident.AccountID, name string, needs circlestate.Right) (sp circlestate.Space, err error) {
	err = s.Circle.Directory(func(v circlestate.View) error {
		var ok bool
		switch sp, ok = v.SpaceByName(name); {
		case !ok || !s.Are(v, sp) || sp.May(who) == circlestate.Nothing:
			return space.ErrNotFound
		case sp.May(who) < needs:
			return space.ErrReadOnly
		}
		return nil
	})
	return sp, err
}

// InUse is Record for one that has not ended.
func (s Spaces) InUse(who ident.AccountID, name string, needs circlestate.Right) (circlestate.Space, error) {
	sp, err := s.Record(who, name, needs)
	if sp.Ended != 0 {
		return sp, space.ErrNotFound
	}
	return sp, err
}

// Ready returns why none can be made or changed just now: space.ErrOldBox, ErrApart.
func (s Spaces) Ready() error {
	err := s.Circle.Directory(func(v circlestate.View) error {
		if v.Level() < Level {
			return space.ErrOldBox
		}
		return nil
	})
	if err == nil && s.Circle.Apart() {
		return ErrApart
	}
	return err
}

// Decide has the circle decide a command.
func (s Spaces) Decide(ctx context.Context, c circlestate.Command) error {
	if err := s.Ready(); err != nil {
		return err
	}
	ctx, end := context.WithTimeout(ctx, decideFor)
	defer end()
	out, err := s.Circle.Command(ctx, c)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrApart, err)
	}
	why, known := map[circlestate.Code]error{
		circlestate.Done:      nil,
		circlestate.Missing:   space.ErrNotFound,
		circlestate.Exists:    space.ErrExists,
		circlestate.NameTaken: space.ErrSameName,
		circlestate.Changed:   space.ErrPrecondition,
		circlestate.Full:      space.ErrTooMany,
		circlestate.TooNew:    space.ErrOldBox,
	}[out.Code]
	if !known {
		return fmt.Errorf("decide: %s", out.Code)
	}
	return why
}

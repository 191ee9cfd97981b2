// Package sharedspace implements the behaviour that albums and sites have in common. Each is a
// space (a tree of files) that several users share. It has a title and an owner who may leave, and
// its deletion can be undone.
package sharedspace

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// MinFormatLevel is the lowest format level that supports shared spaces. The format level is a
// circle-wide version number that states which data formats all boxes can read.
const MinFormatLevel = 2

// commitTimeout is how long a user waits for the other houses to commit a change.
const commitTimeout = 10 * time.Second

// ErrPartitioned indicates that too few houses are reachable to commit a change.
var ErrPartitioned = fmt.Errorf("commit shared space change: %w", space.ErrTooFewHousesOnline)

// CircleState provides access to the circle state. It is implemented by [raftnode.Node].
type CircleState interface {
	ViewCircleState(func(circlestate.View) error) error
	ProposeCommand(context.Context, circlestate.Command) (circlestate.Outcome, error)
	// InitialReplicas returns the replicas that a new space should start with.
	InitialReplicas(space ident.ShardID, owner ident.AccountID, copies int) ([]placement.Replica, error)
	// Partitioned reports whether too few houses are reachable to commit a command.
	Partitioned() bool
}

// Spaces manages the shared spaces of one kind, such as albums or sites. Its methods return
// [space.ErrNotFound] to a user who has no rights in a space, and [space.ErrReadOnly] to a user
// whose rights are insufficient.
type Spaces struct {
	CircleState CircleState
	// MatchesKind reports whether a space is of the kind that this value manages.
	MatchesKind func(circlestate.View, circlestate.Space) bool

	actor ident.AccountID
}

// ActingAs returns a copy of s whose commands name the user who asks for them. Others who lose access
// are then told who did that, and the user is told nothing. It grants no right.
func (s Spaces) ActingAs(user ident.AccountID) Spaces {
	s.actor = user
	return s
}

// LookupSpace returns the record of the named space, even if it is soft-deleted. The user must have
// at least the right minRight in the space.
func (s Spaces) LookupSpace(user ident.AccountID, name string, minRight circlestate.Permission) (sp circlestate.Space, err error) {
	err = s.CircleState.ViewCircleState(func(v circlestate.View) error {
		var ok bool
		switch sp, ok = v.SpaceOrShareByName(name); {
		case !ok || !s.MatchesKind(v, sp) || sp.PermissionOf(user) == circlestate.PermissionNone:
			return space.ErrNotFound
		case sp.PermissionOf(user) < minRight:
			return space.ErrReadOnly
		}
		return nil
	})
	return sp, err
}

// LookupActiveSpace is like [Spaces.LookupSpace] but returns [space.ErrNotFound] for a soft-deleted
// space.
func (s Spaces) LookupActiveSpace(user ident.AccountID, name string, minRight circlestate.Permission) (circlestate.Space, error) {
	sp, err := s.LookupSpace(user, name, minRight)
	if sp.DeletedAt != 0 {
		return sp, space.ErrNotFound
	}
	return sp, err
}

// CheckCanCommit returns [space.ErrBoxOutdated] or [ErrPartitioned] if no space can be created or
// changed at the moment.
func (s Spaces) CheckCanCommit() error {
	err := s.CheckFormatLevel(MinFormatLevel)
	if err == nil && s.CircleState.Partitioned() {
		return ErrPartitioned
	}
	return err
}

// CheckFormatLevel returns [space.ErrBoxOutdated] if the circle has not reached a format level.
func (s Spaces) CheckFormatLevel(level uint64) error {
	return s.CircleState.ViewCircleState(func(v circlestate.View) error {
		if v.FormatLevel() < level {
			return space.ErrBoxOutdated
		}
		return nil
	})
}

// CommitCommand proposes a command to the circle, waits until it is committed, and converts its
// outcome to an error.
func (s Spaces) CommitCommand(ctx context.Context, c circlestate.Command) error {
	if err := cmp.Or(s.CheckFormatLevel(c.RequiredLevel()), s.CheckCanCommit()); err != nil {
		return err
	}
	if s.CheckFormatLevel(circlestate.LostAccessMinFormatLevel) == nil {
		c.Actor = s.actor
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	out, err := s.CircleState.ProposeCommand(ctx, c)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrPartitioned, err)
	}
	outcomeErr, known := map[circlestate.ResultCode]error{
		circlestate.Done:              nil,
		circlestate.NotFound:          space.ErrNotFound,
		circlestate.AlreadyExists:     space.ErrExists,
		circlestate.NameTaken:         space.ErrNameCollision,
		circlestate.VersionConflict:   space.ErrPrecondition,
		circlestate.LimitReached:      space.ErrLimitExceeded,
		circlestate.CircleLevelTooLow: space.ErrBoxOutdated,
	}[out.Code]
	if !known {
		return fmt.Errorf("commit shared space change: %s", out.Code)
	}
	return outcomeErr
}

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

// MinFormatLevel is the level of formats from which on there are such spaces.
const MinFormatLevel = 2

// commitTimeout is how long a person waits for the other houses.
const commitTimeout = 10 * time.Second

// ErrPartitioned says that too few houses are in reach to decide a change.
var ErrPartitioned = fmt.Errorf("decide: %w", space.ErrTooFewHouses)

// CircleState is the records of the circle; *raftnode.Node has them.
type CircleState interface {
	ViewCircleState(func(circlestate.View) error) error
	ProposeCommand(context.Context, circlestate.Command) (circlestate.Outcome, error)
	// InitialReplicas returns the replicas that a new space should begin with.
	InitialReplicas(space ident.ShardID, owner ident.AccountID, copies int) ([]placement.Replica, error)
	// Partitioned reports whether too few houses are in reach for a command.
	Partitioned() bool
}

// Spaces is those of one kind. Who has no right in one gets space.ErrNotFound, who has too small
// a one space.ErrReadOnly.
type Spaces struct {
	Circle CircleState
	// MatchesKind tells the kind.
	MatchesKind func(circlestate.View, circlestate.Space) bool
}

// LookupSpace returns that of a space, ended or not, in which a person has at least a right.
func (s Spaces) LookupSpace(user ident.AccountID, name string, minRight circlestate.Permission) (sp circlestate.Space, err error) {
	err = s.Circle.ViewCircleState(func(v circlestate.View) error {
		var ok bool
		switch sp, ok = v.SpaceByName(name); {
		case !ok || !s.MatchesKind(v, sp) || sp.PermissionOf(user) == circlestate.PermissionNone:
			return space.ErrNotFound
		case sp.PermissionOf(user) < minRight:
			return space.ErrReadOnly
		}
		return nil
	})
	return sp, err
}

// LookupActiveSpace is Record for one that has not ended.
func (s Spaces) LookupActiveSpace(user ident.AccountID, name string, minRight circlestate.Permission) (circlestate.Space, error) {
	sp, err := s.LookupSpace(user, name, minRight)
	if sp.DeletedAt != 0 {
		return sp, space.ErrNotFound
	}
	return sp, err
}

// CheckCanCommit returns why none can be made or changed just now: space.ErrBoxOutdated, ErrPartitioned.
func (s Spaces) CheckCanCommit() error {
	err := s.Circle.ViewCircleState(func(v circlestate.View) error {
		if v.Level() < MinFormatLevel {
			return space.ErrBoxOutdated
		}
		return nil
	})
	if err == nil && s.Circle.Partitioned() {
		return ErrPartitioned
	}
	return err
}

// CommitCommand has the circle decide a command.
func (s Spaces) CommitCommand(ctx context.Context, c circlestate.Command) error {
	if err := s.CheckCanCommit(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	out, err := s.Circle.ProposeCommand(ctx, c)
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
		return fmt.Errorf("decide: %s", out.Code)
	}
	return outcomeErr
}

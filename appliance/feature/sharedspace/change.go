package sharedspace

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// What stands in the way of leaving.
var (
	// ErrNoSuccessor: nobody is there to have the space, so its owner cannot leave it, only end it.
	ErrNoSuccessor = errors.New("nobody else is there to have it")
	// ErrOwnerRightsFixed: who owns a space cares for it as long as they are in it.
	ErrOwnerRightsFixed = errors.New("that is the owner")
)

// NewSpaceID returns the ID for a new space of a kind. A key tells a person's wish from their others: made
// twice, it is one space. Without one it is another each time.
func NewSpaceID(kind string, user ident.AccountID, key string) ident.ShardID {
	if key == "" {
		return ident.NewShardID()
	}
	sum := sha256.Sum256([]byte(kind + "\x00" + string(user) + "\x00" + key))
	return max(ident.ShardID(binary.BigEndian.Uint64(sum[:])), ident.CircleShard+1)
}

// CreateSpace makes a space; space.ErrExists when it is there, space.ErrNameCollision when another has its name.
func (s Spaces) CreateSpace(ctx context.Context, sp circlestate.Space) error {
	replicas, err := s.Circle.InitialReplicas(sp.ID, sp.Owner, 0)
	if err != nil {
		return fmt.Errorf("place space: %w", err)
	}
	return s.CommitCommand(ctx, circlestate.Command{CreateSpace: &circlestate.SpaceSpec{Space: sp, Replicas: replicas}})
}

// UpdateSpace decides the command that a function makes of the record as it is now, unless that is nil, for
// somebody who cares for the space. It asks again when another was faster.
func (s Spaces) UpdateSpace(ctx context.Context, user ident.AccountID, name string, buildCommand func(circlestate.Space) (*circlestate.Command, error)) (err error) {
	for range 3 {
		var sp circlestate.Space
		if sp, err = s.LookupActiveSpace(user, name, circlestate.PermissionManage); err != nil {
			return err
		}
		var c *circlestate.Command
		if c, err = buildCommand(sp); c == nil || err != nil {
			return err
		}
		if err = s.CommitCommand(ctx, *c); !errors.Is(err, space.ErrPrecondition) {
			break
		}
	}
	return err
}

// Rename gives a space another title.
func (s Spaces) Rename(ctx context.Context, user ident.AccountID, name, title string) error {
	title, err := CleanTitle(title)
	if err != nil {
		return err
	}
	return s.UpdateSpace(ctx, user, name, func(sp circlestate.Space) (*circlestate.Command, error) {
		if sp.Title == title {
			return nil, nil
		}
		sp.Title = title
		return &circlestate.Command{UpdateSpace: &circlestate.UpdateSpace{Space: sp, IfVersion: sp.Version}}, nil
	})
}

// SetMemberRight says what a person may in a space; directory.Nothing takes them out. What they put in stays.
func (s Spaces) SetMemberRight(ctx context.Context, user ident.AccountID, name string, m circlestate.Member) error {
	sp, err := s.LookupActiveSpace(user, name, circlestate.PermissionManage)
	switch {
	case m.Permission > circlestate.PermissionManage:
		return space.ErrNotFound
	case err != nil || sp.PermissionOf(m.Account) == m.Permission:
		return err
	case m.Account == sp.Owner:
		return ErrOwnerRightsFixed
	}
	return s.CommitCommand(ctx, circlestate.Command{SetMember: &circlestate.SetMember{Space: sp.ID, Account: m.Account, Permission: m.Permission}})
}

// Leave takes a person out of a space. That of an owner goes to its heir.
func (s Spaces) Leave(ctx context.Context, user ident.AccountID, name string) error {
	sp, err := s.LookupActiveSpace(user, name, circlestate.PermissionView)
	if err != nil {
		return err
	}
	if sp.Owner == user {
		heir, ok := sp.Heir()
		if !ok {
			return ErrNoSuccessor
		}
		if err := s.CommitCommand(ctx, circlestate.Command{SetOwner: &circlestate.SetOwner{Space: sp.ID, Owner: heir}}); err != nil {
			return err
		}
	}
	return s.CommitCommand(ctx, circlestate.Command{SetMember: &circlestate.SetMember{Space: sp.ID, Account: user}})
}

// SoftDelete hides a space from everybody. For 30 days Undelete undoes that; then it goes for good.
func (s Spaces) SoftDelete(ctx context.Context, user ident.AccountID, name string) error {
	return s.setDeleted(ctx, user, name, false)
}

// Undelete shows an ended space again, as it was.
func (s Spaces) Undelete(ctx context.Context, user ident.AccountID, name string) error {
	return s.setDeleted(ctx, user, name, true)
}

func (s Spaces) setDeleted(ctx context.Context, user ident.AccountID, name string, undo bool) error {
	sp, err := s.LookupSpace(user, name, circlestate.PermissionManage)
	if err != nil || undo == (sp.DeletedAt == 0) {
		return err
	}
	return s.CommitCommand(ctx, circlestate.Command{SoftDeleteSpace: &circlestate.SoftDeleteSpace{Space: sp.ID, Undo: undo}})
}

// OrphanedSpaces returns the spaces whose owner has left the circle without an heir. They stay until a keeper has answered.
func (s Spaces) OrphanedSpaces() (list []circlestate.Space, err error) {
	err = s.Circle.ViewCircleState(func(v circlestate.View) error {
		list = slices.DeleteFunc(v.OrphanedSpaces(), func(sp circlestate.Space) bool { return !s.MatchesKind(v, sp) })
		return nil
	})
	return list, err
}

// LookupOrphan returns the one of a name.
func (s Spaces) LookupOrphan(name string) (circlestate.Space, error) {
	list, err := s.OrphanedSpaces()
	if err != nil {
		return circlestate.Space{}, err
	}
	if i := slices.IndexFunc(list, func(sp circlestate.Space) bool { return sp.Name == name }); i >= 0 {
		return list[i], nil
	}
	return circlestate.Space{}, space.ErrNotFound
}

// AssignOrphan gives an orphan to a person. The caller has seen to it that a keeper says so.
func (s Spaces) AssignOrphan(ctx context.Context, name string, to ident.AccountID) error {
	sp, err := s.LookupOrphan(name)
	if err != nil {
		return err
	}
	return s.CommitCommand(ctx, circlestate.Command{SetOwner: &circlestate.SetOwner{Space: sp.ID, Owner: to}})
}

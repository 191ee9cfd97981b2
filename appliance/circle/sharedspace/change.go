package sharedspace

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Errors that prevent a member from leaving a shared space or being removed from it.
var (
	// ErrNoSuccessor indicates that no other member can take over the space. The owner can delete
	// the space but cannot leave it.
	ErrNoSuccessor = errors.New("no other member can take over the space")
	// ErrOwnerPermissionImmutable indicates an attempt to change the permission of a space's owner.
	// The owner always has the right to manage the space while they are a member.
	ErrOwnerPermissionImmutable = i18n.Refusal("is-owner", "bucket.error.is-owner")
)

// NewSpaceID returns the ID for a new space of the given kind. key is an idempotency key that is
// scoped to the user: repeating a request with the same key yields the same ID. If key is empty,
// the ID is random.
func NewSpaceID(kind string, user ident.AccountID, key string) ident.ShardID {
	if key == "" {
		return ident.NewShardID()
	}
	sum := sha256.Sum256([]byte(kind + "\x00" + string(user) + "\x00" + key))
	return max(ident.ShardID(binary.BigEndian.Uint64(sum[:])), ident.CircleShard+1)
}

// CreateSpace creates a space. It returns [space.ErrExists] if the space already exists, and
// [space.ErrNameCollision] if another space has the same name.
func (s Spaces) CreateSpace(ctx context.Context, sp circlestate.Space) error {
	replicas, err := s.CircleState.InitialReplicas(sp.ID, sp.OwnerID, 0)
	if err != nil {
		return fmt.Errorf("place space: %w", err)
	}
	return s.CommitCommand(ctx, circlestate.Command{CreateSpace: &circlestate.SpaceSpec{Space: sp, Replicas: replicas}})
}

// UpdateSpace calls buildCommand with the current record of a space and commits the resulting
// command, unless that is nil. The user must have the right to manage the space. UpdateSpace
// retries if a concurrent change is committed first.
func (s Spaces) UpdateSpace(ctx context.Context, user ident.AccountID, name string, buildCommand func(circlestate.Space) (*circlestate.Command, error)) (err error) {
	for range 3 {
		var sp circlestate.Space
		if sp, err = s.LookupActiveSpace(user, name, circlestate.PermissionManage); err != nil {
			return err
		}
		if sp.FolderShare != nil { // a share has no settings, and its title is the folder's name
			return space.ErrReadOnly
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

// Rename changes the title of a space.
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
		return &circlestate.Command{UpdateSpace: &circlestate.UpdateSpace{Space: sp, IfVersion: sp.ModifiedAtIndex}}, nil
	})
}

// SetMemberPermission sets the permission of the member m in the named space on behalf of user, who
// must have the right to manage the space. The value [circlestate.PermissionNone] removes the
// member from the space. The files that the member added remain.
func (s Spaces) SetMemberPermission(ctx context.Context, user ident.AccountID, name string, m circlestate.SpaceMember) error {
	sp, err := s.LookupActiveSpace(user, name, circlestate.PermissionManage)
	switch m.CanEdit = m.CanEdit && m.Permission == circlestate.PermissionAdd; {
	case m.Permission > circlestate.PermissionManage:
		return space.ErrNotFound
	case err != nil || sp.Member(m.Account) == m:
		return err
	case m.Account == sp.OwnerID:
		return ErrOwnerPermissionImmutable
	}
	return s.ActingAs(user).setMember(ctx, sp, m)
}

// Leave removes a user from a space. If the user is the owner, ownership passes to the member that
// [circlestate.Space.NextOwner] selects.
func (s Spaces) Leave(ctx context.Context, user ident.AccountID, name string) error {
	sp, err := s.LookupActiveSpace(user, name, circlestate.PermissionView)
	if err != nil {
		return err
	}
	if sp.OwnerID == user {
		heir, ok := sp.NextOwner()
		if !ok || sp.FolderShare != nil {
			return ErrNoSuccessor
		}
		if err := s.CommitCommand(ctx, circlestate.Command{SetOwner: &circlestate.SetOwner{Space: sp.ID, NewOwnerID: heir}}); err != nil {
			return err
		}
	}
	return s.ActingAs(user).setMember(ctx, sp, circlestate.SpaceMember{Account: user})
}

// SoftDelete hides a space from all users. [Spaces.Undelete] can reverse this for 30 days. After
// that, the space is deleted permanently. A folder share ends instead, and its files stay.
func (s Spaces) SoftDelete(ctx context.Context, user ident.AccountID, name string) error {
	return s.ActingAs(user).setDeleted(ctx, user, name, false)
}

// Undelete restores a soft-deleted space to its previous state.
func (s Spaces) Undelete(ctx context.Context, user ident.AccountID, name string) error {
	return s.setDeleted(ctx, user, name, true)
}

func (s Spaces) setDeleted(ctx context.Context, user ident.AccountID, name string, undo bool) error {
	sp, err := s.LookupSpace(user, name, circlestate.PermissionManage)
	if err == nil && sp.FolderShare != nil && !undo {
		return s.CommitShareMembers(ctx, sp.FolderShare.End())
	}
	if err != nil || undo == (sp.DeletedAt == 0) {
		return err
	}
	return s.CommitCommand(ctx, circlestate.Command{SoftDeleteSpace: &circlestate.SoftDeleteSpace{Space: sp.ID, IsUndo: undo}})
}

// OrphanedSpaces returns the spaces whose owner has left the circle without a successor. Such a
// space remains until a keeper (the owner of a box) decides what happens to it.
func (s Spaces) OrphanedSpaces() (list []circlestate.Space, err error) {
	err = s.CircleState.ViewCircleState(func(v circlestate.View) error {
		list = slices.DeleteFunc(v.OrphanedSpaces(), func(sp circlestate.Space) bool { return !s.MatchesKind(v, sp) })
		return nil
	})
	return list, err
}

// LookupOrphan returns the orphaned space that has the given name.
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

// AssignOrphan makes a user the owner of a space whose owner has left the circle without a
// successor. The caller must have verified that a keeper (the owner of a box) requested this.
func (s Spaces) AssignOrphan(ctx context.Context, name string, to ident.AccountID) error {
	sp, err := s.LookupOrphan(name)
	if err != nil {
		return err
	}
	return s.CommitCommand(ctx, circlestate.Command{SetOwner: &circlestate.SetOwner{Space: sp.ID, NewOwnerID: to}})
}

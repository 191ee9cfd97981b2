package album

import (
	"context"
	"errors"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// CreateOptions describes a new album.
type CreateOptions struct {
	Title string
	// IsSharedFolder creates a shared folder instead of a photo album.
	IsSharedFolder bool
	// Members are the members other than the creator.
	Members []circlestate.SpaceMember
	// IdempotencyKey identifies this request among those of the user. Two requests with the same
	// key create one album. If the key is empty, every request creates a new album.
	IdempotencyKey string
	// Selection records which files the album is created to share. It may be nil, and is not stored
	// while the circle's format level is below [circlestate.SelectionMinFormatLevel].
	Selection *circlestate.Selection
}

// CreateAlbum creates an album that the user owns. It returns [space.ErrBoxOutdated] if the
// circle's format level (the data format version that all its boxes can read) is below
// [sharedspace.MinFormatLevel].
func (albums Albums) CreateAlbum(ctx context.Context, user ident.AccountID, opts CreateOptions) (Album, error) {
	title, err := sharedspace.CleanTitle(opts.Title)
	if err != nil {
		return Album{}, err
	}
	id := sharedspace.NewSpaceID("album", user, opts.IdempotencyKey)
	sp := circlestate.Space{ID: id, Name: circlestate.AlbumSpaceName(id), Title: title, OwnerID: user, IsSharedFolder: opts.IsSharedFolder}
	if a, err := albums.FindByName(user, sp.Name); err == nil {
		return a, nil
	}
	for _, m := range opts.Members {
		if m.Permission != circlestate.PermissionNone && sp.PermissionOf(m.Account) == circlestate.PermissionNone {
			sp.Members = append(sp.Members, m.Intersect(m))
		}
	}
	if len(sp.Members) > circlestate.MaxMembers {
		return Album{}, space.LimitError("member-limit", circlestate.MaxMembers)
	}
	err = albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		if v.FormatLevel() >= circlestate.SelectionMinFormatLevel {
			sp.Selection = opts.Selection
		}
		return nil
	})
	if err != nil {
		return Album{}, err
	}
	if err := albums.CreateSpace(ctx, sp); err != nil && !errors.Is(err, space.ErrExists) {
		return Album{}, err
	}
	return albums.FindByName(user, sp.Name)
}

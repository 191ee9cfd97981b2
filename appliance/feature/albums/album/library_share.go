package album

import (
	"context"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Library says that one user may view the photos of another. It gives no access to files, so the
// recipient must never get a view of Space.
type Library struct {
	OwnerID, RecipientID ident.AccountID
	Space                ident.ShardID // the owner's personal space
	// Since excludes earlier photos. It is in UTC, and zero if all photos are shared.
	Since    time.Time
	SharedAt time.Time
	// Folders is nil while the owner has not chosen any, and all folders are then shared.
	Folders *circlestate.LibraryFolders
}

// ShareLibrary shares the owner's photos in all folders from a date on, or changes that date. The zero
// time shares all photos. The error is [space.ErrBoxOutdated] unless [Albums.CanShareFolders].
func (albums Albums) ShareLibrary(ctx context.Context, owner, recipient ident.AccountID, since time.Time) error {
	return albums.ShareLibraryFolders(ctx, owner, recipient, since, nil)
}

// ShareLibraryFolders is like [Albums.ShareLibrary] for a choice of folders. Unless that is nil, the
// error is [space.ErrBoxOutdated] below [circlestate.LibraryFoldersMinFormatLevel].
func (albums Albums) ShareLibraryFolders(ctx context.Context, owner, recipient ident.AccountID, since time.Time, folders *circlestate.LibraryFolders) error {
	m := circlestate.ShareMember{Account: recipient, Permission: circlestate.PermissionView, Folders: folders}
	if m.Since = since.UnixMilli(); m.Since == 0 {
		m.Since = -1 // zero is reserved for "all photos"
	} else if since.IsZero() {
		m.Since = 0
	}
	return albums.setLibraryMember(ctx, owner, m)
}

// EndLibraryShare stops sharing the owner's photos with the recipient. The caller must have checked
// that one of the two asks for this.
func (albums Albums) EndLibraryShare(ctx context.Context, owner, recipient ident.AccountID) error {
	return albums.setLibraryMember(ctx, owner, circlestate.ShareMember{Account: recipient})
}

// PauseLibrary pauses the sharing of the photos in a personal space until its owner chooses folders
// again. It does nothing if the space has no recipient, or if the circle cannot store a pause yet.
func (albums Albums) PauseLibrary(ctx context.Context, id ident.ShardID) error {
	commands, err := circlestate.ReadChecked(albums.CircleState, circlestate.View.PauseLibraryCommands)
	for _, pause := range commands {
		if err == nil && pause.SetShareMembers.Space == id {
			err = albums.CommitShareMembers(ctx, pause.SetShareMembers)
		}
	}
	return err
}

func (albums Albums) setLibraryMember(ctx context.Context, owner ident.AccountID, m circlestate.ShareMember) error {
	own, err := albums.personalSpace(owner)
	if err != nil {
		return err
	}
	if m.Account == owner {
		return space.ErrNotFound
	}
	return albums.CommitShareMembers(ctx, &circlestate.SetShareMembers{Space: own.ID, Members: []circlestate.ShareMember{m}})
}

// LibrariesFrom returns with whom a user shares their photos.
func (albums Albums) LibrariesFrom(owner ident.AccountID) ([]Library, error) {
	return albums.libraries(func(l Library) bool { return l.OwnerID == owner })
}

// LibrariesFor returns the libraries that are shared with a user.
func (albums Albums) LibrariesFor(recipient ident.AccountID) ([]Library, error) {
	return albums.libraries(func(l Library) bool { return l.RecipientID == recipient })
}

func (albums Albums) libraries(match func(Library) bool) (list []Library, err error) {
	err = albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		for _, s := range v.Libraries() {
			l := Library{OwnerID: s.OwnerID, RecipientID: s.Member.Account, Space: s.Space, SharedAt: time.UnixMilli(s.Member.SharedAt), Folders: s.Member.Folders}
			if s.Member.Since != 0 {
				l.Since = time.UnixMilli(s.Member.Since).UTC()
			}
			if match(l) {
				list = append(list, l)
			}
		}
		return nil
	})
	return list, err
}

// CanChooseLibraryFolders reports whether every box of the circle honours a choice of folders.
func (albums Albums) CanChooseLibraryFolders() bool {
	return albums.CheckFormatLevel(circlestate.LibraryFoldersMinFormatLevel) == nil
}

// PersonalSpaceOwner returns the owner of a personal space, or "" for any other space.
func (albums Albums) PersonalSpaceOwner(id ident.ShardID) (owner ident.AccountID, err error) {
	err = albums.CircleState.ViewCircleState(func(v circlestate.View) error {
		if sp, ok := v.Space(id); ok && v.IsPersonalSpace(sp) {
			owner = sp.OwnerID
		}
		return nil
	})
	return owner, err
}

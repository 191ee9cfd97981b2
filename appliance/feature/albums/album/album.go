// Package album implements photo albums and shared folders, which the users of a circle share with
// each other. Each album is a separate space (a replicated file tree). Its members have the right
// to view it, to add to it, or to manage it. Members can also give a file a heart (a "like") and
// comment on it.
package album

import (
	"cmp"
	"slices"
	"time"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Albums gives access to the albums of all users.
type Albums struct {
	sharedspace.Spaces
	// fullViewConfig returns the configuration for unrestricted access to an album's files,
	// including the hidden folder that stores hearts (likes) and comments.
	fullViewConfig func(sp circlestate.Space, user ident.AccountID) space.Config
}

// New returns the albums of a circle. The function fullViewConfig must return a configuration that
// gives access to all files of a space with all rights. It must not read the circle state.
func New(circle sharedspace.CircleState, fullViewConfig func(circlestate.Space, ident.AccountID) space.Config) Albums {
	return Albums{sharedspace.Spaces{CircleState: circle, MatchesKind: circlestate.View.IsAlbum}, fullViewConfig}
}

// Album is an album or a shared folder as one particular user sees it.
type Album struct {
	ID ident.ShardID
	// SpaceName is the name of the album's space. It appears in URLs and is never displayed.
	SpaceName string
	// Title is the display name.
	Title string
	// FolderName is the title converted to a folder name that is valid on every operating system.
	// It is unique among the user's albums, ignoring case, and never equals the user's login name
	// or the name of a space.
	FolderName string
	// IsSharedFolder marks a shared folder as opposed to a photo album. The web interface opens it
	// as a file listing.
	IsSharedFolder bool
	OwnerID        ident.AccountID
	// UserPermission is the access right that the user has in the album.
	UserPermission circlestate.Permission
	// Members lists the owner first, then the other members in the order in which they joined.
	Members []circlestate.SpaceMember
	// CreatedAt is the time of creation. DeletedAt is the time at which the album was deleted, or
	// zero while it is in use.
	CreatedAt, DeletedAt time.Time
	// SourceSelection is nil unless the album was created automatically to share some files.
	SourceSelection *circlestate.Selection
	// IsLinkOnly marks an album that exists only as the target of a share link. Lists of albums omit
	// it.
	IsLinkOnly bool
	// Share is nil unless this is a folder of the owner's personal space that is shared in place. ID
	// is then that of the share; see [Album.StorageID].
	Share *circlestate.Share
	// IsOwnerRemoved marks a folder share that is read-only because its owner has left the circle.
	IsOwnerRemoved bool

	record circlestate.Space
}

// albumFromSpace converts a space from the circle state into the album that the given user sees.
func albumFromSpace(sp circlestate.Space, user ident.AccountID) Album {
	a := Album{
		ID: sp.ID, SpaceName: sp.Name, Title: cmp.Or(sp.Title, sp.Name), IsSharedFolder: sp.IsSharedFolder, OwnerID: sp.OwnerID, UserPermission: sp.PermissionOf(user),
		Members: slices.Concat([]circlestate.SpaceMember{{Account: sp.OwnerID, Permission: circlestate.PermissionManage}}, sp.Members), CreatedAt: time.UnixMilli(sp.CreatedAt),
		SourceSelection: sp.Selection, Share: sp.FolderShare, record: sp,
	}
	if sp.DeletedAt != 0 {
		a.DeletedAt = time.UnixMilli(sp.DeletedAt)
	}
	return a
}

// ListForUser returns the albums in which a user has any permission, newest first. It omits deleted
// albums and those that exist only as the target of a share link. It includes the folders that others
// share with the user, but not those of [Albums.SharedByUser].
func (albums Albums) ListForUser(user ident.AccountID) ([]Album, error) {
	return albums.listMatching(user, func(a *Album) bool { return a.isListedFor(user) })
}

func (a *Album) isListedFor(user ident.AccountID) bool {
	return a.DeletedAt.IsZero() && !a.IsLinkOnly && !a.isSharedInPlaceBy(user)
}

// ListWithLinkOnly is like [Albums.ListForUser], but includes the albums that exist only as the
// target of a share link.
func (albums Albums) ListWithLinkOnly(user ident.AccountID) ([]Album, error) {
	return albums.listMatching(user, func(a *Album) bool { return a.DeletedAt.IsZero() && !a.isSharedInPlaceBy(user) })
}

// ListRestorable returns the deleted albums that a user can restore, newest first.
func (albums Albums) ListRestorable(user ident.AccountID) ([]Album, error) {
	list, err := albums.listMatching(user, func(a *Album) bool { return !a.DeletedAt.IsZero() && a.Share == nil })
	return slices.DeleteFunc(list, func(a Album) bool { return a.UserPermission < circlestate.PermissionManage }), err
}

// FindByName returns the user's album with the given [Album.SpaceName].
func (albums Albums) FindByName(user ident.AccountID, name string) (Album, error) {
	return albums.findFirst(user, func(a *Album) bool { return a.SpaceName == name })
}

// FindByFolderName returns the user's album with the given [Album.FolderName].
func (albums Albums) FindByFolderName(user ident.AccountID, folder string) (Album, error) {
	return albums.findFirst(user, func(a *Album) bool { return a.FolderName == folder && !a.isSharedInPlaceBy(user) })
}

func (albums Albums) findFirst(user ident.AccountID, match func(*Album) bool) (Album, error) {
	list, err := albums.listMatching(user, func(a *Album) bool { return a.DeletedAt.IsZero() && match(a) })
	if len(list) > 0 {
		return list[0], nil
	}
	return Album{}, cmp.Or(err, space.ErrNotFound)
}

// UserFS returns the files of the named album, restricted to the user's rights.
func (albums Albums) UserFS(user ident.AccountID, name string) (*space.FS, error) {
	sp, err := albums.LookupActiveSpace(user, name, circlestate.PermissionView)
	if err != nil {
		return nil, err
	}
	return albums.RestrictedFS(sp, user, sp.PermissionOf(user)), nil
}

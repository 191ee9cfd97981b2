// Package album is what people of a circle show each other: albums and shared folders. Each is a
// space of its own, with people who may look, add, or care for it.
package album

import (
	"cmp"
	"slices"
	"time"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Albums is the albums of all people.
type Albums struct {
	sharedspace.Spaces
	fullViewConfig func(sp circlestate.Space, user ident.AccountID) space.Config
}

// New returns the albums of a circle. The function describes a view of all that is in a space, with every
// right, and does not read the circle.
func New(circle sharedspace.CircleState, fullViewConfig func(circlestate.Space, ident.AccountID) space.Config) Albums {
	return Albums{sharedspace.Spaces{Circle: circle, MatchesKind: circlestate.View.IsAlbum}, fullViewConfig}
}

// Album is an album or a shared folder as one person has it.
type Album struct {
	ID ident.ShardID
	// Name is that of its space. It stands in addresses, and is never shown.
	Name string
	// Title is what people read.
	Title string
	// FolderName is the title as the name of a folder on any system. No two albums of the person have
	// the same, whatever the case, and none has their login name or that of a space.
	FolderName string
	// IsSharedFolder tells a shared folder, whose first page is a list.
	IsSharedFolder bool
	Owner          ident.AccountID
	// UserRight is what the person may.
	UserRight circlestate.Permission
	// Members are the owner, and then the others as they came.
	Members []circlestate.Member
	// CreatedAt is when it was made; Ended is zero while it is in use.
	CreatedAt, EndedAt time.Time
}

func albumFromSpace(sp circlestate.Space, user ident.AccountID) Album {
	a := Album{
		ID: sp.ID, Name: sp.Name, Title: cmp.Or(sp.Title, sp.Name), IsSharedFolder: sp.IsSharedFolder, Owner: sp.Owner, UserRight: sp.PermissionOf(user),
		Members: slices.Concat([]circlestate.Member{{Account: sp.Owner, Permission: circlestate.PermissionManage}}, sp.Members), CreatedAt: time.UnixMilli(sp.Created),
	}
	if sp.DeletedAt != 0 {
		a.EndedAt = time.UnixMilli(sp.DeletedAt)
	}
	return a
}

// ListForUser returns the albums that a person has a right in, the newest first. Ended ones are not among them.
func (s Albums) ListForUser(user ident.AccountID) ([]Album, error) {
	list, err := s.listWithEnded(user)
	return slices.DeleteFunc(list, func(a Album) bool { return !a.EndedAt.IsZero() }), err
}

// ListRestorable returns the ended albums that a person can bring back, the newest first.
func (s Albums) ListRestorable(user ident.AccountID) ([]Album, error) {
	list, err := s.listWithEnded(user)
	return slices.DeleteFunc(list, func(a Album) bool { return a.EndedAt.IsZero() || a.UserRight < circlestate.PermissionManage }), err
}

// FindByName returns the album of a person that has a Name.
func (s Albums) FindByName(user ident.AccountID, name string) (Album, error) {
	return s.findFirst(user, func(a Album) bool { return a.Name == name })
}

// FindByFolderName returns the album of a person that has a Folder.
func (s Albums) FindByFolderName(user ident.AccountID, folder string) (Album, error) {
	return s.findFirst(user, func(a Album) bool { return a.FolderName == folder })
}

func (s Albums) findFirst(user ident.AccountID, match func(Album) bool) (Album, error) {
	list, err := s.ListForUser(user)
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i], nil
	}
	return Album{}, cmp.Or(err, space.ErrNotFound)
}

func (s Albums) listWithEnded(user ident.AccountID) (list []Album, err error) {
	var login string
	err = s.Circle.ViewCircleState(func(v circlestate.View) error {
		acc, _ := v.Account(user)
		login = acc.Name
		for _, sp := range v.SpacesOf(user) {
			if v.IsAlbum(sp) {
				list = append(list, albumFromSpace(sp, user))
			}
		}
		return nil
	})
	slices.SortFunc(list, func(a, b Album) int { return cmp.Or(a.CreatedAt.Compare(b.CreatedAt), cmp.Compare(a.ID, b.ID)) })
	assignFolderNames(list, login)
	slices.Reverse(list)
	return list, err
}

// UserFS returns a person's view of the files of an album.
func (s Albums) UserFS(user ident.AccountID, name string) (*space.FS, error) {
	sp, err := s.LookupActiveSpace(user, name, circlestate.PermissionView)
	if err != nil {
		return nil, err
	}
	return s.RestrictedFS(sp, user, sp.PermissionOf(user)), nil
}

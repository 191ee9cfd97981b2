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
	whole func(sp circlestate.Space, who ident.AccountID) space.Config
}

// New returns the albums of a circle. The function describes a view of all that is in a space, with every
// right, and does not read the circle.
func New(circle sharedspace.Circle, whole func(circlestate.Space, ident.AccountID) space.Config) Albums {
	return Albums{sharedspace.Spaces{Circle: circle, Are: circlestate.View.IsAlbum}, whole}
}

// Album is an album or a shared folder as one person has it.
type Album struct {
	ID ident.ShardID
	// Name is that of its space. It stands in addresses, and is never shown.
	Name string
	// Title is what people read.
	Title string
	// Folder is the title as the name of a folder on any system. No two albums of the person have
	// the same, whatever the case, and none has their login name or that of a space.
	Folder string
	// Listed tells a shared folder, whose first page is a list.
	Listed bool
	Owner  ident.AccountID
	// May is what the person may.
	May circlestate.Right
	// People are the owner, and then the others as they came.
	People []circlestate.Member
	// Created is when it was made; Ended is zero while it is in use.
	Created, Ended time.Time
}

func albumOf(sp circlestate.Space, who ident.AccountID) Album {
	a := Album{
		ID: sp.ID, Name: sp.Name, Title: cmp.Or(sp.Title, sp.Name), Listed: sp.Listed, Owner: sp.Owner, May: sp.May(who),
		People: slices.Concat([]circlestate.Member{{Account: sp.Owner, May: circlestate.Care}}, sp.Members), Created: time.UnixMilli(sp.Created),
	}
	if sp.Ended != 0 {
		a.Ended = time.UnixMilli(sp.Ended)
	}
	return a
}

// Of returns the albums that a person has a right in, the newest first. Ended ones are not among them.
func (s Albums) Of(who ident.AccountID) ([]Album, error) {
	list, err := s.all(who)
	return slices.DeleteFunc(list, func(a Album) bool { return !a.Ended.IsZero() }), err
}

// EndedOf returns the ended albums that a person can bring back, the newest first.
func (s Albums) EndedOf(who ident.AccountID) ([]Album, error) {
	list, err := s.all(who)
	return slices.DeleteFunc(list, func(a Album) bool { return a.Ended.IsZero() || a.May < circlestate.Care }), err
}

// Named returns the album of a person that has a Name.
func (s Albums) Named(who ident.AccountID, name string) (Album, error) {
	return s.find(who, func(a Album) bool { return a.Name == name })
}

// InFolder returns the album of a person that has a Folder.
func (s Albums) InFolder(who ident.AccountID, folder string) (Album, error) {
	return s.find(who, func(a Album) bool { return a.Folder == folder })
}

func (s Albums) find(who ident.AccountID, is func(Album) bool) (Album, error) {
	list, err := s.Of(who)
	if i := slices.IndexFunc(list, is); i >= 0 {
		return list[i], nil
	}
	return Album{}, cmp.Or(err, space.ErrNotFound)
}

func (s Albums) all(who ident.AccountID) (list []Album, err error) {
	var login string
	err = s.Circle.Directory(func(v circlestate.View) error {
		acc, _ := v.Account(who)
		login = acc.Name
		for _, sp := range v.SpacesOf(who) {
			if v.IsAlbum(sp) {
				list = append(list, albumOf(sp, who))
			}
		}
		return nil
	})
	slices.SortFunc(list, func(a, b Album) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID)) })
	nameFolders(list, login)
	slices.Reverse(list)
	return list, err
}

// View returns a person's view of the files of an album.
func (s Albums) View(who ident.AccountID, name string) (*space.FS, error) {
	sp, err := s.InUse(who, name, circlestate.Look)
	if err != nil {
		return nil, err
	}
	return s.Guarded(sp, who, sp.May(who)), nil
}

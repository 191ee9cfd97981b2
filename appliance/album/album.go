// Package album is what people of a circle show each other: albums and shared folders. Each is a
// space of its own, with people who may look, add, or care for it.
package album

import (
	"cmp"
	"context"
	"slices"
	"time"

	"redhen/appliance/space"
	"redhen/provision/ident"
	"redhen/raftnode/directory"
	"redhen/raftnode/placement"
)

// Level is the level of formats from which on there are albums.
const Level = 2

// Circle is the records of the circle; *raftnode.Node has them.
type Circle interface {
	Directory(func(directory.View) error) error
	Command(context.Context, directory.Command) (directory.Outcome, error)
	// First returns the replicas that a new space should begin with.
	First(space ident.ShardID, owner ident.AccountID, copies int) ([]placement.Replica, error)
	// Apart reports whether too few houses are in reach for a command.
	Apart() bool
}

// Albums is the albums of all people. All fields are needed. Who has no right in an album
// gets space.ErrNotFound, who has too small a one space.ErrReadOnly.
type Albums struct {
	Circle Circle
	// Whole describes a view of all that is in a space, with every right. It does not read the Circle.
	Whole func(sp directory.Space, who ident.AccountID) space.Config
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
	May directory.Right
	// People are the owner, and then the others as they came.
	People []directory.Member
	// Created is when it was made; Ended is zero while it is in use.
	Created, Ended time.Time
}

func albumOf(sp directory.Space, who ident.AccountID) Album {
	a := Album{
		ID: sp.ID, Name: sp.Name, Title: cmp.Or(sp.Title, sp.Name), Listed: sp.Listed, Owner: sp.Owner, May: sp.May(who),
		People: slices.Concat([]directory.Member{{Account: sp.Owner, May: directory.Care}}, sp.Members), Created: time.UnixMilli(sp.Created),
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
	return slices.DeleteFunc(list, func(a Album) bool { return a.Ended.IsZero() || a.May < directory.Care }), err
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
	err = s.Circle.Directory(func(v directory.View) error {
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

// record returns the record of an album, ended or not, in which a person has at least a right.
func (s Albums) record(who ident.AccountID, name string, needs directory.Right) (sp directory.Space, err error) {
	err = s.Circle.Directory(func(v directory.View) error {
		var ok bool
		switch sp, ok = v.SpaceByName(name); {
		case !ok || !v.IsAlbum(sp) || sp.May(who) == directory.Nothing:
			return space.ErrNotFound
		case sp.May(who) < needs:
			return space.ErrReadOnly
		}
		return nil
	})
	return sp, err
}

// inUse is record for one that has not ended.
func (s Albums) inUse(who ident.AccountID, name string, needs directory.Right) (directory.Space, error) {
	sp, err := s.record(who, name, needs)
	if sp.Ended != 0 {
		return sp, space.ErrNotFound
	}
	return sp, err
}

// View returns a person's view of the files of an album.
func (s Albums) View(who ident.AccountID, name string) (*space.FS, error) {
	sp, err := s.inUse(who, name, directory.Look)
	if err != nil {
		return nil, err
	}
	return s.Guarded(sp, who, sp.May(who)), nil
}

// Package mounts puts a person's own files and their albums together into the one tree that the apps know: each album
// is a folder in the top one. No album holds up anything but itself. ../DESIGN.md has the rules.
package mounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/cases"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/nextcloud/syncguard"
	"redhen/provision/ident"
)

// Mount is a space of the tree, as the person has it.
type Mount struct {
	Space ident.ShardID
	Files *space.FS
	// Marks is how much of it this box knows.
	Marks syncguard.Space
	// Owner is a login name, OwnerName what people read.
	Owner, OwnerName string
	// Title is that of an album as the name of a folder, and no other album of the person has it. Their own space has none.
	Title string
	// Hearts are the person's favourites in an album.
	Hearts Hearts

	folder string // its name in the top folder; empty for their own
}

// Folder returns the name that an album has in the top folder; empty for the person's own space.
func (m Mount) Folder() string { return m.folder }

// IsAlbum tells an album from the person's own space.
func (m Mount) IsAlbum() bool { return m.Title != "" }

// names returns the names that an album may have, the best first. The owner is always in it: so no title takes the place of
// a folder such as "Photos", into which a phone sends all it has, nor of one that was removed a moment ago.
func (m Mount) names() []string {
	return []string{
		fmt.Sprintf("%s (%s)", m.Title, m.Owner),
		fmt.Sprintf("%s (%s %.4s)", m.Title, m.Owner, m.Space.String()),
		fmt.Sprintf("%s (%s %.8s)", m.Title, m.Owner, m.Space.String()),
	}
}

// Albums is the albums of a person. As a seen.Space it is the records that say which there are.
type Albums interface {
	syncguard.Space
	Mounts() ([]Mount, error)
}

// Tree is the files of a person, for one request. It reads which albums there are once, when that first matters.
type Tree struct {
	Own Mount

	records syncguard.Space
	albums  func() ([]Mount, error)
}

// New returns a tree; albums may be nil.
func New(own Mount, albums Albums) *Tree {
	if albums == nil {
		return &Tree{Own: own, albums: func() ([]Mount, error) { return nil, nil }}
	}
	return &Tree{Own: own, records: albums, albums: sync.OnceValues(albums.Mounts)}
}

// Visit tells a visit of the top folder that albums stand in it.
func (t *Tree) Visit(v *syncguard.Visit) {
	if t.records != nil {
		v.Among(visited{t.records, t})
	}
}

type visited struct {
	syncguard.Space
	tree *Tree
}

// Marks implements seen.Albums.
func (v visited) Marks() (map[ident.ShardID]syncguard.Space, error) {
	albums, err := v.tree.albums()
	marks := map[ident.ShardID]syncguard.Space{}
	for _, m := range albums {
		marks[m.Space] = m.Marks
	}
	return marks, err
}

// Find returns the space in which a clean path lies, and the path inside it. What the person's own top folder has comes first.
func (t *Tree) Find(ctx context.Context, p string) (_ Mount, inside string, _ error) {
	folder, rest, _ := strings.Cut(p[1:], "/")
	if !mayBeAlbum(folder) {
		return t.Own, p, nil
	}
	albums, err := t.albums()
	i := slices.IndexFunc(albums, func(m Mount) bool { return slices.Contains(m.names(), folder) })
	if i < 0 {
		return t.Own, p, err
	}
	if _, err := t.Own.Files.Stat(ctx, "/"+folder); !errors.Is(err, space.ErrNotFound) {
		return t.Own, p, err
	}
	m := albums[i]
	m.folder = folder
	return m, "/" + rest, nil
}

func mayBeAlbum(name string) bool { return strings.HasSuffix(name, ")") }

// beside returns the albums, each with a name that none of the person's own top folder has, whatever the case.
func (t *Tree) beside(own []space.Info) ([]Mount, error) {
	fold, taken := cases.Fold(), map[string]bool{}
	for _, info := range own {
		if mayBeAlbum(info.Name) {
			taken[fold.String(info.Name)] = true
		}
	}
	albums, err := t.albums()
	var named []Mount
	for _, m := range albums {
		names := m.names()
		if i := slices.IndexFunc(names, func(name string) bool { return !taken[fold.String(name)] }); i >= 0 {
			m.folder = names[i]
			named = append(named, m)
		}
	}
	return named, err
}

// Albums returns the albums as the list of the top folder names them.
func (t *Tree) Albums(ctx context.Context) ([]Mount, error) {
	if albums, err := t.albums(); len(albums) == 0 {
		return nil, err
	}
	own, err := t.Own.Files.List(ctx, "/")
	if err != nil {
		return nil, err
	}
	return t.beside(own)
}

// Entry is a file or folder of the tree. Its Path is that inside its space.
type Entry struct {
	space.Info
	In Mount
	// Below is the bytes in a folder, if Counted.
	Below   int64
	Counted bool
}

// Place returns its path in the tree.
func (e Entry) Place() string {
	if e.In.folder == "" {
		return e.Path
	}
	return strings.TrimSuffix("/"+e.In.folder+e.Path, "/")
}

// Entry returns something of the space as the tree has it. The ETag of an album changes with the person's right, too:
// the apps then ask again what they may do.
func (m Mount) Entry(info space.Info) Entry {
	if m.IsAlbum() && info.Path == "/" {
		info.Name = cmp.Or(m.folder, m.Title)
		info.Digest = info.Digest.And(fmt.Append(nil, m.Files.ReadOnly(), m.Files.MayChange(""), m.Owner))
	}
	return Entry{Info: info, In: m}
}

// Permissions returns letters: Shared with the person, Get, Delete, reName, moVe, Write, and in a folder Create files and
// maKe folders.
func (e Entry) Permissions(login string) string {
	letters := "G"
	if e.In.Owner != login {
		letters = "SG"
	}
	changes := e.In.Files.MayChange(e.Author)
	switch top := e.Path == "/"; {
	case top && e.In.IsAlbum(): // then an app asks, and hears no. Else it would move all files out, one by one
		letters += "NV"
	case !top && changes:
		letters += "DNV"
	}
	switch {
	case e.Dir && !e.In.Files.ReadOnly():
		letters += "CK"
	case !e.Dir && changes:
		letters += "W"
	}
	return letters
}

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
	// ReadState is how much of it this box knows.
	ReadState syncguard.ReadState
	// Owner is a login name, OwnerName what people read.
	Owner, OwnerName string
	// Title is that of an album as the name of a folder, and no other album of the person has it. Their own space has none.
	Title string
	// Hearts are the person's favourites in an album.
	Hearts HeartStore

	folderName string // its name in the top folder; empty for their own
}

// FolderName returns the name that an album has in the top folder; empty for the person's own space.
func (m Mount) FolderName() string { return m.folderName }

// IsAlbum tells an album from the person's own space.
func (m Mount) IsAlbum() bool { return m.Title != "" }

// candidateNames returns the names that an album may have, the best first. The owner is always in it: so no title takes the place of
// a folder such as "Photos", into which a phone sends all it has, nor of one that was removed a moment ago.
func (m Mount) candidateNames() []string {
	return []string{
		fmt.Sprintf("%s (%s)", m.Title, m.Owner),
		fmt.Sprintf("%s (%s %.4s)", m.Title, m.Owner, m.Space.String()),
		fmt.Sprintf("%s (%s %.8s)", m.Title, m.Owner, m.Space.String()),
	}
}

// AlbumSource is the albums of a person. As a seen.Space it is the records that say which there are.
type AlbumSource interface {
	syncguard.ReadState
	Mounts() ([]Mount, error)
}

// Tree is the files of a person, for one request. It reads which albums there are once, when that first matters.
type Tree struct {
	Personal Mount

	circleState syncguard.ReadState
	loadAlbums  func() ([]Mount, error)
}

// New returns a tree; albums may be nil.
func New(own Mount, albums AlbumSource) *Tree {
	if albums == nil {
		return &Tree{Personal: own, loadAlbums: func() ([]Mount, error) { return nil, nil }}
	}
	return &Tree{Personal: own, circleState: albums, loadAlbums: sync.OnceValues(albums.Mounts)}
}

// AttachAlbums tells a visit of the top folder that albums stand in it.
func (t *Tree) AttachAlbums(v *syncguard.Guard) {
	if t.circleState != nil {
		v.IncludeAlbums(albumSetAdapter{t.circleState, t})
	}
}

type albumSetAdapter struct {
	syncguard.ReadState
	tree *Tree
}

// AlbumStates implements seen.Albums.
func (v albumSetAdapter) AlbumStates() (map[ident.ShardID]syncguard.ReadState, error) {
	albums, err := v.tree.loadAlbums()
	states := map[ident.ShardID]syncguard.ReadState{}
	for _, m := range albums {
		states[m.Space] = m.ReadState
	}
	return states, err
}

// Resolve returns the space in which a clean path lies, and the path inside it. What the person's own top folder has comes first.
func (t *Tree) Resolve(ctx context.Context, p string) (_ Mount, inside string, _ error) {
	folder, rest, _ := strings.Cut(p[1:], "/")
	if !couldBeAlbumName(folder) {
		return t.Personal, p, nil
	}
	albums, err := t.loadAlbums()
	i := slices.IndexFunc(albums, func(m Mount) bool { return slices.Contains(m.candidateNames(), folder) })
	if i < 0 {
		return t.Personal, p, err
	}
	if _, err := t.Personal.Files.Stat(ctx, "/"+folder); !errors.Is(err, space.ErrNotFound) {
		return t.Personal, p, err
	}
	m := albums[i]
	m.folderName = folder
	return m, "/" + rest, nil
}

func couldBeAlbumName(name string) bool { return strings.HasSuffix(name, ")") }

// assignAlbumNames returns the albums, each with a name that none of the person's own top folder has, whatever the case.
func (t *Tree) assignAlbumNames(own []space.Info) ([]Mount, error) {
	fold, taken := cases.Fold(), map[string]bool{}
	for _, info := range own {
		if couldBeAlbumName(info.Name) {
			taken[fold.String(info.Name)] = true
		}
	}
	albums, err := t.loadAlbums()
	var named []Mount
	for _, m := range albums {
		names := m.candidateNames()
		if i := slices.IndexFunc(names, func(name string) bool { return !taken[fold.String(name)] }); i >= 0 {
			m.folderName = names[i]
			named = append(named, m)
		}
	}
	return named, err
}

// NamedAlbums returns the albums as the list of the top folder names them.
func (t *Tree) NamedAlbums(ctx context.Context) ([]Mount, error) {
	if albums, err := t.loadAlbums(); len(albums) == 0 {
		return nil, err
	}
	own, err := t.Personal.Files.List(ctx, "/")
	if err != nil {
		return nil, err
	}
	return t.assignAlbumNames(own)
}

// Entry is a file or folder of the tree. Its Path is that inside its space.
type Entry struct {
	space.Info
	Mount Mount
	// FolderSize is the bytes in a folder, if Counted.
	FolderSize    int64
	HasFolderSize bool
}

// TreePath returns its path in the tree.
func (e Entry) TreePath() string {
	if e.Mount.folderName == "" {
		return e.Path
	}
	return strings.TrimSuffix("/"+e.Mount.folderName+e.Path, "/")
}

// NewEntry returns something of the space as the tree has it. The ETag of an album changes with the person's right, too:
// the apps then ask again what they may do.
func (m Mount) NewEntry(info space.Info) Entry {
	if m.IsAlbum() && info.Path == "/" {
		info.Name = cmp.Or(m.folderName, m.Title)
		info.Digest = info.Digest.Extend(fmt.Append(nil, m.Files.ReadOnly(), m.Files.CanModify(""), m.Owner))
	}
	return Entry{Info: info, Mount: m}
}

// Permissions returns letters: Shared with the person, Get, Delete, reName, moVe, Write, and in a folder Create files and
// maKe folders.
func (e Entry) Permissions(login string) string {
	letters := "G"
	if e.Mount.Owner != login {
		letters = "SG"
	}
	canModify := e.Mount.Files.CanModify(e.Author)
	switch isRoot := e.Path == "/"; {
	case isRoot && e.Mount.IsAlbum(): // then an app asks, and hears no. Else it would move all files out, one by one
		letters += "NV"
	case !isRoot && canModify:
		letters += "DNV"
	}
	switch {
	case e.IsDir && !e.Mount.Files.ReadOnly():
		letters += "CK"
	case !e.IsDir && canModify:
		letters += "W"
	}
	return letters
}

// Package mounts combines a user's own files and their albums into the single tree that the
// Nextcloud apps see. The user's files and each album are separate spaces (replicated file trees),
// and each album appears as a folder in the root folder. An unavailable album blocks access to
// nothing but itself. ../DESIGN.md has the rules.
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

	"redhen/appliance/feature/apps/nextcloud/syncguard"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// Mount is one of the spaces that make up the directory tree that a Nextcloud app sees: either the
// user's own space or an album.
type Mount struct {
	// SpaceID determines the file IDs and the names of the cookies. For a folder of another user it
	// is the ID of the share, because one space can hold several shared folders.
	SpaceID ident.ShardID
	Files   *space.FS
	// ReadState reports how up to date this box is with the space.
	ReadState syncguard.ReadState
	// OwnerLogin is the login name of the owner, and OwnerName is the owner's display name.
	OwnerLogin, OwnerName string
	// AlbumTitle is the title of an album as a folder name. It is unique among the user's albums, and
	// empty for the user's own space.
	AlbumTitle string
	// IsSharedFolder distinguishes a shared folder or file from a photo album.
	IsSharedFolder bool
	// FavoriteStore holds the user's favourites in an album.
	FavoriteStore HeartStore
	// StoresFavoriteFolders is true if FavoriteStore accepts folders too.
	StoresFavoriteFolders bool

	folderName string // name in the root folder; empty for the user's own space
}

// FolderName returns the name of an album in the root folder. It is empty for the user's own space.
func (m Mount) FolderName() string { return m.folderName }

// IsAlbum reports whether the mount is an album rather than the user's own space.
func (m Mount) IsAlbum() bool { return m.AlbumTitle != "" }

// candidateFolderNames returns the folder names that an album may have in the user's root folder, in
// order of preference. Every name includes the owner's login. An album therefore cannot take the
// name of a folder such as "Photos", into which a phone uploads everything, or of a folder that the
// user has just deleted.
func (m Mount) candidateFolderNames() []string {
	return []string{
		fmt.Sprintf("%s (%s)", m.AlbumTitle, m.OwnerLogin),
		fmt.Sprintf("%s (%s %.4s)", m.AlbumTitle, m.OwnerLogin, m.SpaceID.String()),
		fmt.Sprintf("%s (%s %.8s)", m.AlbumTitle, m.OwnerLogin, m.SpaceID.String()),
	}
}

// AlbumSource lists the albums of a user. The embedded syncguard.ReadState reports how up to date
// this box is with the circle's replicated state, which records which albums exist.
type AlbumSource interface {
	syncguard.ReadState
	// Mounts returns the albums. It may leave out those in which the search would find nothing.
	Mounts(context.Context, SearchBounds) ([]Mount, error)
}

// SearchBounds says what all results of a search have in common. The zero value says nothing.
type SearchBounds struct {
	ModifiedFrom   int64 // in Unix milliseconds
	OnlyFavourites bool
}

// Tree is the combined file tree of a user, for one request. It loads the list of albums once, when
// the list is first needed.
type Tree struct {
	PersonalMount Mount

	albums     AlbumSource // may be nil
	loadAlbums func() ([]Mount, error)
}

// New returns the tree of a user's own space and albums. The albums may be nil.
func New(own Mount, albums AlbumSource) *Tree {
	if albums == nil {
		return &Tree{PersonalMount: own, loadAlbums: func() ([]Mount, error) { return nil, nil }}
	}
	loadAll := func() ([]Mount, error) { return albums.Mounts(context.Background(), SearchBounds{}) }
	return &Tree{PersonalMount: own, albums: albums, loadAlbums: sync.OnceValues(loadAll)}
}

// AttachAlbums tells v, which protects a sync client from stale listings, that the requested root
// folder listing includes the albums, so that v checks them too.
func (t *Tree) AttachAlbums(v *syncguard.Guard) {
	if t.albums != nil {
		v.IncludeAlbums(albumSetAdapter{t.albums, t})
	}
}

// albumSetAdapter adapts a Tree to syncguard.AlbumSet.
type albumSetAdapter struct {
	syncguard.ReadState
	tree *Tree
}

// AlbumStates implements syncguard.AlbumSet.
func (a albumSetAdapter) AlbumStates() (map[ident.ShardID]syncguard.ReadState, error) {
	albums, err := a.tree.loadAlbums()
	states := map[ident.ShardID]syncguard.ReadState{}
	for _, m := range albums {
		states[m.SpaceID] = m.ReadState
	}
	return states, err
}

// Resolve returns the mount that contains a cleaned path, and the path within that mount. An entry
// in the user's own root folder takes precedence over an album with the same name.
func (t *Tree) Resolve(ctx context.Context, p string) (_ Mount, inside string, _ error) {
	folder, rest, _ := strings.Cut(p[1:], "/")
	if !couldBeAlbumName(folder) {
		return t.PersonalMount, p, nil
	}
	albums, err := t.loadAlbums()
	i := slices.IndexFunc(albums, func(m Mount) bool { return slices.Contains(m.candidateFolderNames(), folder) })
	if i < 0 {
		return t.PersonalMount, p, err
	}
	if _, err := t.PersonalMount.Files.Stat(ctx, "/"+folder); !errors.Is(err, space.ErrNotFound) {
		return t.PersonalMount, p, err
	}
	m := albums[i]
	m.folderName = folder
	return m, "/" + rest, nil
}

func couldBeAlbumName(name string) bool { return strings.HasSuffix(name, ")") }

// assignAlbumNames returns the albums, each with a folder name that differs, ignoring case,
// from all names in own, the entries of the user's own root folder.
func assignAlbumNames(albums []Mount, own []space.Info) (named []Mount) {
	fold, taken := cases.Fold(), map[string]bool{}
	for _, info := range own {
		if couldBeAlbumName(info.Name) {
			taken[fold.String(info.Name)] = true
		}
	}
	for _, m := range albums {
		names := m.candidateFolderNames()
		if i := slices.IndexFunc(names, func(name string) bool { return !taken[fold.String(name)] }); i >= 0 {
			m.folderName = names[i]
			named = append(named, m)
		}
	}
	return named
}

// NamedAlbums returns the albums with the folder names that they have in a listing of the root
// folder.
func (t *Tree) NamedAlbums(ctx context.Context) ([]Mount, error) {
	return t.AlbumsToSearch(ctx, SearchBounds{})
}

// AlbumsToSearch is like [Tree.NamedAlbums], but may leave out albums that have no entry within bounds.
func (t *Tree) AlbumsToSearch(ctx context.Context, bounds SearchBounds) ([]Mount, error) {
	load := t.loadAlbums
	if t.albums != nil && bounds != (SearchBounds{}) {
		load = func() ([]Mount, error) { return t.albums.Mounts(ctx, bounds) }
	}
	albums, err := load()
	if err != nil || len(albums) == 0 {
		return nil, err
	}
	own, err := t.PersonalMount.Files.List(ctx, "/")
	if err != nil {
		return nil, err
	}
	return assignAlbumNames(albums, own), nil
}

// Entry is a file or folder in the tree. Its Path is relative to its mount.
type Entry struct {
	space.Info
	Mount Mount
	// FolderSize is the total number of bytes in a folder. It is valid only if HasFolderSize is
	// set.
	FolderSize    int64
	HasFolderSize bool
	// IsCalendarData reports that the entry belongs to a calendar or address book. File sync apps
	// must not change such a folder.
	IsCalendarData bool
}

// TreePath returns the path of the entry as the app sees it. For an entry in an album, that path
// starts with the album's folder.
func (e Entry) TreePath() string {
	if e.Mount.folderName == "" {
		return e.Path
	}
	return strings.TrimSuffix("/"+e.Mount.folderName+e.Path, "/")
}

// NewEntry returns the tree entry for a file or folder of the mount. The ETag of every folder in an
// album also changes with the user's access rights, because the apps fetch the permissions of a file
// again only if its folder has changed.
func (m Mount) NewEntry(info space.Info) Entry {
	if m.IsAlbum() && info.Path == "/" {
		info.Name = cmp.Or(m.folderName, m.AlbumTitle)
	}
	if m.IsAlbum() && info.IsDir {
		info.DirDigest = info.DirDigest.Extend(fmt.Append(nil, m.Files.ReadOnly(), m.Files.CanModify(""), m.OwnerLogin))
	}
	return Entry{Info: info, Mount: m}
}

// Permissions returns the oc:permissions letters of the entry: S (shared with the user), G (get), D
// (delete), N (rename), V (move), W (write), and for a folder C (create files) and K (create
// folders).
func (e Entry) Permissions(login string) string {
	letters := "G"
	if e.Mount.OwnerLogin != login {
		letters = "SG"
	}
	canModify := e.Mount.Files.CanModify(e.Author)
	switch isRoot := e.Path == "/"; {
	case isRoot && e.Mount.IsAlbum(): // claim that the album can be moved, so the app sends one MOVE (refused) instead of moving out every file
		letters += "NV"
	case e.IsCalendarData && e.IsDir: // the Nextcloud app undoes a refused move, but uploads a copy if it may not try
		letters += "NV"
	case !isRoot && canModify && !e.Mount.Files.IsSingleFile():
		letters += "DNV"
	}
	switch {
	case e.IsDir && !e.Mount.Files.ReadOnly() && !e.Mount.Files.IsSingleFile():
		letters += "CK"
	case !e.IsDir && canModify:
		letters += "W"
	}
	return letters
}

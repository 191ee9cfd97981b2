package mounts

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/files/space"
	"redhen/raftnode"
)

const (
	// folderSizeTimeout limits the time spent on computing folder sizes for one listing. That can
	// be slow, because a box that has no replica of the space asks another house for the size of
	// each folder.
	folderSizeTimeout = 3 * time.Second
	// albumListTimeout limits the total delay that albums add to a listing of the root folder.
	albumListTimeout = 1500 * time.Millisecond
	// maxConcurrentAlbumQueries is the number of albums that are queried at a time.
	maxConcurrentAlbumQueries = 32
)

// ListOptions selects what a listing includes in addition to the file or folder itself.
type ListOptions struct {
	WithChildren bool // the entries in the folder
	WithSizes    bool // the total size of each folder
}

// List returns the file or folder at the path p, followed by its children if opts asks for them. It
// reads the folder's ETag before the children. In the opposite order, a concurrent write could pair
// a new ETag with an old list of children, and the app would consider itself up to date and never
// list the folder again.
func (m Mount) List(ctx context.Context, p string, opts ListOptions) ([]Entry, error) {
	info, err := m.Files.Stat(ctx, p)
	if errors.Is(err, space.ErrNotDirectory) {
		err = space.ErrNotFound
	}
	var children []space.Info
	if err == nil && opts.WithChildren && info.IsDir {
		children, err = m.Files.List(ctx, p)
	}
	if err != nil {
		return nil, err
	}
	list := append(make([]Entry, 0, 1+len(children)), m.NewEntry(info))
	for _, info := range children {
		list = append(list, m.NewEntry(info))
	}
	if opts.WithSizes {
		FillFolderSizes(ctx, list)
	}
	return list, nil
}

// FillFolderSizes fills in the total sizes of as many folders as it can within folderSizeTimeout.
// Serving the listing matters more than the sizes.
func FillFolderSizes(ctx context.Context, list []Entry) {
	ctx, cancel := context.WithTimeout(ctx, folderSizeTimeout)
	defer cancel()
	for i, e := range list {
		if e.IsDir {
			size, err := e.Mount.Files.Size(ctx, e.Path)
			list[i].FolderSize, list[i].HasFolderSize = size, err == nil
		}
	}
}

// ListRoot is like Mount.List for the root folder, and includes the albums. The ETags of the albums
// contribute to the ETag of the root. The size of the root covers only the user's own files.
func (t *Tree) ListRoot(ctx context.Context, opts ListOptions, now time.Time) ([]Entry, error) {
	list, err := t.PersonalMount.List(ctx, "/", opts)
	if err != nil {
		return nil, err
	}
	var own []space.Info
	for _, e := range list[1:] {
		own = append(own, e.Info)
	}
	albums, err := t.loadAlbums()
	if err != nil {
		return nil, err
	}
	albums = assignAlbumNames(albums, own)
	folders := make([]Entry, len(albums))
	ForEachAlbum(ctx, albumListTimeout, albums, func(ctx context.Context, i int) {
		folders[i] = albums[i].albumFolderEntry(ctx, opts.WithChildren && opts.WithSizes, now)
	})
	for _, e := range folders { // change the root's ETag whenever an album's content or folder name changes
		list[0].DirDigest = list[0].DirDigest.Extend(fmt.Append(nil, e.Mount.SpaceID, e.Mount.AlbumTitle, e.DirDigest))
	}
	if opts.WithChildren {
		list = append(list, folders...)
	}
	return list, nil
}

// albumFolderEntry returns the entry for the folder of an album. An album that does not respond is
// still listed, with an ETag that changes every minute. The app then requests the album's listing,
// learns that it is temporarily unavailable, and leaves the folder unchanged.
func (m Mount) albumFolderEntry(ctx context.Context, sizes bool, now time.Time) Entry {
	list, err := m.List(ctx, "/", ListOptions{WithSizes: sizes})
	if err == nil {
		return list[0]
	}
	placeholder := space.Info{Path: "/", IsDir: true, ModTime: m.Files.RootFolderTime(), CreatedAt: m.Files.RootFolderTime()}
	placeholder.DirDigest = placeholder.DirDigest.Extend(fmt.Append(nil, now.Unix()/60))
	return m.NewEntry(placeholder)
}

// ForEachAlbum calls fn concurrently for each album. Reads with the context passed to fn wait no
// longer than timeout, and do not wait at all for unresponsive houses.
func ForEachAlbum(ctx context.Context, timeout time.Duration, albums []Mount, fn func(ctx context.Context, i int)) {
	ctx, cancel := context.WithTimeout(raftnode.WithFailFast(ctx), timeout)
	defer cancel()
	var group errgroup.Group
	group.SetLimit(maxConcurrentAlbumQueries)
	for i := range albums {
		group.Go(func() error {
			fn(ctx, i)
			return nil
		})
	}
	_ = group.Wait() // never fails
}

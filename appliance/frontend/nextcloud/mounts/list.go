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
	// folderSizeTimeout bounds the adding up of folders for one list: a box without a copy asks another house for each.
	folderSizeTimeout = 3 * time.Second
	// albumListTimeout bounds what all albums add to a list of the top folder.
	albumListTimeout = 1500 * time.Millisecond
	// maxConcurrentAlbums is how many albums are asked at a time.
	maxConcurrentAlbums = 32
)

// ListOptions says what is wanted beside a file or folder itself.
type ListOptions struct {
	WithChildren bool // what is in the folder
	WithSizes    bool // the bytes below folders
}

// List returns what has a path in a space, and then what is in it. The folder is read first: with an ETag newer
// than its list, an app would never ask again.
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

// FillFolderSizes adds up folders, as many as can be in time: the list matters more.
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

// ListRoot is List for the top folder with the albums in it, whose ETags count in its own. Its size is that of the person's own files.
func (t *Tree) ListRoot(ctx context.Context, opts ListOptions, now time.Time) ([]Entry, error) {
	list, err := t.Personal.List(ctx, "/", opts)
	if err != nil {
		return nil, err
	}
	var own []space.Info
	for _, e := range list[1:] {
		own = append(own, e.Info)
	}
	albums, err := t.assignAlbumNames(own)
	if err != nil {
		return nil, err
	}
	folders := make([]Entry, len(albums))
	ForEachAlbum(ctx, albumListTimeout, albums, func(ctx context.Context, i int) {
		folders[i] = albums[i].albumFolderEntry(ctx, opts.WithChildren && opts.WithSizes, now)
	})
	for _, e := range folders { // not their names: those follow from this, and from what the digest covers already
		list[0].Digest = list[0].Digest.Extend(fmt.Append(nil, e.Mount.Space, e.Mount.Title, e.Digest))
	}
	if opts.WithChildren {
		list = append(list, folders...)
	}
	return list, nil
}

// albumFolderEntry describes an album's folder. One that does not answer is there all the same, with an ETag that is another each
// minute: the app asks for its list, hears that there is none just now, and leaves the folder as it is.
func (m Mount) albumFolderEntry(ctx context.Context, sizes bool, now time.Time) Entry {
	list, err := m.List(ctx, "/", ListOptions{WithSizes: sizes})
	if err == nil {
		return list[0]
	}
	placeholder := space.Info{Path: "/", IsDir: true, ModTime: m.Files.RootTime(), Created: m.Files.RootTime()}
	placeholder.Digest = placeholder.Digest.Extend(fmt.Append(nil, now.Unix()/60))
	return m.NewEntry(placeholder)
}

// ForEachAlbum calls fn for albums side by side. Its reads wait no longer than patience, and not at all for houses that are silent.
func ForEachAlbum(ctx context.Context, timeout time.Duration, albums []Mount, fn func(ctx context.Context, i int)) {
	ctx, cancel := context.WithTimeout(raftnode.WithFailFast(ctx), timeout)
	defer cancel()
	var group errgroup.Group
	group.SetLimit(maxConcurrentAlbums)
	for i := range albums {
		group.Go(func() error {
			fn(ctx, i)
			return nil
		})
	}
	_ = group.Wait() // none fails
}

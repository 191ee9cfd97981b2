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
	// countPatience bounds the adding up of folders for one list: a box without a copy asks another house for each.
	countPatience = 3 * time.Second
	// albumPatience bounds what all albums add to a list of the top folder.
	albumPatience = 1500 * time.Millisecond
	// atOnce is how many albums are asked at a time.
	atOnce = 32
)

// Wish says what is wanted beside a file or folder itself.
type Wish struct {
	Inside bool // what is in the folder
	Sizes  bool // the bytes below folders
}

// List returns what has a path in a space, and then what is in it. The folder is read first: with an ETag newer
// than its list, an app would never ask again.
func (m Mount) List(ctx context.Context, p string, w Wish) ([]Entry, error) {
	info, err := m.Files.Stat(ctx, p)
	if errors.Is(err, space.ErrNotDirectory) {
		err = space.ErrNotFound
	}
	var members []space.Info
	if err == nil && w.Inside && info.Dir {
		members, err = m.Files.List(ctx, p)
	}
	if err != nil {
		return nil, err
	}
	list := append(make([]Entry, 0, 1+len(members)), m.Entry(info))
	for _, info := range members {
		list = append(list, m.Entry(info))
	}
	if w.Sizes {
		Count(ctx, list)
	}
	return list, nil
}

// Count adds up folders, as many as can be in time: the list matters more.
func Count(ctx context.Context, list []Entry) {
	ctx, end := context.WithTimeout(ctx, countPatience)
	defer end()
	for i, e := range list {
		if e.Dir {
			size, err := e.In.Files.Size(ctx, e.Path)
			list[i].Below, list[i].Counted = size, err == nil
		}
	}
}

// Top is List for the top folder with the albums in it, whose ETags count in its own. Its size is that of the person's own files.
func (t *Tree) Top(ctx context.Context, w Wish, now time.Time) ([]Entry, error) {
	list, err := t.Own.List(ctx, "/", w)
	if err != nil {
		return nil, err
	}
	var own []space.Info
	for _, e := range list[1:] {
		own = append(own, e.Info)
	}
	albums, err := t.beside(own)
	if err != nil {
		return nil, err
	}
	folders := make([]Entry, len(albums))
	Each(ctx, albumPatience, albums, func(ctx context.Context, i int) { folders[i] = albums[i].glance(ctx, w.Inside && w.Sizes, now) })
	for _, e := range folders { // not their names: those follow from this, and from what the digest covers already
		list[0].Digest = list[0].Digest.And(fmt.Append(nil, e.In.Space, e.In.Title, e.Digest))
	}
	if w.Inside {
		list = append(list, folders...)
	}
	return list, nil
}

// glance describes an album's folder. One that does not answer is there all the same, with an ETag that is another each
// minute: the app asks for its list, hears that there is none just now, and leaves the folder as it is.
func (m Mount) glance(ctx context.Context, sizes bool, now time.Time) Entry {
	list, err := m.List(ctx, "/", Wish{Sizes: sizes})
	if err == nil {
		return list[0]
	}
	away := space.Info{Path: "/", Dir: true, ModTime: m.Files.Began(), Created: m.Files.Began()}
	away.Digest = away.Digest.And(fmt.Append(nil, now.Unix()/60))
	return m.Entry(away)
}

// Each calls fn for albums side by side. Its reads wait no longer than patience, and not at all for houses that are silent.
func Each(ctx context.Context, patience time.Duration, albums []Mount, fn func(ctx context.Context, i int)) {
	ctx, end := context.WithTimeout(raftnode.InHaste(ctx), patience)
	defer end()
	var group errgroup.Group
	group.SetLimit(atOnce)
	for i := range albums {
		group.Go(func() error {
			fn(ctx, i)
			return nil
		})
	}
	_ = group.Wait() // none fails
}

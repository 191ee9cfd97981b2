package space

import (
	"context"

	"redhen/raftnode/storage/manifest"
)

// Holder is a Store that knows which bytes lie at this box.
type Holder interface {
	// Holds reports whether all bytes of a content of the space are here, and stay as long as it has them.
	Holds(ctx context.Context, c manifest.Content) bool
}

// Take has a file of another space Arrive here, with its time and the properties that are named.
// Equal bytes are stored once at a box; those that this box lacks are fetched first, so the
// answer is as good as that of an upload.
func (f *FS) Take(ctx context.Context, from *FS, src, dst string, props ...string) (Answer, error) {
	if f.cfg.ReadOnly {
		return Answer{}, ErrReadOnly
	}
	src, err := Clean(src)
	if err != nil {
		return Answer{}, err
	}
	e, err := from.stat(ctx, src)
	if err != nil {
		return Answer{}, err
	}
	if e.IsDir {
		return Answer{}, ErrIsDirectory
	}
	c, err := f.fetch(ctx, from, e.Content)
	if err != nil {
		return Answer{}, err
	}
	kept := map[string][]byte{}
	for _, name := range props {
		if value, ok := e.Props[name]; ok {
			kept[name] = value
		}
	}
	return f.arrive(ctx, dst, c, ownTime(e), kept)
}

// fetchers is how many contents one view fetches at once: each holds a few chunks in memory.
const fetchers = 8

// fetch sees to it that a write of this space can name a content of another.
func (f *FS) fetch(ctx context.Context, from *FS, c manifest.Content) (manifest.Content, error) {
	if h, ok := from.cfg.Store.(Holder); ok && h.Holds(ctx, c) {
		return c, nil
	}
	select {
	case f.fetching <- struct{}{}:
		defer func() { <-f.fetching }()
	case <-ctx.Done():
		return manifest.Content{}, ctx.Err()
	}
	file := from.Kept(ctx, c)
	defer file.Close()
	body := &watchedReader{r: file}
	kept, err := f.upload(ctx, body, c.Size)
	if body.err != nil {
		return kept, body.err // no upload was cut: the bytes are out of reach
	}
	return kept, err
}

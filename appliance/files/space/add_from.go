package space

import (
	"context"

	"redhen/raftnode/storage/manifest"
)

// LocalContentChecker is a Store that knows which bytes lie at this box.
type LocalContentChecker interface {
	// HasContentLocally reports whether all bytes of a content of the space are here, and stay as long as it has them.
	HasContentLocally(ctx context.Context, c manifest.Content) bool
}

// AddFromSpace has a file of another space Arrive here, with its time and the properties that are named.
// Equal bytes are stored once at a box; those that this box lacks are fetched first, so the
// answer is as good as that of an upload.
func (f *FS) AddFromSpace(ctx context.Context, from *FS, src, dst string, props ...string) (WriteResult, error) {
	if f.cfg.ReadOnly {
		return WriteResult{}, ErrReadOnly
	}
	src, err := Clean(src)
	if err != nil {
		return WriteResult{}, err
	}
	e, err := from.stat(ctx, src)
	if err != nil {
		return WriteResult{}, err
	}
	if e.IsDir {
		return WriteResult{}, ErrIsDirectory
	}
	c, err := f.importContent(ctx, from, e.Content)
	if err != nil {
		return WriteResult{}, err
	}
	keptProps := map[string][]byte{}
	for _, name := range props {
		if value, ok := e.Props[name]; ok {
			keptProps[name] = value
		}
	}
	return f.addUnique(ctx, dst, c, clientModTime(e), keptProps)
}

// maxConcurrentFetches is how many contents one view fetches at once: each holds a few chunks in memory.
const maxConcurrentFetches = 8

// importContent sees to it that a write of this space can name a content of another.
func (f *FS) importContent(ctx context.Context, from *FS, c manifest.Content) (manifest.Content, error) {
	if h, ok := from.cfg.Store.(LocalContentChecker); ok && h.HasContentLocally(ctx, c) {
		return c, nil
	}
	select {
	case f.fetchSlots <- struct{}{}:
		defer func() { <-f.fetchSlots }()
	case <-ctx.Done():
		return manifest.Content{}, ctx.Err()
	}
	file := from.OpenStaged(ctx, c)
	defer file.Close()
	body := &errorRecordingReader{r: file}
	staged, err := f.upload(ctx, body, c.Size)
	if body.err != nil {
		return staged, body.err // no upload was cut: the bytes are out of reach
	}
	return staged, err
}

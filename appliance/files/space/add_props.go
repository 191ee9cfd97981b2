package space

import (
	"context"
	"time"

	"redhen/raftnode/storage/manifest"
)

// AddUniqueWithProps is like [FS.AddUnique] but creates the file with the given properties in the
// same write.
func (f *FS) AddUniqueWithProps(ctx context.Context, p string, c manifest.Content, modTime time.Time, props map[string][]byte) (WriteResult, error) {
	return f.addUnique(ctx, p, c, modTime, props)
}

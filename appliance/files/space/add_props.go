package space

import (
	"context"
	"time"

	"redhen/raftnode/storage/manifest"
)

// AddUniqueWithProps is Arrive for a file that has properties from its first moment on.
func (f *FS) AddUniqueWithProps(ctx context.Context, p string, c manifest.Content, modTime time.Time, props map[string][]byte) (WriteResult, error) {
	return f.addUnique(ctx, p, c, modTime, props)
}

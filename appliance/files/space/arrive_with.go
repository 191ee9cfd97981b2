package space

import (
	"context"
	"time"

	"redhen/raftnode/storage/manifest"
)

// ArriveWith is Arrive for a file that has properties from its first moment on.
func (f *FS) ArriveWith(ctx context.Context, p string, c manifest.Content, modTime time.Time, props map[string][]byte) (Answer, error) {
	return f.arrive(ctx, p, c, modTime, props)
}

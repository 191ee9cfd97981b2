package space

import (
	"context"

	"redhen/raftnode/storage/manifest"
)

// Fingerprint returns what files with the same bytes as that of a path have in common. No byte is read.
func (f *FS) Fingerprint(ctx context.Context, p string) (manifest.Fingerprint, error) {
	p, err := Clean(p)
	if err != nil {
		return manifest.Fingerprint{}, err
	}
	e, err := f.stat(ctx, p)
	if err == nil && e.IsDir {
		err = ErrIsDirectory
	}
	return e.Content.Fingerprint(), err
}

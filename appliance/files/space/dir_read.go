package space

import (
	"context"

	"redhen/raftnode/fsm/catalog"
)

// DirRead tells whether a result that takes several reads of a directory may be cached by its digest.
//
// A read can see a pending write that appeared after the digest was looked up. If that write is then
// rejected, the directory has its earlier digest again, and a cache would keep showing the write.
type DirRead struct {
	fs      *FS
	dir     Info
	changed <-chan struct{}
}

// BeginRead must be called before anything in or below the directory dir is read.
func (f *FS) BeginRead(dir Info) DirRead { return DirRead{f, dir, f.Changed()} }

// ConfirmedDigest returns the digest of the directory if all reads so far have seen the state that has
// it. Otherwise, or after an error, it returns zero.
func (r DirRead) ConfirmedDigest(ctx context.Context) catalog.Digest {
	if r.dir.DirDigest == (catalog.Digest{}) {
		return catalog.Digest{}
	}
	now, err := r.fs.Stat(ctx, r.dir.Path)
	if err != nil || now.DirDigest != r.dir.DirDigest {
		return catalog.Digest{}
	}
	select {
	case <-r.changed: // a write may have appeared and been rejected in between
		return catalog.Digest{}
	default:
		return now.DirDigest
	}
}

package space

import (
	"context"
	"iter"
	"strings"

	"redhen/raftnode/fsm/catalog"
)

// Find goes through what a query asks for below a directory, the newest first. Each
// thousand costs a reading of all names there. It ends with the first error.
func (f *FS) Find(ctx context.Context, dir string, q catalog.Query) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		dir, err := Clean(dir)
		for more := true; more && err == nil; {
			var found []catalog.Found
			found, more, err = f.cfg.Store.Find(ctx, dir[1:], q, page)
			for _, x := range found {
				if q = q.Behind(x.Entry); !yield(infoOfFound(x), nil) {
					return
				}
			}
		}
		if err != nil {
			yield(Info{}, fromStore(err))
		}
	}
}

// Locate returns the file or directory whose node begins with seven bytes or more; ErrNotFound when none does.
func (f *FS) Locate(ctx context.Context, prefix []byte) (Info, error) {
	found, err := f.cfg.Store.Locate(ctx, prefix)
	if err != nil {
		return Info{}, fromStore(err)
	}
	return infoOfFound(found), nil
}

// Size returns the bytes of a file, or of all files below a directory.
func (f *FS) Size(ctx context.Context, p string) (int64, error) {
	p, err := Clean(p)
	if err != nil {
		return 0, err
	}
	size, err := f.cfg.Store.Size(ctx, p[1:])
	return size, fromStore(err)
}

func infoOfFound(x catalog.Found) Info { return infoOf("/"+strings.TrimPrefix(x.Path, "/"), x.Entry) }

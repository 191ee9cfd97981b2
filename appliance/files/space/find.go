package space

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"

	"redhen/raftnode/fsm/catalog"
)

// Find iterates over the entries below a directory that match a query, newest first. Every thousand
// results cost one scan of all names below the directory, unless a [catalog.FindCache] has them. The
// iteration stops at the first error.
func (f *FS) Find(ctx context.Context, dir string, q catalog.FileQuery) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		dir, err := Clean(dir)
		for more := true; more && err == nil; {
			var found []catalog.SearchResult
			found, more, err = f.cfg.Store.Find(ctx, dir[1:], q, listPageSize)
			for _, x := range found {
				if q = q.NextPage(x.Entry); !yield(infoFromSearchResult(x), nil) {
					return
				}
			}
		}
		if err != nil {
			yield(Info{}, MapStoreError(err))
		}
	}
}

// WalkFiles calls visit for each file below the clean path dir. It holds one page of entries for each
// level of folders, however large they are. It may miss or repeat files that are moved meanwhile, so
// it must not be used to synchronize files.
func (f *FS) WalkFiles(ctx context.Context, dir string, visit func(Info)) error {
	for from := ""; ctx.Err() == nil; {
		entries, err := f.cfg.Store.List(ctx, dir[1:], from, listPageSize)
		if err != nil {
			return MapStoreError(err)
		}
		for _, e := range entries {
			if !e.IsDir {
				visit(infoFromEntry(Join(dir, e.Name), e))
				continue
			}
			err := f.WalkFiles(ctx, Join(dir, e.Name), visit)
			if err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrNotDirectory) {
				return err
			}
		}
		if len(entries) < listPageSize {
			return nil
		}
		from = entries[len(entries)-1].Name
	}
	return ctx.Err()
}

// Locate returns the file or directory whose node ID begins with prefix, which must have at least
// seven bytes. It returns [ErrNotFound] if there is none.
func (f *FS) Locate(ctx context.Context, prefix []byte) (Info, error) {
	found, err := f.cfg.Store.Locate(ctx, prefix)
	if err != nil {
		return Info{}, MapStoreError(err)
	}
	return infoFromSearchResult(found), nil
}

// Size returns the size in bytes of a file, or of all files below a directory.
func (f *FS) Size(ctx context.Context, p string) (int64, error) {
	p, err := Clean(p)
	if err != nil {
		return 0, err
	}
	size, err := f.cfg.Store.Size(ctx, p[1:])
	return size, MapStoreError(err)
}

// StatAnyCase describes the entry of the clean path dir that has the given name or an equivalent
// one. It returns [ErrNotFound] if there is none.
func (f *FS) StatAnyCase(ctx context.Context, dir, name string) (Info, error) {
	e, err := f.cfg.Store.LookupName(ctx, dir[1:], name)
	if err != nil {
		return Info{}, MapStoreError(err)
	}
	if e == nil {
		return Info{}, ErrNotFound
	}
	return infoFromEntry(Join(dir, e.Name), *e), nil
}

func infoFromSearchResult(x catalog.SearchResult) Info {
	return infoFromEntry("/"+strings.TrimPrefix(x.Path, "/"), x.Entry)
}

// MayBeModifiedSince reports whether a tree with the given outline may have an entry whose
// [Info.ModTime] is at or after a time in Unix milliseconds.
func MayBeModifiedSince(o catalog.Outline, unixMilli int64) bool {
	return o.NewestModTime >= unixMilli || slices.Contains(o.PropNames, modTimeProp)
}

package space

import (
	"context"
	"iter"

	"redhen/raftnode/fsm/catalog"
)

// changeLog is implemented by a Store that shows a whole space as it is; see
// [catalog.ChangeLog.ChangedNames]. It is no part of [Store] on purpose. What a filter shows can depend
// on more than a directory's entries, so a filtered view is always listed again.
type changeLog interface {
	ChangedNames(dir catalog.NodeID, from, to catalog.Digest) (map[string]bool, bool)
}

// Cursor identifies the state of a directory from which a view was derived. The zero Cursor makes
// [FS.ReadChanges] return false.
type Cursor struct{ digest catalog.Digest }

// CursorAt returns the cursor for a view of dir. The caller must have read dir before its entries.
func (f *FS) CursorAt(dir Info) Cursor {
	if _, ok := f.cfg.Store.(changeLog); !ok {
		return Cursor{}
	}
	return Cursor{dir.DirDigest}
}

// HasUndoneChanges reports whether a pending write has changed the directory dir from its current state,
// and was rejected since. A view with the same cursor may then show that write, and must be updated with
// [FS.ReadChanges] like one of an earlier state.
func (f *FS) HasUndoneChanges(dir Info) bool {
	log, ok := f.cfg.Store.(changeLog)
	if !ok {
		return false
	}
	names, _ := log.ChangedNames(dir.NodeID, dir.DirDigest, dir.DirDigest)
	return len(names) > 0
}

// DirChanges says how to update a listing: drop the entries that have one of Names, and add Entries.
type DirChanges struct {
	// Names includes each subdirectory in which anything has changed.
	Names map[string]bool
	// Entries has the form that [FS.List] returns, in no particular order.
	Entries []Info
}

// ReadChanges returns what has changed in the directory dir since a cursor. It returns false if that is
// unknown or cannot be read. The caller must then list the directory, which also reports any error.
func (f *FS) ReadChanges(ctx context.Context, dir Info, since Cursor) (changes DirChanges, ok bool) {
	log, ok := f.cfg.Store.(changeLog)
	if !ok {
		return DirChanges{}, false
	}
	changes.Names, ok = log.ChangedNames(dir.NodeID, since.digest, dir.DirDigest)
	if !ok {
		return DirChanges{}, false
	}
	for name := range changes.Names {
		e, err := f.cfg.Store.LookupName(ctx, dir.Path[1:], name)
		if err != nil {
			return DirChanges{}, false
		}
		if e != nil && e.Name == name {
			changes.Entries = append(changes.Entries, infoFromEntry(Join(dir.Path, name), *e))
		}
	}
	return changes, true
}

// Entries iterates over what [FS.List] returns for the clean path dir, but holds only one page of
// entries in memory. The iteration stops at the first error.
func (f *FS) Entries(ctx context.Context, dir string) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		for from, more := "", true; more; {
			page, isLast, err := f.readPage(ctx, dir, from)
			if err != nil {
				yield(Info{}, MapStoreError(err))
				return
			}
			for _, e := range page {
				if !yield(infoFromEntry(Join(dir, e.Name), e), nil) {
					return
				}
				from = e.Name
			}
			more = !isLast
		}
	}
}

// readPage returns the entries that follow the name from. The first page has all entries while a
// conversion may still change the order of names.
func (f *FS) readPage(ctx context.Context, dir, from string) (page []catalog.Entry, isLast bool, err error) {
	if err := ctx.Err(); err != nil {
		return nil, false, err
	}
	if from == "" {
		format, err := f.cfg.Store.FormatState(ctx)
		if err != nil {
			return nil, false, err
		}
		if !format.IsFullyUpgraded() {
			page, err = f.readAllEntries(ctx, dir)
			return page, true, err
		}
	}
	page, err = f.cfg.Store.List(ctx, dir[1:], from, listPageSize)
	return page, len(page) < listPageSize, err
}

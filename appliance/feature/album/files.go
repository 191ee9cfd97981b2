package album

import (
	"context"
	"errors"
	"slices"
	"strings"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// about is the folder at the top of an album that has its hearts and comments.
const about = ".about"

func isAbout(path string) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return strings.EqualFold(top, about)
}

// Files returns the store of an album without its hearts and comments.
func Files(whole space.Store) space.Store { return files{whole} }

// files is an album in which the folder about is not there. Who asks for a page of a list gets a
// full one, since a short one is taken for the last.
type files struct{ space.Store }

// Shard returns the album's ID, zero for a store that is none of a circle's.
func (f files) Shard() ident.ShardID {
	return space.New(space.Config{Store: f.Store}).Identity().Shard
}

// Holds implements space.Holder.
func (f files) Holds(ctx context.Context, c manifest.Content) bool {
	h, ok := f.Store.(space.Holder)
	return ok && h.Holds(ctx, c)
}

// Stat implements space.Store.
func (f files) Stat(ctx context.Context, path string) (catalog.Entry, error) {
	if isAbout(path) {
		return catalog.Entry{}, catalog.ErrNotFound
	}
	return f.Store.Stat(ctx, path)
}

// List implements space.Store.
func (f files) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	if isAbout(path) {
		return nil, catalog.ErrNotFound
	}
	list, err := f.Store.List(ctx, path, from, limit)
	at := slices.IndexFunc(list, func(e catalog.Entry) bool { return path == "" && isAbout(e.Name) })
	if err != nil || at < 0 {
		return list, err
	}
	if len(list) == limit {
		next, err := f.Store.List(ctx, path, list[limit-1].Name, 1)
		if err != nil {
			return nil, err
		}
		list = append(list, next...)
	}
	return slices.Delete(list, at, at+1), nil
}

// Named implements space.Store.
func (f files) Named(ctx context.Context, dir, name string) (*catalog.Entry, error) {
	switch {
	case isAbout(dir):
		return nil, catalog.ErrNotFound
	case dir == "" && isAbout(name):
		return nil, nil
	}
	return f.Store.Named(ctx, dir, name)
}

// Versions implements space.Store.
func (f files) Versions(ctx context.Context, path string) ([]catalog.Version, error) {
	if isAbout(path) {
		return nil, catalog.ErrNotFound
	}
	return f.Store.Versions(ctx, path)
}

// Removed implements space.Store.
func (f files) Removed(ctx context.Context, from string, limit int) ([]catalog.Removed, error) {
	return removed(ctx, f.Store, from, limit, func(r catalog.Removed) bool { return !isAbout(r.Path) })
}

// removed returns up to limit of the removed things that are wanted.
func removed(ctx context.Context, s space.History, from string, limit int, wanted func(catalog.Removed) bool) (list []catalog.Removed, _ error) {
	for {
		rows, err := s.Removed(ctx, from, page)
		for _, r := range rows {
			if from = r.Cursor; wanted(r) && len(list) < limit {
				list = append(list, r)
			}
		}
		if err != nil || len(rows) < page || len(list) == limit {
			return list, err
		}
	}
}

// page is how many rows are read at once.
const page = 1000

func foundAbout(x catalog.Found) bool { return isAbout(x.Path) }

// Search implements space.Store.
func (f files) Search(ctx context.Context, text string, limit int) ([]catalog.Found, bool, error) {
	found, more, err := f.Store.Search(ctx, text, max(limit, page))
	found = slices.DeleteFunc(found, foundAbout)
	return found[:min(len(found), limit)], more || len(found) > limit, err
}

// Find implements space.Store.
func (f files) Find(ctx context.Context, path string, q catalog.Query, limit int) (list []catalog.Found, more bool, err error) {
	if isAbout(path) {
		return nil, false, catalog.ErrNotFound
	}
	for more = true; more && err == nil && len(list) < limit; {
		var found []catalog.Found
		if found, more, err = f.Store.Find(ctx, path, q, max(limit, page)); len(found) == 0 {
			break
		}
		q = q.Behind(found[len(found)-1].Entry)
		list = append(list, slices.DeleteFunc(found, foundAbout)...)
	}
	return list[:min(len(list), limit)], more || len(list) > limit, err
}

// Locate implements space.Store.
func (f files) Locate(ctx context.Context, prefix []byte) (catalog.Found, error) {
	found, err := f.Store.Locate(ctx, prefix)
	if foundAbout(found) {
		return catalog.Found{}, catalog.ErrNotFound
	}
	return found, err
}

// Size implements space.Store.
func (f files) Size(ctx context.Context, path string) (int64, error) {
	if isAbout(path) {
		return 0, catalog.ErrNotFound
	}
	size, err := f.Store.Size(ctx, path)
	if err != nil || path != "" {
		return size, err
	}
	said, err := f.said(ctx)
	return max(size-said, 0), err
}

// said returns the bytes of the comments.
func (f files) said(ctx context.Context) (int64, error) {
	size, err := f.Store.Size(ctx, about)
	if errors.Is(err, catalog.ErrNotFound) {
		return 0, nil
	}
	return size, err
}

// Write refuses the name about at any depth: what is brought back from a folder that is gone comes to the top.
func (f files) Write(ctx context.Context, author ident.AccountID, op catalog.Op, insist int) (catalog.Outcome, int, error) {
	if isAbout(op.Name) || isAbout(op.ToName) {
		return catalog.Outcome{}, 0, catalog.ErrBadName
	}
	return f.Store.Write(ctx, author, op, insist)
}

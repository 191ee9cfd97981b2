package site

import (
	"context"
	"slices"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// page is how many names are read at once.
const page = 1000

// Files returns the space of a site without what publishing keeps there, unless the context is Working.
func Files(whole space.Store) space.Store { return files{whole} }

type files struct{ space.Store }

// List leaves out what publishing keeps.
func (f files) List(ctx context.Context, dir, from string, limit int) (shown []catalog.Entry, err error) {
	if dir != "" || working(ctx) {
		return f.Store.List(ctx, dir, from, limit)
	}
	for {
		want := limit - len(shown)
		list, err := f.Store.List(ctx, dir, from, want)
		for _, e := range list {
			if from = e.Name; !isWork("/" + e.Name) {
				shown = append(shown, e)
			}
		}
		if err != nil || len(list) < want || len(shown) >= limit {
			return shown, err
		}
	}
}

// Search leaves out what publishing keeps.
func (f files) Search(ctx context.Context, text string, limit int) ([]catalog.Found, bool, error) {
	found, more, err := f.Store.Search(ctx, text, limit)
	return slices.DeleteFunc(found, func(x catalog.Found) bool { return isWork(x.Path) && !working(ctx) }), more, err
}

// Removed leaves out what publishing has put away.
func (f files) Removed(ctx context.Context, from string, limit int) ([]catalog.Removed, error) {
	return f.removed(ctx, from, limit, func(r catalog.Removed) bool { return working(ctx) || !putAway(r) })
}

// putAway reports whether something was removed by publishing, and not by a person.
func putAway(r catalog.Removed) bool {
	_, replaced := r.Entry.Props[ReplacedProp]
	return replaced || isWork(r.Path)
}

func (f files) removed(ctx context.Context, from string, limit int, wanted func(catalog.Removed) bool) (rows []catalog.Removed, err error) {
	for {
		list, err := f.Store.Removed(ctx, from, page)
		for _, r := range list {
			if from = r.Cursor; len(rows) < limit && wanted(r) {
				rows = append(rows, r)
			}
		}
		if err != nil || len(list) < page || len(rows) >= limit {
			return rows, err
		}
	}
}

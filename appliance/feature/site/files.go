package site

import (
	"context"
	"slices"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// listPageSize is how many names are read at once.
const listPageSize = 1000

// HideWorkFiles returns the space of a site without what publishing keeps there, unless the context is Working.
func HideWorkFiles(store space.Store) space.Store { return workFilter{store} }

type workFilter struct{ space.Store }

// List leaves out what publishing keeps.
func (f workFilter) List(ctx context.Context, dir, from string, limit int) (visible []catalog.Entry, err error) {
	if dir != "" || hasWorkAccess(ctx) {
		return f.Store.List(ctx, dir, from, limit)
	}
	for {
		want := limit - len(visible)
		list, err := f.Store.List(ctx, dir, from, want)
		for _, e := range list {
			if from = e.Name; !isWorkPath("/" + e.Name) {
				visible = append(visible, e)
			}
		}
		if err != nil || len(list) < want || len(visible) >= limit {
			return visible, err
		}
	}
}

// Search leaves out what publishing keeps.
func (f workFilter) Search(ctx context.Context, text string, limit int) ([]catalog.SearchResult, bool, error) {
	found, more, err := f.Store.Search(ctx, text, limit)
	return slices.DeleteFunc(found, func(x catalog.SearchResult) bool { return isWorkPath(x.Path) && !hasWorkAccess(ctx) }), more, err
}

// ListTrash leaves out what publishing has put away.
func (f workFilter) ListTrash(ctx context.Context, from string, limit int) ([]catalog.TrashEntry, error) {
	return f.filterTrash(ctx, from, limit, func(r catalog.TrashEntry) bool { return hasWorkAccess(ctx) || !isRemovedByPublishing(r) })
}

// isRemovedByPublishing reports whether something was removed by publishing, and not by a person.
func isRemovedByPublishing(r catalog.TrashEntry) bool {
	_, replaced := r.Entry.Props[ReplacedProp]
	return replaced || isWorkPath(r.Path)
}

func (f workFilter) filterTrash(ctx context.Context, from string, limit int, wanted func(catalog.TrashEntry) bool) (rows []catalog.TrashEntry, err error) {
	for {
		list, err := f.Store.ListTrash(ctx, from, listPageSize)
		for _, r := range list {
			if from = r.Cursor; len(rows) < limit && wanted(r) {
				rows = append(rows, r)
			}
		}
		if err != nil || len(list) < listPageSize || len(rows) >= limit {
			return rows, err
		}
	}
}

package filesui

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"

	"redhen/appliance/files/space"
	"redhen/provision/sortedslice"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// sortedFolder holds all entries of a folder. Nothing in it may be modified.
type sortedFolder struct {
	entries   []*space.Info // pointers, so that an update copies little
	conflicts conflicts

	cursor              space.Cursor
	byName              []*space.Info // the entries in the order of compareNames; nil without a cursor
	mayHaveConflictCopy bool
}

func compareNames(a, b *space.Info) int { return strings.Compare(a.Name, b.Name) }

// compare orders two entries of a folder as [sortedIndexes] does, which is much faster for a long list.
func (o sortOrder) compare(a, b *space.Info) int {
	if order := cmp.Or(cmp.Compare(sortGroup(*a), sortGroup(*b)), cmp.Compare(o.valueOf(*b), o.valueOf(*a))); order != 0 {
		return order
	}
	return cmp.Or(bytes.Compare(collation.AppendSortKey(nil, a.Name), collation.AppendSortKey(nil, b.Name)), compareNames(a, b))
}

// update returns the current state of the folder at path, of which f is an earlier state or the zero value.
// fillSizes sets the sizes of subfolders.
func (f sortedFolder) update(ctx context.Context, fs *space.FS, path string, by sortOrder, fillSizes func([]space.Info)) (sortedFolder, error) {
	dir, err := fs.Stat(ctx, path)
	if err != nil {
		return sortedFolder{}, err
	}
	if changes, ok := fs.ReadChanges(ctx, dir, f.cursor); ok {
		f.cursor = fs.CursorAt(dir)
		return f.withChanges(changes, by, fillSizes), nil
	}
	list, err := fs.List(ctx, path)
	if err != nil {
		return sortedFolder{}, err
	}
	if by == sortBySize {
		fillSizes(list)
	}
	return newSortedFolder(pointersTo(list), sortedIndexes(list, by), fs.CursorAt(dir)), nil
}

func newSortedFolder(list []*space.Info, order []int, cursor space.Cursor) sortedFolder {
	f := sortedFolder{entries: reorder(list, order), cursor: cursor, mayHaveConflictCopy: slices.ContainsFunc(list, isConflictCopy)}
	if f.mayHaveConflictCopy {
		f.conflicts = findConflicts(f.entries)
	}
	if cursor != (space.Cursor{}) {
		slices.SortFunc(list, compareNames)
		f.byName = list
	}
	return f
}

func isConflictCopy(entry *space.Info) bool {
	return catalog.NameBeforeConflict(entry.Name) != entry.Name
}

func (f sortedFolder) withChanges(changes space.DirChanges, by sortOrder, fillSizes func([]space.Info)) sortedFolder {
	var removed []*space.Info
	for name := range changes.Names {
		if i, ok := slices.BinarySearchFunc(f.byName, &space.Info{Name: name}, compareNames); ok {
			removed = append(removed, f.byName[i])
		}
	}
	added := pointersTo(changes.Entries)
	if by == sortBySize {
		fillSizes(changes.Entries)
		before, after := f.findResizedFolders(changes.Names, fillSizes)
		removed = append(removed, before...)
		added = append(added, after...)
	}
	f.entries = sortedslice.Replace(f.entries, removed, added, by.compare)
	f.byName = sortedslice.Replace(f.byName, removed, added, compareNames)
	f.mayHaveConflictCopy = f.mayHaveConflictCopy || slices.ContainsFunc(added, isConflictCopy)
	if f.mayHaveConflictCopy && slices.ContainsFunc(append(removed, added...), func(e *space.Info) bool { return canConflict(*e) }) {
		f.conflicts = findConflicts(f.entries)
	}
	return f
}

// findResizedFolders returns the subfolders, other than the changed ones, that have been measured since
// they were sorted. It returns them with their earlier and with their current sizes.
func (f sortedFolder) findResizedFolders(isChanged map[string]bool, fillSizes func([]space.Info)) (before, after []*space.Info) {
	var sorted []*space.Info
	var measured []space.Info
	for _, entry := range f.byName {
		if entry.IsDir && !isChanged[entry.Name] {
			sorted = append(sorted, entry)
			measured = append(measured, *entry)
		}
	}
	fillSizes(measured)
	for i, now := range measured {
		if now.Size != sorted[i].Size {
			before = append(before, sorted[i])
			after = append(after, &now)
		}
	}
	return before, after
}

package timeline

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"redhen/appliance/media/photometa"
)

// AddedAt returns the time at which the file of the item at index i was added to its space.
func (o *Timeline) AddedAt(i int) time.Time {
	return time.Unix(int64(o.itemAt(i).primaryFile().resolve().addedUnix), 0)
}

// ThisWeekInPastYears returns one item from each of up to n earlier years, newest first. Each was
// taken within the seven days around the date of now. Photos that are dated only by their
// modification time are excluded.
func (o *Timeline) ThisWeekInPastYears(now time.Time, n int) (list []Photo) {
	if len(o.months) == 0 {
		return nil
	}
	oldestYear := o.months[len(o.months)-1].Year - 1 // a late December week reaches into January
	for year := now.Year() - 1; year >= oldestYear && len(list) < n; year-- {
		if week := o.itemsInWeek(now, year); len(week) > 0 {
			list = append(list, o.At(o.pickRepresentative(week)))
		}
	}
	return list
}

// itemsInWeek returns the indexes of the items taken within three days of now's month and day in
// the given year.
func (o *Timeline) itemsInWeek(now time.Time, year int) (week []int) {
	day := time.Date(year, now.Month(), now.Day(), 0, 0, 0, 0, time.UTC)
	for i, end := o.IndexBefore(day.AddDate(0, 0, 4)), o.IndexBefore(day.AddDate(0, 0, -3)); i < end; i++ {
		if o.itemAt(i).dateSource != photometa.DateFromFileTime {
			week = append(week, i)
		}
	}
	return week
}

// pickRepresentative returns the middle one of the favourites among the given item indexes, or the
// middle index if none is a favourite.
func (o *Timeline) pickRepresentative(indexes []int) int {
	if favourites := slices.DeleteFunc(slices.Clone(indexes), func(i int) bool { return !o.itemAt(i).starred || o.isShared(i) }); len(favourites) > 0 {
		indexes = favourites
	}
	return indexes[len(indexes)/2]
}

// DuplicateGroup is a set of files with identical content.
type DuplicateGroup struct {
	// Paths lists the files. The file that the timeline shows comes first.
	Paths []string
	// Size is the size of each file in bytes.
	Size int64
}

// DuplicateCount returns the number of groups that [Timeline.Duplicates] returns for a whole section.
func (o *Timeline) DuplicateCount(v photometa.Visibility) (groups int) {
	for _, duplicates := range o.index.duplicateGroups {
		shown := 0
		for _, r := range duplicates {
			at := o.index.itemIndexOfFile[o.index.globalFileIndex(r)]
			shown += boolToInt(at != noItem && o.index.items[at].visibility == v)
		}
		groups += boolToInt(shown > 1)
	}
	return groups
}

// Duplicates returns the groups of files with identical content that appear in this timeline, with
// the group that wastes the most bytes first. It also returns the total size of all files other
// than the first of each group. Those bytes count toward the size of the space, although a disk
// stores identical content only once.
func (o *Timeline) Duplicates() (groups []DuplicateGroup, bytes int64) {
	wastedBytes := func(g DuplicateGroup) int64 { return g.Size * int64(len(g.Paths)-1) }
	for _, duplicates := range o.index.duplicateGroups {
		g := DuplicateGroup{Size: duplicates[0].resolve().size}
		for _, r := range duplicates {
			if _, shown := o.IndexOf(r.path()); shown {
				g.Paths = append(g.Paths, r.path())
			}
		}
		if len(g.Paths) > 1 {
			groups, bytes = append(groups, g), bytes+wastedBytes(g)
		}
	}
	slices.SortFunc(groups, func(a, b DuplicateGroup) int {
		return cmp.Or(cmp.Compare(wastedBytes(b), wastedBytes(a)), strings.Compare(a.Paths[0], b.Paths[0]))
	})
	return groups, bytes
}

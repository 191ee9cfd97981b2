package organizer

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"redhen/appliance/files/space"
)

// Twins are files with one UID. When two houses change an event or card at once, the catalog keeps
// both: "X.ics", and a conflict copy "X (kept at Oak Street, 12 Nov).ics". The next listing merges them.

// conflictNameMarker is in the name of what the catalog has kept beside something else.
const conflictNameMarker = " (kept"

// groupDuplicates returns the items that share a UID, in each group the newest last.
func groupDuplicates(items []Item) (groups [][]Item) {
	first, group := make(map[string]int, len(items)), map[string]int{}
	for i, it := range items {
		at, seen := first[it.uid()]
		if !seen || it.uid() == "" {
			first[it.uid()] = i
			continue
		}
		if _, ok := group[it.uid()]; !ok {
			group[it.uid()], groups = len(groups), append(groups, []Item{items[at]})
		}
		groups[group[it.uid()]] = append(groups[group[it.uid()]], it)
	}
	for _, duplicates := range groups {
		slices.SortFunc(duplicates, compareByModTime)
	}
	return groups
}

// compareByModTime goes by the time at which a house took the bytes, as the catalog does for records.
func compareByModTime(a, b Item) int {
	return cmp.Or(a.ModTime.Compare(b.ModTime), a.Version.Compare(b.Version))
}

// findConflictPair returns one of the twins that was kept beside another, and that other.
func findConflictPair(duplicates []Item) (conflictCopy, original Item, ok bool) {
	for _, conflictCopy := range duplicates {
		at := strings.LastIndex(conflictCopy.Name, conflictNameMarker)
		if at <= 0 {
			continue
		}
		for _, original := range duplicates {
			if strings.HasPrefix(original.Name, conflictCopy.Name[:at]) && !strings.Contains(original.Name, conflictNameMarker) {
				return conflictCopy, original, true
			}
		}
	}
	return Item{}, Item{}, false
}

// resolveConflicts merges each conflict copy into the file that was meant, and reports whether it has tried to.
// What fails, because the disk is full or another house does the same, is tried again at the next look.
func (o *Organizer) resolveConflicts(ctx context.Context, files *space.FS, c Collection, all []Item) (tried bool) {
	for _, duplicates := range groupDuplicates(all) {
		if _, _, ok := findConflictPair(duplicates); ok {
			tried = true
			o.mergeGroup.Do(string(files.Account())+c.Path+"\n"+duplicates[0].uid(), func() (any, error) {
				return nil, o.mergeDuplicates(ctx, files, c, duplicates)
			})
		}
	}
	return tried
}

func (o *Organizer) mergeDuplicates(ctx context.Context, files *space.FS, c Collection, duplicates []Item) error {
	for {
		conflictCopy, original, ok := findConflictPair(duplicates)
		if !ok {
			return nil
		}
		duplicates = slices.DeleteFunc(duplicates, func(it Item) bool { return it.Name == conflictCopy.Name || it.Name == original.Name })
		merged, err := o.mergeConflictCopy(ctx, files, c, conflictCopy, original)
		if err != nil {
			return err
		}
		duplicates = append(duplicates, Item{Info: merged})
	}
}

package organizer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"redhen/appliance/files/space"
)

// Duplicates are files that have the same UID. When two houses edit an event or a contact
// concurrently, the catalog (the space's index of files) keeps both versions: "X.ics" and a
// conflict copy such as "X (kept at Oak Street, 12 Nov).ics". The next listing merges them.

// conflictNameMarker occurs in the name of every conflict copy, the extra file that is created when
// two houses edit the same file concurrently.
const conflictNameMarker = " (kept"

// groupDuplicates returns the groups of items that share a UID. Each group is sorted with the
// newest item last.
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

// compareByModTime orders items by the time at which a house accepted their content, and then by
// version. This is the order that the file store itself uses to pick the winner among concurrent
// last-writer-wins writes.
func compareByModTime(a, b Item) int {
	return cmp.Or(a.ModTime.Compare(b.ModTime), a.VersionID.Compare(b.VersionID))
}

// findConflictPair searches files with the same UID for a conflict copy (the extra file that
// results when two houses edit a file concurrently), and returns it together with the file from
// which it was split off.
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

// resolveConflicts merges each conflict copy (the extra file that results when two houses edit an
// item concurrently) into its original, and reports whether it attempted a merge. A merge can fail
// because the disk is full or because another house is performing the same merge. It is then
// retried the next time the collection is listed.
func (o *Organizer) resolveConflicts(ctx context.Context, files *space.FS, c Collection, groups [][]Item) (tried bool) {
	if files.ReadOnly() {
		return false
	}
	for _, duplicates := range groups {
		if _, _, ok := findConflictPair(duplicates); ok {
			tried = true
			o.conflictMergeSingleflight.Do(fmt.Sprintln(files.Identity().Shard, c.Path, duplicates[0].uid()), func() (any, error) {
				return nil, o.mergeDuplicates(ctx, files, c, slices.Clone(duplicates))
			})
		}
	}
	return tried
}

// mergeDuplicates takes files that have the same UID, and merges those that are conflict copies
// from concurrent edits into their original.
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

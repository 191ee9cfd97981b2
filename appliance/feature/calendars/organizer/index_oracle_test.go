package organizer

import (
	"context"
	"slices"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/files/space"
)

// SnapshotOfLevel5 computes a snapshot as the release of format level 5 does, without any index. It
// merges no conflicts.
func SnapshotOfLevel5(ctx context.Context, c Collection) (Snapshot, error) {
	point, err := newSyncPoint(ctx, c.Files, c)
	if err != nil {
		return Snapshot{}, err
	}
	var infos []space.Info
	if infos, err = c.Files.List(ctx, c.Path); err != nil {
		return Snapshot{}, err
	}
	items, err := New().readItems(ctx, c.Files, c, infos)
	older := map[string]bool{}
	for _, duplicates := range groupDuplicates(items) {
		for _, it := range duplicates[:len(duplicates)-1] {
			older[it.Name] = true
		}
	}
	items = slices.DeleteFunc(items, func(it Item) bool { return older[it.Name] || c.hides(it) })
	lines := []string{c.Path, c.etag}
	for _, it := range items {
		point.add(it.Info)
		lines = append(lines, it.Name, it.ETag())
	}
	ctag := contentline.HashLines(lines...)
	return Snapshot{CTag: ctag, SyncToken: formatSyncToken(ctag, point), Items: items}, err
}

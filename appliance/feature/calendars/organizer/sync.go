package organizer

import (
	"context"
	"errors"
	"maps"
	"slices"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
)

// ErrUnknownSyncToken means that this box cannot tell which items were deleted since a sync token
// was issued. The client must then list the entire collection again.
var ErrUnknownSyncToken = errors.New("organizer: unknown token")

const (
	// maxTrashEntriesScanned limits the number of trash entries that are searched for deletions.
	maxTrashEntriesScanned = 10_000
	trashPageSize          = 100
	// maxHistoriesRead limits the number of edited items whose version history one sync reads.
	maxHistoriesRead = 200
)

// Snapshot is the content of a collection at one point in time.
type Snapshot struct {
	// CTag changes whenever the collection changes. It is equal at all houses that have the same
	// content.
	CTag string
	// SyncToken identifies this state to clients that later ask any house what has changed. It is
	// derived only from replicated state.
	SyncToken string
	Items     []Item

	point syncPoint
}

// cachedListing is the part of a [Snapshot] that is needed to compute changes later.
type cachedListing struct {
	versionHashes map[string]uint64 // keyed by item name
}

type listingKey struct {
	space space.Identity
	ctag  string
}

// TakeSnapshot returns the current content of a collection.
func (o *Organizer) TakeSnapshot(ctx context.Context, files *space.FS, c Collection) (s Snapshot, err error) {
	if s.point, err = newSyncPoint(ctx, files, c); err != nil {
		return Snapshot{}, err
	}
	s.Items, err = budget.HoldCharged(ctx, func() ([]Item, error) { return o.Items(ctx, files, c) })
	if err != nil {
		return Snapshot{}, err
	}
	// The folder's ETag makes the ctag differ after every change. The items are included so that the
	// ctag matches the returned content even if a write happened after the folder's ETag was read.
	lines, listing, weight := []string{c.Path, c.etag}, &cachedListing{make(map[string]uint64, len(s.Items))}, 1000
	for _, it := range s.Items {
		s.point.add(it.Info)
		lines, listing.versionHashes[it.Name] = append(lines, it.Name, it.ETag()), hashVersion(it.Info)
		weight += 50 + len(it.Path)
	}
	s.CTag = contentline.HashLines(lines...)
	s.SyncToken = formatSyncToken(s.CTag, s.point)
	o.listingCache.Add(listingKey{files.Identity(), s.CTag}, listing, weight)
	return s, nil
}

// newSyncPoint returns a syncPoint without items. It must be called before the items are listed, so
// that the next sync finds a concurrent deletion in the trash.
func newSyncPoint(ctx context.Context, files *space.FS, c Collection) (p syncPoint, err error) {
	p.FolderID = hashString(c.NodeID.String())
	newest, _, err := files.ListTrash(ctx, "", 1)
	if len(newest) > 0 {
		p.LastTrashed = hashTrashItem(newest[0])
	}
	return p, err
}

// ChangesSince returns the current sync token, the items that were added or changed after the token
// since was issued by any house, and the names of the deleted items. When in doubt it also returns
// unchanged items, which clients recognize by their ETags.
//
// The error is [space.ErrBoxBehindClient] if the token shows newer writes than this box has or can
// get, and [ErrUnknownSyncToken] if the deletions cannot be determined.
func (o *Organizer) ChangesSince(ctx context.Context, files *space.FS, c Collection, since string) (now Snapshot, deleted []string, err error) {
	ctag, point := parseSyncToken(since)
	previous, isCached := o.listingCache.Get(listingKey{files.Identity(), ctag})
	isCaughtUp := files.CatchUp(ctx, true)
	if now, err = o.TakeSnapshot(ctx, files, c); err != nil || now.CTag == ctag {
		now.Items = nil
		return now, nil, err
	}
	if point.FolderID != now.point.FolderID {
		return Snapshot{}, nil, ErrUnknownSyncToken
	}
	trashed, err := trashedSince(ctx, files, c, point)
	if err == nil && !isCached {
		if !isCaughtUp && isAhead(point, now.point, trashed) {
			return Snapshot{}, nil, space.ErrBoxBehindClient
		}
		previous, err = reconstructListing(ctx, files, point, now.Items, trashed)
	}
	if err != nil {
		return Snapshot{}, nil, err
	}
	// If the folder changed but its listing did not, the client may have deleted an item that was
	// then restored from the trash. It gets all items in that case.
	changed, deleted := previous.diff(now.Items, trashed)
	if len(changed)+len(deleted) > 0 {
		now.Items = changed
	}
	return now, deleted, nil
}

// isAhead reports whether the client has seen a later write than any that this box has, including
// those to deleted items.
func isAhead(client, local syncPoint, trashed []space.Info) bool {
	for _, file := range trashed {
		local.add(file)
	}
	return client.LastModified > local.LastModified
}

// diff returns the items that differ from the listing, and the names of the deleted items. An item
// that was created and deleted after the listing is only in trashed. It is reported too,
// because the client that uploaded it has a copy.
func (l *cachedListing) diff(items []Item, trashed []space.Info) (changed []Item, deleted []string) {
	missing := map[string]uint64{}
	maps.Copy(missing, l.versionHashes)
	for _, file := range trashed {
		missing[file.Name] = 0
	}
	for _, it := range items {
		delete(missing, it.Name)
		if l.versionHashes[it.Name] != hashVersion(it.Info) {
			changed = append(changed, it)
		}
	}
	return changed, slices.Sorted(maps.Keys(missing))
}

// trashedSince returns the files that were moved from a collection to the trash after p, newest
// first. If the trash entry that p names is gone, the result includes earlier deletions.
func trashedSince(ctx context.Context, files *space.FS, c Collection, p syncPoint) (trashed []space.Info, _ error) {
	for cursor, n := "", 0; n < maxTrashEntriesScanned; n += trashPageSize {
		page, next, err := files.ListTrash(ctx, cursor, trashPageSize)
		if err != nil {
			return nil, err
		}
		for _, t := range page {
			if hashTrashItem(t) == p.LastTrashed {
				return trashed, nil
			}
			if dir, name := space.Split(t.Path); dir == c.Path && !t.IsDir && c.IsValidItemName(name) {
				trashed = append(trashed, t.Info)
			}
		}
		if cursor = next; next == "" {
			return trashed, nil
		}
	}
	return nil, ErrUnknownSyncToken
}

// reconstructListing computes the listing at p from the current items, their version histories and
// the trash. If it can verify the names but not the versions, it returns an empty listing, so that
// every item counts as changed.
func reconstructListing(ctx context.Context, files *space.FS, p syncPoint, items []Item, trashed []space.Info) (*cachedListing, error) {
	members, ok := p.findMembers(items, trashed)
	if !ok {
		return nil, ErrUnknownSyncToken
	}
	hashes, sum, historiesRead := make(map[string]uint64, len(members)), uint64(0), 0
	for _, member := range members {
		version := *member
		if p.predatesVersion(version) && historiesRead < maxHistoriesRead {
			historiesRead++
			version = p.findVersion(ctx, files, version)
		}
		hashes[member.Name] = hashVersion(version)
		sum += hashes[member.Name]
	}
	if sum != p.VersionSum {
		return &cachedListing{}, ctx.Err()
	}
	return &cachedListing{hashes}, nil
}

// findVersion returns the version of an edited file that was probably current at p, which precedes
// the oldest version with a later time than p. Below format level 4, the catalog stores an old
// version with the modification time of its successor, which is after the version was accepted.
func (p syncPoint) findVersion(ctx context.Context, files *space.FS, file space.Info) space.Info {
	history, _ := files.Versions(ctx, file.Path) // on error, the caller's checksum does not match
	for i, version := range slices.Backward(history) {
		switch {
		case !p.predatesVersion(version):
		case i == len(history)-1 || version.ModTime.After(version.CreatedAt):
			return version
		default:
			return history[i+1]
		}
	}
	return file
}

// findMembers returns the files that were listed at p, and whether their names match its checksum.
// It undoes deletions, newest first, until they do.
func (p syncPoint) findMembers(items []Item, trashed []space.Info) (members []*space.Info, ok bool) {
	var sum uint64
	add := func(file *space.Info) {
		if !p.predatesFile(*file) {
			members, sum = append(members, file), sum+hashString(file.Name)
		}
	}
	for i := range items {
		add(&items[i].Info)
	}
	for i := 0; i < len(trashed) && sum != p.NameSum; i++ {
		add(&trashed[i])
	}
	return members, sum == p.NameSum
}

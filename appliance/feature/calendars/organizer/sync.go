package organizer

import (
	"context"
	"errors"
	"maps"
	"slices"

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

	point   syncPoint
	view    *folderView
	listing cachedListing
}

// cachedListing is the part of a [Snapshot] that is needed to compute changes later.
type cachedListing []listedVersion

// listedVersion is the name of an item with the result of [hashVersion].
type listedVersion struct {
	name string
	hash uint64
}

// listedVersionBytes is the memory of a listedVersion, and of a path that only it may still refer to.
const listedVersionBytes = 100

type listingKey struct {
	space space.Identity
	ctag  string
}

// TakeSnapshot returns the current content of a collection.
func (o *Organizer) TakeSnapshot(ctx context.Context, files *space.FS, c Collection) (Snapshot, error) {
	return budget.HoldCharged(ctx, func() (Snapshot, error) {
		s, err := o.readTags(ctx, files, c)
		if err == nil {
			s.Items, err = copyItems(ctx, s.view.items)
		}
		return s, err
	})
}

// Tags is like [Organizer.TakeSnapshot], but leaves out the items.
func (o *Organizer) Tags(ctx context.Context, files *space.FS, c Collection) (Snapshot, error) {
	return budget.HoldCharged(ctx, func() (Snapshot, error) {
		s, err := o.readTags(ctx, files, c)
		return Snapshot{CTag: s.CTag, SyncToken: s.SyncToken}, err
	})
}

// readTags returns a snapshot without Items, and remembers its listing.
func (o *Organizer) readTags(ctx context.Context, files *space.FS, c Collection) (Snapshot, error) {
	point, err := newSyncPoint(ctx, files, c)
	if err != nil {
		return Snapshot{}, err
	}
	view, err := o.loadView(ctx, files, c)
	if err != nil {
		return Snapshot{}, err
	}
	tags := view.tagsFor(c)
	point.include(tags.point)
	o.listingCache.Add(listingKey{files.Identity(), tags.ctag}, tags.listing, 1000+listedVersionBytes*len(tags.listing))
	return Snapshot{CTag: tags.ctag, SyncToken: formatSyncToken(tags.ctag, point), point: point, view: view, listing: tags.listing}, nil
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
	isCaughtUp := files.CatchUp(ctx, true)
	now, err = budget.HoldCharged(ctx, func() (now Snapshot, err error) {
		now, deleted, err = o.findChanges(ctx, files, c, since, isCaughtUp)
		return now, err
	})
	return now, deleted, err
}

// findChanges implements [Organizer.ChangesSince].
func (o *Organizer) findChanges(ctx context.Context, files *space.FS, c Collection, since string, isCaughtUp bool) (now Snapshot, deleted []string, err error) {
	ctag, point := parseSyncToken(since)
	previous, isCached := o.listingCache.Get(listingKey{files.Identity(), ctag})
	if now, err = o.readTags(ctx, files, c); err != nil || now.CTag == ctag {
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
		previous, err = reconstructListing(ctx, files, point, now.view.items, trashed)
	}
	if err != nil {
		return Snapshot{}, nil, err
	}
	// If the folder changed but its listing did not, the client may have deleted an item that was
	// then restored from the trash. It gets all items in that case.
	changed, deleted := previous.diff(now, trashed)
	if len(changed)+len(deleted) == 0 {
		changed = now.view.items
	}
	now.Items, err = copyItems(ctx, changed)
	return now, deleted, err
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
func (l cachedListing) diff(now Snapshot, trashed []space.Info) (changed []*indexedItem, deleted []string) {
	first, end := 0, len(now.listing) // the range of items between those that are plainly unchanged
	for len(l) > 0 && first < end && l[0].hash == now.listing[first].hash {
		l = l[1:]
		first++
	}
	for len(l) > 0 && first < end && l[len(l)-1].hash == now.listing[end-1].hash {
		l = l[:len(l)-1]
		end--
	}
	before := make(map[uint64]bool, len(l))
	missing := make(map[string]bool, len(l))
	for _, version := range l {
		before[version.hash] = true
		missing[version.name] = true
	}
	for _, file := range trashed {
		missing[file.Name] = true
	}
	for i, version := range now.listing {
		delete(missing, version.name)
		if first <= i && i < end && !before[version.hash] {
			changed = append(changed, now.view.items[i])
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
func reconstructListing(ctx context.Context, files *space.FS, p syncPoint, items []*indexedItem, trashed []space.Info) (cachedListing, error) {
	members, ok := p.findMembers(items, trashed)
	if !ok {
		return nil, ErrUnknownSyncToken
	}
	listing, sum, historiesRead := make(cachedListing, 0, len(members)), uint64(0), 0
	for _, member := range members {
		hash := member.point.VersionSum
		if p.predatesVersion(member.Info) && historiesRead < maxHistoriesRead {
			historiesRead++
			hash = hashVersion(p.findVersion(ctx, files, member.Info))
		}
		listing = append(listing, listedVersion{member.Name, hash})
		sum += hash
	}
	if sum != p.VersionSum {
		return nil, ctx.Err()
	}
	return listing, nil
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
func (p syncPoint) findMembers(items []*indexedItem, trashed []space.Info) (members []*indexedItem, ok bool) {
	var sum uint64
	add := func(it *indexedItem) {
		if !p.predatesFile(it.Info) {
			members = append(members, it)
			sum += it.point.NameSum
		}
	}
	for _, it := range items {
		add(it)
	}
	for i := 0; i < len(trashed) && sum != p.NameSum; i++ {
		add(newIndexedItem(Item{Info: trashed[i]}))
	}
	return members, sum == p.NameSum
}

package webxdc

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/provision/slots"
	"redhen/raftnode/fsm/catalog"
)

const (
	// rescanInterval is how often a box rescans a site for new webxdc updates when it has not been
	// notified of a change. A box that has no replica of the site gets no such notifications.
	rescanInterval = time.Second
	// unreadableRetryDelay is how long a box skips a webxdc update whose content no reachable box
	// has, before it tries again to deliver the update to browsers. See updateOrder.
	unreadableRetryDelay = time.Minute
)

// indexEntry is the metadata that a box keeps in memory for one webxdc update, which is a message
// that a visitor's app has sent to a site. It is immutable.
type indexEntry struct {
	updateKey
	version catalog.WriteID
	size    int64
	// modTimeMillis is the modification time of the update's file. The house that accepted the update
	// chose it to be later than that of every update that it knew. createdAtMillis is when the file was
	// created. Both are in Unix milliseconds.
	modTimeMillis, createdAtMillis int64
}

// compareEntries orders webxdc updates by timestamp and then by ID, so that an update sorts after
// every update that its author could have seen before sending it.
func compareEntries(a, b *indexEntry) int {
	return cmp.Or(cmp.Compare(a.modTimeMillis, b.modTimeMillis), cmp.Compare(a.id, b.id))
}

// bucketListing is the cached listing of one of the 32 subfolders that hold the updates.
type bucketListing struct {
	digest  catalog.Digest
	entries map[updateKey]*indexEntry
}

// indexSnapshot is the set of updates that a site has at one moment.
type indexSnapshot struct {
	orderedUpdates updateOrder
	// resetTimeMillis is the modification time of resetMarkerFile in Unix milliseconds, or zero if that
	// file does not exist.
	resetTimeMillis int64
}

// updateIndex is this box's in-memory index of the webxdc updates that visitors have sent to one
// site. All visitors of the site share it.
type updateIndex struct {
	now           func() time.Time
	appCheckCache appCheckCache

	scanLock        chan struct{} // holds a value during a scan; guards the next four fields
	buckets         map[string]bucketListing
	digest          catalog.Digest
	siteChangedChan <-chan struct{}
	lastScanTime    time.Time

	mu sync.Mutex
	indexSnapshot
	deferredUntil map[*indexEntry]time.Time // updates whose content could not be read, and when to retry each
}

func newUpdateIndex(now func() time.Time) *updateIndex {
	return &updateIndex{now: now, scanLock: make(chan struct{}, 1), deferredUntil: map[*indexEntry]time.Time{}}
}

// snapshot returns the current webxdc updates of the site. It rescans the site if the index is
// stale. Updates that were set aside because their content was unreadable are included again once
// their retry delay has passed.
func (u *updateIndex) snapshot(ctx context.Context, files *space.FS) (indexSnapshot, error) {
	if err := slots.Acquire(ctx, u.scanLock); err != nil {
		return indexSnapshot{}, err
	}
	defer func() { <-u.scanLock }()
	if u.isStale() {
		changed, scanStart := files.Changed(), u.now()
		if err := u.rescan(ctx, files); err != nil {
			u.lastScanTime = time.Time{}
			return indexSnapshot{}, err
		}
		u.siteChangedChan, u.lastScanTime = changed, scanStart
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for e, until := range u.deferredUntil {
		if u.now().After(until) {
			delete(u.deferredUntil, e)
			u.orderedUpdates = u.orderedUpdates.withAppended(e)
		}
	}
	return u.indexSnapshot, nil
}

// isStale reports whether the site has signalled a change, or rescanInterval has passed, since the
// last scan.
func (u *updateIndex) isStale() bool {
	select {
	case <-u.siteChangedChan:
		return true
	default:
		return u.now().Sub(u.lastScanTime).Abs() >= rescanInterval
	}
}

// rescan reads the folders that have changed. It modifies the index only if it could read all of
// them.
func (u *updateIndex) rescan(ctx context.Context, files *space.FS) error {
	data, err := listByPath(ctx, files, site.DataDir)
	if err != nil {
		return err
	}
	top, resetTime := data[updatesDir], max(data[resetMarkerFile].ModTime.UnixMilli(), 0)
	buckets, digest := u.buckets, top.DirDigest
	if !sameDigest(digest, u.digest) {
		read := files.BeginRead(top)
		if buckets, err = u.readBuckets(ctx, files); err != nil {
			return err
		}
		digest = read.ConfirmedDigest(ctx)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.replaceBuckets(buckets)
	u.digest, u.resetTimeMillis = digest, resetTime
	return nil
}

// sameDigest reports whether two digests are equal and not zero.
func sameDigest(a, b catalog.Digest) bool { return a == b && a != catalog.Digest{} }

// readBuckets lists the subfolders of updates (buckets) that have changed since the last scan. It
// repeats that for up to four rounds while they keep changing. The subfolders are read one by one,
// so a single round could find the reply to an update without the update itself, and the reply
// would be delivered first.
func (u *updateIndex) readBuckets(ctx context.Context, files *space.FS) (map[string]bucketListing, error) {
	known := u.buckets
	for round, stable := 0, false; round < 4 && !stable; round++ {
		dirs, err := listByPath(ctx, files, updatesDir)
		if err != nil {
			return nil, err
		}
		found := map[string]bucketListing{}
		stable = true
		for p, dir := range dirs {
			if found[p] = known[p]; sameDigest(dir.DirDigest, known[p].digest) || !dir.IsDir {
				continue
			}
			stable = false
			if found[p], err = readBucket(ctx, files, dir, u.buckets[p]); err != nil {
				return nil, err
			}
		}
		known = found
	}
	return known, nil
}

// readBucket lists dir, one of the subfolders that hold the updates. before is the previous listing
// of that folder, whose entries are reused for files that have not changed.
func readBucket(ctx context.Context, files *space.FS, dir space.Info, before bucketListing) (bucketListing, error) {
	read := files.BeginRead(dir)
	all, err := listByPath(ctx, files, dir.Path)
	s := bucketListing{read.ConfirmedDigest(ctx), make(map[updateKey]*indexEntry, len(all))}
	for _, file := range all {
		k, ok := parseUpdateKey(file)
		if e := before.entries[k]; e != nil && e.version == file.VersionID {
			s.entries[k] = e
		} else if ok {
			s.entries[k] = &indexEntry{k, file.VersionID, file.Size, file.ModTime.UnixMilli(), file.CreatedAt.UnixMilli()}
		}
	}
	return s, err
}

// replaceBuckets replaces the cached listings of the subfolders that hold the updates. It removes
// deleted updates from the list that is delivered to browsers, and appends new ones to it.
func (u *updateIndex) replaceBuckets(buckets map[string]bucketListing) {
	removed := map[*indexEntry]bool{}
	for _, e := range entriesNotIn(u.buckets, buckets) {
		removed[e] = true
	}
	if len(removed) > 0 {
		u.orderedUpdates = u.orderedUpdates.filter(func(e *indexEntry) bool { return !removed[e] })
		maps.DeleteFunc(u.deferredUntil, func(e *indexEntry, _ time.Time) bool { return removed[e] })
	}
	for _, e := range slices.SortedFunc(slices.Values(entriesNotIn(buckets, u.buckets)), compareEntries) {
		u.orderedUpdates = u.orderedUpdates.withAppended(e)
	}
	u.buckets = buckets
}

// entriesNotIn returns the index entries that the folder listings in some contain and those in
// others do not.
func entriesNotIn(some, others map[string]bucketListing) (entries []*indexEntry) {
	for p, s := range some {
		other := others[p]
		if sameDigest(s.digest, other.digest) {
			continue
		}
		for k, e := range s.entries {
			if other.entries[k] != e {
				entries = append(entries, e)
			}
		}
	}
	return entries
}

// deferUpdate takes an update whose content cannot be read out of the list that is delivered to
// browsers, so that it does not hold up later updates. The update is appended to the list again
// after unreadableRetryDelay.
func (u *updateIndex) deferUpdate(e *indexEntry) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if rest := u.orderedUpdates.filter(func(o *indexEntry) bool { return o != e }); len(rest) < len(u.orderedUpdates) {
		u.orderedUpdates, u.deferredUntil[e] = rest, u.now().Add(unreadableRetryDelay)
	}
}

// listByPath returns the contents of a folder, keyed by path. The result is empty if the folder
// does not exist.
func listByPath(ctx context.Context, files *space.FS, dir string) (map[string]space.Info, error) {
	all, err := files.List(ctx, dir)
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrNotDirectory) {
		err = nil
	}
	byPath := make(map[string]space.Info, len(all))
	for _, info := range all {
		byPath[info.Path] = info
	}
	return byPath, err
}

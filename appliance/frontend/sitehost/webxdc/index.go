package webxdc

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

const (
	// rescanInterval is how often a box looks without having heard of a change: one without a copy hears of none.
	rescanInterval = time.Second
	// unreadableRetryDelay is how long an update whose bytes are at no box in reach stays out of the order.
	unreadableRetryDelay = time.Minute
)

// indexEntry is what a box remembers of an update. It never changes.
type indexEntry struct {
	updateKey
	version catalog.WriteID
	size    int64
	// timestamp is the file's own time, later than that of all which its house knew; came is when it was stored.
	// Both are Unix milliseconds.
	timestamp, storedAt int64
}

// compareEntries sorts an update behind those that its writer can have seen.
func compareEntries(a, b *indexEntry) int {
	return cmp.Or(cmp.Compare(a.timestamp, b.timestamp), cmp.Compare(a.id, b.id))
}

// bucket is one of the small folders.
type bucket struct {
	digest  catalog.Digest
	entries map[updateKey]*indexEntry
}

// indexSnapshot is what a site has in one moment.
type indexSnapshot struct {
	order updateOrder
	// resetTime is the time of resetMarkerFile, zero without one.
	resetTime int64
}

// updateIndex is what this box knows of the updates of one site. All visitors share it.
type updateIndex struct {
	now       func() time.Time
	lastUsed  time.Time // guarded by the Server's mu
	appChecks appCheckCache

	scanLock chan struct{} // holds a value while somebody looks, and guards the next four
	buckets  map[string]bucket
	digest   catalog.Digest
	changed  <-chan struct{}
	lastScan time.Time

	mu sync.Mutex
	indexSnapshot
	deferred map[*indexEntry]time.Time // until when
}

func newUpdateIndex(now func() time.Time) *updateIndex {
	return &updateIndex{now: now, scanLock: make(chan struct{}, 1), deferred: map[*indexEntry]time.Time{}}
}

// snapshot returns what the site has now.
func (l *updateIndex) snapshot(ctx context.Context, files *space.FS) (indexSnapshot, error) {
	select {
	case l.scanLock <- struct{}{}:
		defer func() { <-l.scanLock }()
	case <-ctx.Done():
		return indexSnapshot{}, ctx.Err()
	}
	if l.isStale() {
		changed, scanStart := files.Changed(), l.now()
		if err := l.rescan(ctx, files); err != nil {
			l.lastScan = time.Time{}
			return indexSnapshot{}, err
		}
		l.changed, l.lastScan = changed, scanStart
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for e, until := range l.deferred {
		if l.now().After(until) {
			delete(l.deferred, e)
			l.order = l.order.withAppended(e)
		}
	}
	return l.indexSnapshot, nil
}

func (l *updateIndex) isStale() bool {
	select {
	case <-l.changed:
		return true
	default:
		return l.now().Sub(l.lastScan).Abs() >= rescanInterval
	}
}

// rescan reads what has changed. It changes nothing unless it has read all of it.
func (l *updateIndex) rescan(ctx context.Context, files *space.FS) error {
	data, err := listByPath(ctx, files, site.DataDir)
	if err != nil {
		return err
	}
	top, resetTime := data[updatesDir], max(data[resetMarkerFile].ModTime.UnixMilli(), 0)
	buckets := l.buckets
	if !sameDigest(top.Digest, l.digest) {
		if buckets, err = l.readBuckets(ctx, files); err != nil {
			return err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.replaceBuckets(buckets)
	l.digest, l.resetTime = top.Digest, resetTime
	return nil
}

func sameDigest(a, b catalog.Digest) bool { return a == b && a != catalog.Digest{} }

// readBuckets reads those that have changed, and again while that goes on: else an answer to an update might be
// found without that update, and be given first.
func (l *updateIndex) readBuckets(ctx context.Context, files *space.FS) (map[string]bucket, error) {
	known := l.buckets
	for round, stable := 0, false; round < 4 && !stable; round++ {
		dirs, err := listByPath(ctx, files, updatesDir)
		if err != nil {
			return nil, err
		}
		found := map[string]bucket{}
		stable = true
		for p, dir := range dirs {
			if found[p] = known[p]; sameDigest(dir.Digest, known[p].digest) || !dir.IsDir {
				continue
			}
			stable = false
			if found[p], err = readBucket(ctx, files, dir, l.buckets[p]); err != nil {
				return nil, err
			}
		}
		known = found
	}
	return known, nil
}

func readBucket(ctx context.Context, files *space.FS, dir space.Info, before bucket) (bucket, error) {
	all, err := listByPath(ctx, files, dir.Path)
	s := bucket{dir.Digest, make(map[updateKey]*indexEntry, len(all))}
	for _, file := range all {
		k, ok := parseUpdateKey(file)
		if e := before.entries[k]; e != nil && e.version == file.Version {
			s.entries[k] = e
		} else if ok {
			s.entries[k] = &indexEntry{k, file.Version, file.Size, file.ModTime.UnixMilli(), file.Created.UnixMilli()}
		}
	}
	return s, err
}

// replaceBuckets takes what has gone out of the order, and puts what is new at its end.
func (l *updateIndex) replaceBuckets(buckets map[string]bucket) {
	removed := map[*indexEntry]bool{}
	for _, e := range entriesNotIn(l.buckets, buckets) {
		removed[e] = true
	}
	if len(removed) > 0 {
		l.order = l.order.filter(func(e *indexEntry) bool { return !removed[e] })
		maps.DeleteFunc(l.deferred, func(e *indexEntry, _ time.Time) bool { return removed[e] })
	}
	for _, e := range slices.SortedFunc(slices.Values(entriesNotIn(buckets, l.buckets)), compareEntries) {
		l.order = l.order.withAppended(e)
	}
	l.buckets = buckets
}

// entriesNotIn returns the entries of some shelves that others have not.
func entriesNotIn(some, others map[string]bucket) (entries []*indexEntry) {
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

// deferUpdate takes an update that cannot be read out of the order, so that it holds up no other. It comes again.
func (l *updateIndex) deferUpdate(e *indexEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if rest := l.order.filter(func(o *indexEntry) bool { return o != e }); len(rest) < len(l.order) {
		l.order, l.deferred[e] = rest, l.now().Add(unreadableRetryDelay)
	}
}

// listByPath returns what is in a folder by its paths; nothing when there is no such folder.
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

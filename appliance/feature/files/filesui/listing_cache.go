package filesui

import (
	"sync/atomic"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/lru"
)

const (
	minEntriesToCacheListing = 2000        // listings with at least this many entries are cached
	maxCachedEntries         = 150_000     // total over all cached listings, at about 250 bytes each
	listingMaxAge            = time.Minute // cached listings must expire, because a box without a replica of a space is not notified of changes to it
	listingRetention         = time.Hour   // how long an unused listing is kept in order to be updated
)

// listingCache holds the sorted directory listings of the most recently read large folders. When a
// user pages through 100,000 photos, the folder is read and sorted once rather than for each page.
// After a change in the space, get reads the changed entries if the space knows them, and otherwise
// the whole folder.
type listingCache struct {
	now        func() time.Time
	listings   *lru.Cache[listingKey, cachedListing]
	generation atomic.Uint64 // counts the calls of invalidate
}

type cachedListing struct {
	sortedFolder
	spaceChanged <-chan struct{}
	readAt       time.Time
	generation   uint64
}

func (l *listingCache) isFresh(k cachedListing) bool {
	select {
	case <-k.spaceChanged:
		return false
	default:
		return k.generation == l.generation.Load() && l.now().Sub(k.readAt) < listingMaxAge
	}
}

type listingKey struct {
	owner           ident.AccountID
	spaceName, path string
	order           sortOrder
}

// get returns the folder of a request.
func (l *listingCache) get(p pathRequest, by sortOrder) (sortedFolder, error) {
	key := listingKey{p.UserSession.Account, p.spaceName, p.path, by}
	l.listings.DeleteFunc(func(k cachedListing) bool { return l.now().Sub(k.readAt) > listingRetention })
	earlier, ok := l.listings.Get(key)
	if ok && l.isFresh(earlier) {
		return earlier.sortedFolder, nil
	}
	next := cachedListing{spaceChanged: p.fs.Changed(), generation: l.generation.Load()} // before reading, so that no change is missed
	var err error
	next.sortedFolder, err = earlier.update(p.R.Context(), p.fs, p.path, by, func(list []space.Info) { p.folderSizes.fill(p, list) })
	next.readAt = l.now()
	if err == nil && (ok || len(next.entries) >= minEntriesToCacheListing) {
		l.listings.Put(key, next, len(next.entries))
	}
	return next.sortedFolder, err
}

// invalidate makes get look at each folder again. Call it after a user has made a change that they expect
// to see.
func (l *listingCache) invalidate() { l.generation.Add(1) }

package filesui

import (
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/lru"
)

const (
	minEntriesToCacheListing = 2000        // listings with at least this many entries are cached
	maxCachedEntries         = 150_000     // total over all cached listings, at about 200 bytes each
	listingMaxAge            = time.Minute // cached listings must expire, because a box without a replica of a space is not notified of changes to it
)

// listingCache holds the sorted directory listings of the most recently read large folders. When a
// user pages through 100,000 photos, the folder is read and sorted once rather than for each page.
// A change in the space makes get read the folder again.
type listingCache struct {
	now      func() time.Time
	listings *lru.Cache[listingKey, cachedListing]
}

type cachedListing struct {
	entries      []space.Info
	spaceChanged <-chan struct{}
	readAt       time.Time
}

func (l cachedListing) isFresh(now time.Time) bool {
	select {
	case <-l.spaceChanged:
		return false
	default:
		return now.Sub(l.readAt) < listingMaxAge
	}
}

type listingKey struct {
	owner           ident.AccountID
	spaceName, path string
	order           sortOrder
}

// get returns all entries of a folder. The caller must not modify the slice.
func (l *listingCache) get(p pathRequest, by sortOrder) ([]space.Info, error) {
	key := listingKey{p.UserSession.Account, p.spaceName, p.path, by}
	l.listings.DeleteFunc(func(k cachedListing) bool { return l.now().Sub(k.readAt) > listingMaxAge })
	if k, ok := l.listings.Get(key); ok && k.isFresh(l.now()) {
		return k.entries, nil
	}
	changed := p.fs.Changed() // subscribe before reading, so that no change is missed
	list, err := p.fs.List(p.R.Context(), p.path)
	if err != nil {
		return nil, err
	}
	if by == sortBySize {
		p.folderSizes.fill(p, list)
	}
	sortListing(list, by)
	if len(list) >= minEntriesToCacheListing {
		l.listings.Put(key, cachedListing{list, changed, l.now()}, len(list))
	}
	return list, nil
}

// clear empties the cache. Call it after a user has made a change that they expect to see.
func (l *listingCache) clear() { l.listings.DeleteFunc(func(cachedListing) bool { return true }) }

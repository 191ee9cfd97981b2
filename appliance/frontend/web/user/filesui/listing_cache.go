package filesui

import (
	"slices"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

const (
	minCachedListingSize = 2000        // from how many names on a list is kept
	maxCachedEntries     = 150_000     // names in all lists that are kept, of some 200 bytes each
	listingMaxAge        = time.Minute // how long one is right: a box without the space hears of nobody else's changes
	staleListingMaxAge   = 10 * listingMaxAge
)

// listingCache keeps the large folders that were read last, sorted: whoever goes through 100,000
// photos has them read and sorted once, and not for each page. After a change of the space
// it is read again; but whoever asks roughly, for the folders in it, gets it as it was.
type listingCache struct {
	now func() time.Time

	mu       sync.Mutex      // guards kept
	listings []cachedListing // the one used last at the end
}

type cachedListing struct {
	key     listingKey
	entries []space.Info
	changed <-chan struct{}
	readAt  time.Time
}

func (k cachedListing) isFresh(now time.Time) bool {
	select {
	case <-k.changed:
		return false
	default:
		return now.Sub(k.readAt) < listingMaxAge
	}
}

type listingKey struct {
	owner       ident.AccountID
	space, path string
	order       sortOrder
}

// get returns all that is in a folder. Nobody may change the list.
func (l *listingCache) get(p pathRequest, by sortOrder) ([]space.Info, error) {
	return l.getOrLoad(p, by, cachedListing.isFresh)
}

// getStale returns all that is in a folder, or was some minutes ago.
func (l *listingCache) getStale(p pathRequest) ([]space.Info, error) {
	return l.getOrLoad(p, sortByName, func(cachedListing, time.Time) bool { return true })
}

func (l *listingCache) getOrLoad(p pathRequest, by sortOrder, isUsable func(cachedListing, time.Time) bool) ([]space.Info, error) {
	key := listingKey{p.User.Account, p.spaceName, p.path, by}
	if k, ok := l.find(key); ok && isUsable(k, l.now()) {
		return k.entries, nil
	}
	changed := p.fs.Changed() // before it is read
	list, err := p.fs.List(p.R.Context(), p.path)
	if err != nil {
		return nil, err
	}
	sortListing(list, by)
	if len(list) >= minCachedListingSize {
		l.put(cachedListing{key, list, changed, l.now()})
	}
	return list, nil
}

func (l *listingCache) find(key listingKey) (cachedListing, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listings = slices.DeleteFunc(l.listings, func(k cachedListing) bool { return l.now().Sub(k.readAt) > staleListingMaxAge })
	i := slices.IndexFunc(l.listings, func(k cachedListing) bool { return k.key == key })
	if i < 0 {
		return cachedListing{}, false
	}
	k := l.listings[i]
	l.listings = append(slices.Delete(l.listings, i, i+1), k)
	return k, true
}

func (l *listingCache) put(k cachedListing) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listings = append(slices.DeleteFunc(l.listings, func(old cachedListing) bool { return old.key == k.key }), k)
	for n := l.entryCount(); n > maxCachedEntries; n = l.entryCount() {
		l.listings = slices.Delete(l.listings, 0, 1)
	}
}

func (l *listingCache) entryCount() (n int) {
	for _, k := range l.listings {
		n += len(k.entries)
	}
	return n
}

// clear is for whoever has just changed something, and wants to see it.
func (l *listingCache) clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listings = nil
}

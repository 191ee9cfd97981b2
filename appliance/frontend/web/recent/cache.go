// Package recent caches values that are computed from a space (a tree of files), such as the list
// of its newest files. Computing such a value may require a scan of all file names or a request to
// a distant house. The value is therefore loaded in the background, and kept for the next request.
package recent

import (
	"context"
	"maps"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

const (
	loadRetryDelay    = 5 * time.Second        // delay after a failed load
	loadTimeout       = 2 * time.Minute        // limit for one load
	slowLoadThreshold = 100 * time.Millisecond // only loads slower than this delay the next refresh
)

// LoadFunc computes a T from a space. Its context outlives the request that triggered the load.
type LoadFunc[T any] func(context.Context, *space.FS) (T, error)

// Cache stores one T for each user, space and language, and refreshes it in the background. It is
// safe for concurrent use.
type Cache[T any] struct {
	now                  func() time.Time
	maxAge               time.Duration // entries must expire, because a box without a replica of a space is not told of changes
	reloadCooldownFactor time.Duration // pause after a slow load, as a multiple of its duration, so that a long import does not cause nonstop reloads

	mu      sync.Mutex // guards entries and the values that it points to
	entries map[cacheKey]*cacheEntry[T]
}

type cacheKey struct {
	user       ident.AccountID
	shard      ident.ShardID
	root       catalog.NodeID // of a shared folder
	translator *i18n.Translator
}

// NewCache returns a Cache whose entries stay fresh for maxAge, or until the space signals a
// change. After a slow load, the cache waits reloadCooldownFactor times as long as the load took, but at
// most a minute, before it loads again. The times that now returns must have a monotonic clock
// reading.
func NewCache[T any](now func() time.Time, maxAge time.Duration, cooldownFactor int) *Cache[T] {
	return &Cache[T]{now: now, maxAge: maxAge, reloadCooldownFactor: time.Duration(cooldownFactor), entries: map[cacheKey]*cacheEntry[T]{}}
}

type cacheEntry[T any] struct {
	value        T
	hasValue     bool
	err          error
	spaceChanged <-chan struct{}
	loadedAt     time.Time
	loadDuration time.Duration
	loadDone     chan struct{} // closed when the current load ends; nil if none is running
}

// GetOrLoad returns the cached value for the space and user of fs. The caller must not modify the
// value. If the entry is being refreshed, the call waits until the load finishes or ctx is done,
// and in the latter case returns the previous value. If there is no value, it returns the error of
// the last load, or else the error of ctx.
func (c *Cache[T]) GetOrLoad(ctx context.Context, fs *space.FS, load LoadFunc[T]) (T, error) {
	k, running := c.refreshIfDue(ctx, fs, load)
	if running != nil {
		select {
		case <-running:
		case <-ctx.Done():
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case k.hasValue:
		return k.value, nil
	case k.err != nil:
		return k.value, k.err
	}
	return k.value, ctx.Err()
}

// Peek returns the value that was last loaded for a user and a space, however old it is. The caller must
// not modify the value, and must check that the user may still read the space.
func (c *Cache[T]) Peek(ctx context.Context, user ident.AccountID, id space.Identity) (value T, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if entry := c.entries[keyOf(ctx, user, id)]; entry != nil {
		return entry.value, entry.hasValue
	}
	return value, false
}

func keyOf(ctx context.Context, user ident.AccountID, id space.Identity) cacheKey {
	return cacheKey{user, id.Shard, id.Root, i18n.FromContext(ctx)}
}

// InvalidateUser drops all entries of a user. Call it after the user has made a change that they
// expect to see.
func (c *Cache[T]) InvalidateUser(user ident.AccountID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.entries, func(a cacheKey, _ *cacheEntry[T]) bool { return a.user == user })
}

// refreshIfDue starts a load if one is due. It returns the entry and, if a load is running, a
// channel that is closed when the load ends.
func (c *Cache[T]) refreshIfDue(ctx context.Context, fs *space.FS, load LoadFunc[T]) (*cacheEntry[T], <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := keyOf(ctx, fs.Account(), fs.Identity())
	k, ok := c.entries[key]
	if !ok {
		k = &cacheEntry[T]{}
		c.entries[key] = k
	}
	if !ok || k.loadDone == nil && c.isRefreshDue(k) {
		k.loadDone = make(chan struct{})
		go c.loadEntry(context.WithoutCancel(ctx), fs, load, k) // ends after loadTimeout at the latest
	}
	return k, k.loadDone
}

func (c *Cache[T]) isRefreshDue(k *cacheEntry[T]) bool {
	age := c.now().Sub(k.loadedAt)
	switch {
	case k.err != nil:
		return age >= loadRetryDelay
	case k.loadDuration > slowLoadThreshold && age < min(c.reloadCooldownFactor*k.loadDuration, time.Minute):
		return false
	}
	select {
	case <-k.spaceChanged:
		return true
	default:
		return age >= c.maxAge
	}
}

func (c *Cache[T]) loadEntry(ctx context.Context, fs *space.FS, load LoadFunc[T], k *cacheEntry[T]) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	start, changed := c.now(), fs.Changed() // subscribe before loading, so that no change is missed
	value, err := load(ctx, fs)
	c.mu.Lock()
	defer c.mu.Unlock()
	if k.err = err; err == nil {
		k.value, k.hasValue = value, true
	}
	k.spaceChanged, k.loadedAt = changed, c.now()
	k.loadDuration = k.loadedAt.Sub(start)
	close(k.loadDone)
	k.loadDone = nil
}

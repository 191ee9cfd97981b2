// Package recent knows what is new in a space. To find that out may take a reading
// of all names, or a house far away: so it is done beside the request, and kept for the next.
package recent

import (
	"context"
	"maps"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

const (
	retryDelay        = 5 * time.Second        // a reading that did not succeed
	loadTimeout       = 2 * time.Minute        // a reading
	slowLoadThreshold = 100 * time.Millisecond // after such a reading nobody rests
)

// LoadFunc reads a T, as long as its context lasts: longer than the request that gave it.
type LoadFunc[T any] func(context.Context, *space.FS) (T, error)

// Cache keeps one T for each person, space and language. It is safe for concurrent use.
type Cache[T any] struct {
	now            func() time.Time
	maxAge         time.Duration // without word of a change: a box that has no copy of the space gets none
	cooldownFactor time.Duration // so many times as long as a reading took: an import changes the space all night

	mu      sync.Mutex // guards kept and what it points to
	entries map[cacheKey]*cacheEntry[T]
}

type cacheKey struct {
	user       ident.AccountID
	shard      ident.ShardID
	translator *i18n.Translator
}

// NewCache returns a Reader that believes a reading for maxAge, unless the space tells of a change,
// and rests so many times as long as a slow one took. now has a monotonic reading.
func NewCache[T any](now func() time.Time, maxAge time.Duration, cooldownFactor int) *Cache[T] {
	return &Cache[T]{now: now, maxAge: maxAge, cooldownFactor: time.Duration(cooldownFactor), entries: map[cacheKey]*cacheEntry[T]{}}
}

type cacheEntry[T any] struct {
	value        T
	hasValue     bool
	err          error
	changed      <-chan struct{}
	loadedAt     time.Time
	loadDuration time.Duration
	loadDone     chan struct{} // closed at the end of the reading that is under way; nil: none is
}

// ListForUser returns what is known of the space of whoever has this view; nobody may change it. It waits
// for a new reading only as long as ctx lasts, and then returns the one before. Without one, the
// error is that of the last reading, or else that of ctx.
func (r *Cache[T]) ListForUser(ctx context.Context, fs *space.FS, load LoadFunc[T]) (T, error) {
	k, running := r.refreshIfDue(ctx, fs, load)
	if running != nil {
		select {
		case <-running:
		case <-ctx.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case k.hasValue:
		return k.value, nil
	case k.err != nil:
		return k.value, k.err
	}
	return k.value, ctx.Err()
}

// InvalidateUser is for whoever has just changed something, and wants to see it.
func (r *Cache[T]) InvalidateUser(user ident.AccountID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.entries, func(a cacheKey, _ *cacheEntry[T]) bool { return a.user == user })
}

// refreshIfDue begins a reading if one is due.
func (r *Cache[T]) refreshIfDue(ctx context.Context, fs *space.FS, load LoadFunc[T]) (*cacheEntry[T], <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := cacheKey{fs.Account(), fs.Identity().Shard, i18n.FromContext(ctx)}
	k, ok := r.entries[key]
	if !ok {
		k = &cacheEntry[T]{}
		r.entries[key] = k
	}
	if !ok || k.loadDone == nil && r.isRefreshDue(k) {
		k.loadDone = make(chan struct{})
		go r.loadEntry(context.WithoutCancel(ctx), fs, load, k) // it ends after loadTimeout
	}
	return k, k.loadDone
}

func (r *Cache[T]) isRefreshDue(k *cacheEntry[T]) bool {
	age := r.now().Sub(k.loadedAt)
	switch {
	case k.err != nil:
		return age >= retryDelay
	case k.loadDuration > slowLoadThreshold && age < min(r.cooldownFactor*k.loadDuration, time.Minute):
		return false
	}
	select {
	case <-k.changed:
		return true
	default:
		return age >= r.maxAge
	}
}

func (r *Cache[T]) loadEntry(ctx context.Context, fs *space.FS, load LoadFunc[T], k *cacheEntry[T]) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	start, changed := r.now(), fs.Changed() // before it is read
	value, err := load(ctx, fs)
	r.mu.Lock()
	defer r.mu.Unlock()
	if k.err = err; err == nil {
		k.value, k.hasValue = value, true
	}
	k.changed, k.loadedAt = changed, r.now()
	k.loadDuration = k.loadedAt.Sub(start)
	close(k.loadDone)
	k.loadDone = nil
}

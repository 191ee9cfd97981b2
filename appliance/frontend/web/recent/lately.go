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
	retryAfter = 5 * time.Second        // a reading that did not succeed
	giveUp     = 2 * time.Minute        // a reading
	quick      = 100 * time.Millisecond // after such a reading nobody rests
)

// Look reads a T, as long as its context lasts: longer than the request that gave it.
type Look[T any] func(context.Context, *space.FS) (T, error)

// Reader keeps one T for each person, space and language. It is safe for concurrent use.
type Reader[T any] struct {
	now      func() time.Time
	rightFor time.Duration // without word of a change: a box that has no copy of the space gets none
	rest     time.Duration // so many times as long as a reading took: an import changes the space all night

	mu   sync.Mutex // guards kept and what it points to
	kept map[asker]*reading[T]
}

type asker struct {
	who ident.AccountID
	of  ident.ShardID
	in  *i18n.Words
}

// New returns a Reader that believes a reading for rightFor, unless the space tells of a change,
// and rests so many times as long as a slow one took. now has a monotonic reading.
func New[T any](now func() time.Time, rightFor time.Duration, rest int) *Reader[T] {
	return &Reader[T]{now: now, rightFor: rightFor, rest: time.Duration(rest), kept: map[asker]*reading[T]{}}
}

type reading[T any] struct {
	value   T
	known   bool
	err     error
	changed <-chan struct{}
	ended   time.Time
	took    time.Duration
	running chan struct{} // closed at the end of the reading that is under way; nil: none is
}

// Of returns what is known of the space of whoever has this view; nobody may change it. It waits
// for a new reading only as long as ctx lasts, and then returns the one before. Without one, the
// error is that of the last reading, or else that of ctx.
func (r *Reader[T]) Of(ctx context.Context, fs *space.FS, look Look[T]) (T, error) {
	k, running := r.renew(ctx, fs, look)
	if running != nil {
		select {
		case <-running:
		case <-ctx.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case k.known:
		return k.value, nil
	case k.err != nil:
		return k.value, k.err
	}
	return k.value, ctx.Err()
}

// Forget is for whoever has just changed something, and wants to see it.
func (r *Reader[T]) Forget(who ident.AccountID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.kept, func(a asker, _ *reading[T]) bool { return a.who == who })
}

// renew begins a reading if one is due.
func (r *Reader[T]) renew(ctx context.Context, fs *space.FS, look Look[T]) (*reading[T], <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := asker{fs.Account(), fs.Identity().Shard, i18n.In(ctx)}
	k, had := r.kept[key]
	if !had {
		k = &reading[T]{}
		r.kept[key] = k
	}
	if !had || k.running == nil && r.due(k) {
		k.running = make(chan struct{})
		go r.read(context.WithoutCancel(ctx), fs, look, k) // it ends after giveUp
	}
	return k, k.running
}

func (r *Reader[T]) due(k *reading[T]) bool {
	age := r.now().Sub(k.ended)
	switch {
	case k.err != nil:
		return age >= retryAfter
	case k.took > quick && age < min(r.rest*k.took, time.Minute):
		return false
	}
	select {
	case <-k.changed:
		return true
	default:
		return age >= r.rightFor
	}
}

func (r *Reader[T]) read(ctx context.Context, fs *space.FS, look Look[T], k *reading[T]) {
	ctx, end := context.WithTimeout(ctx, giveUp)
	defer end()
	begun, changed := r.now(), fs.Changed() // before it is read
	value, err := look(ctx, fs)
	r.mu.Lock()
	defer r.mu.Unlock()
	if k.err = err; err == nil {
		k.value, k.known = value, true
	}
	k.changed, k.ended = changed, r.now()
	k.took = k.ended.Sub(begun)
	close(k.running)
	k.running = nil
}

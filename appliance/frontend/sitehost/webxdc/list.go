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
	// lookEvery is how often a box looks without having heard of a change: one without a copy hears of none.
	lookEvery = time.Second
	// owedFor is how long an update whose bytes are at no box in reach stays out of the order.
	owedFor = time.Minute
)

// entry is what a box remembers of an update. It never changes.
type entry struct {
	key
	version catalog.WriteID
	size    int64
	// at is the file's own time, later than that of all which its house knew; came is when it was stored.
	// Both are Unix milliseconds.
	at, came int64
}

// earlier sorts an update behind those that its writer can have seen.
func earlier(a, b *entry) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.id, b.id)) }

// shelf is one of the small folders.
type shelf struct {
	digest  catalog.Digest
	entries map[key]*entry
}

// state is what a site has in one moment.
type state struct {
	order order
	// begun is the time of begunFile, zero without one.
	begun int64
}

// list is what this box knows of the updates of one site. All visitors share it.
type list struct {
	now  func() time.Time
	used time.Time // guarded by the Server's mu
	apps apps

	turn    chan struct{} // holds a value while somebody looks, and guards the next four
	shelves map[string]shelf
	digest  catalog.Digest
	changed <-chan struct{}
	looked  time.Time

	mu sync.Mutex
	state
	owed map[*entry]time.Time // until when
}

func newList(now func() time.Time) *list {
	return &list{now: now, turn: make(chan struct{}, 1), owed: map[*entry]time.Time{}}
}

// current returns what the site has now.
func (l *list) current(ctx context.Context, files *space.FS) (state, error) {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return state{}, ctx.Err()
	}
	if l.stale() {
		changed, looked := files.Changed(), l.now()
		if err := l.look(ctx, files); err != nil {
			l.looked = time.Time{}
			return state{}, err
		}
		l.changed, l.looked = changed, looked
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for e, until := range l.owed {
		if l.now().After(until) {
			delete(l.owed, e)
			l.order = l.order.with(e)
		}
	}
	return l.state, nil
}

func (l *list) stale() bool {
	select {
	case <-l.changed:
		return true
	default:
		return l.now().Sub(l.looked).Abs() >= lookEvery
	}
}

// look reads what has changed. It changes nothing unless it has read all of it.
func (l *list) look(ctx context.Context, files *space.FS) error {
	data, err := listed(ctx, files, site.Data)
	if err != nil {
		return err
	}
	top, begun := data[folder], max(data[begunFile].ModTime.UnixMilli(), 0)
	shelves := l.shelves
	if !same(top.Digest, l.digest) {
		if shelves, err = l.readShelves(ctx, files); err != nil {
			return err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.adopt(shelves)
	l.digest, l.begun = top.Digest, begun
	return nil
}

func same(a, b catalog.Digest) bool { return a == b && a != catalog.Digest{} }

// readShelves reads those that have changed, and again while that goes on: else an answer to an update might be
// found without that update, and be given first.
func (l *list) readShelves(ctx context.Context, files *space.FS) (map[string]shelf, error) {
	known := l.shelves
	for round, still := 0, false; round < 4 && !still; round++ {
		dirs, err := listed(ctx, files, folder)
		if err != nil {
			return nil, err
		}
		found := map[string]shelf{}
		still = true
		for p, dir := range dirs {
			if found[p] = known[p]; same(dir.Digest, known[p].digest) || !dir.Dir {
				continue
			}
			still = false
			if found[p], err = readShelf(ctx, files, dir, l.shelves[p]); err != nil {
				return nil, err
			}
		}
		known = found
	}
	return known, nil
}

func readShelf(ctx context.Context, files *space.FS, dir space.Info, before shelf) (shelf, error) {
	all, err := listed(ctx, files, dir.Path)
	s := shelf{dir.Digest, make(map[key]*entry, len(all))}
	for _, file := range all {
		k, ok := keyOf(file)
		if e := before.entries[k]; e != nil && e.version == file.Version {
			s.entries[k] = e
		} else if ok {
			s.entries[k] = &entry{k, file.Version, file.Size, file.ModTime.UnixMilli(), file.Created.UnixMilli()}
		}
	}
	return s, err
}

// adopt takes what has gone out of the order, and puts what is new at its end.
func (l *list) adopt(shelves map[string]shelf) {
	gone := map[*entry]bool{}
	for _, e := range lacking(l.shelves, shelves) {
		gone[e] = true
	}
	if len(gone) > 0 {
		l.order = l.order.only(func(e *entry) bool { return !gone[e] })
		maps.DeleteFunc(l.owed, func(e *entry, _ time.Time) bool { return gone[e] })
	}
	for _, e := range slices.SortedFunc(slices.Values(lacking(shelves, l.shelves)), earlier) {
		l.order = l.order.with(e)
	}
	l.shelves = shelves
}

// lacking returns the entries of some shelves that others have not.
func lacking(some, others map[string]shelf) (entries []*entry) {
	for p, s := range some {
		other := others[p]
		if same(s.digest, other.digest) {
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

// putOff takes an update that cannot be read out of the order, so that it holds up no other. It comes again.
func (l *list) putOff(e *entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if rest := l.order.only(func(o *entry) bool { return o != e }); len(rest) < len(l.order) {
		l.order, l.owed[e] = rest, l.now().Add(owedFor)
	}
}

// listed returns what is in a folder by its paths; nothing when there is no such folder.
func listed(ctx context.Context, files *space.FS, dir string) (map[string]space.Info, error) {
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

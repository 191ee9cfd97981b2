package photos

import (
	"context"
	"errors"
	"slices"
	"sync"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/files/space"
)

func enter(ctx context.Context, room chan<- struct{}) error {
	select {
	case room <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func leave(room <-chan struct{}) { <-room }

// picture names one that is made of a version.
type picture struct {
	space  space.Identity
	key    thumbstore.Key
	screen bool // else its print
}

// errGaveWay ends what is done ahead of time, for somebody who waits.
var errGaveWay = errors.New("gave way")

// turns lets work that nobody waits for run one at a time, and only while nobody waits for other.
type turns struct {
	spare chan struct{} // full while such work runs, or is the next

	mu      sync.Mutex // guards what follows
	waiting int
	nobody  chan struct{} // closed while waiting is zero
	running picture
	stop    context.CancelCauseFunc // of running; nil: nothing runs
}

func newTurns() *turns {
	t := &turns{spare: make(chan struct{}, 1), nobody: make(chan struct{})}
	close(t.nobody)
	return t
}

// now runs work for somebody who waits. Other work ends for it, unless that makes the same picture.
func (t *turns) now(ctx context.Context, p picture, work func(context.Context) error) error {
	t.mu.Lock()
	if t.waiting++; t.waiting == 1 {
		t.nobody = make(chan struct{})
	}
	if t.stop != nil && t.running != p {
		t.stop(errGaveWay)
	}
	t.mu.Unlock()
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.waiting--; t.waiting == 0 {
			close(t.nobody)
		}
	}()
	return work(ctx)
}

// later runs work when there is time, and again if it had to give way.
func (t *turns) later(ctx context.Context, p picture, work func(context.Context) error) error {
	if err := enter(ctx, t.spare); err != nil {
		return err
	}
	defer leave(t.spare)
	for {
		try, stop := context.WithCancelCause(ctx)
		err := t.begin(ctx, p, stop)
		if err == nil {
			err = work(try)
		}
		t.mu.Lock()
		t.stop = nil
		t.mu.Unlock()
		if stop(nil); err == nil || context.Cause(try) != errGaveWay {
			return err
		}
	}
}

// begin waits until nobody does.
func (t *turns) begin(ctx context.Context, p picture, stop context.CancelCauseFunc) error {
	for ctx.Err() == nil {
		t.mu.Lock()
		free, nobody := t.waiting == 0, t.nobody
		if free {
			t.running, t.stop = p, stop
		}
		t.mu.Unlock()
		if free {
			return nil
		}
		select {
		case <-nobody:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// What the pictures that are on no shelf may take of the memory.
const (
	recentBytes = 8 << 20
	recentCount = 1024
)

// recent keeps the last pictures that are on no shelf: those of screens, and the prints of
// spaces that are elsewhere.
type recent struct {
	mu    sync.Mutex
	kept  []kept // the last one used is the last
	bytes int
}

type kept struct {
	picture
	jpeg []byte
}

func (r *recent) get(p picture) (jpeg []byte, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if jpeg, ok = r.take(p); ok {
		r.add(p, jpeg)
	}
	return jpeg, ok
}

func (r *recent) put(p picture, jpeg []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.take(p)
	r.add(p, jpeg)
	for r.bytes > recentBytes || len(r.kept) > recentCount {
		r.take(r.kept[0].picture)
	}
}

func (r *recent) add(p picture, jpeg []byte) {
	r.kept, r.bytes = append(r.kept, kept{p, jpeg}), r.bytes+len(jpeg)
}

func (r *recent) take(p picture) ([]byte, bool) {
	i := slices.IndexFunc(r.kept, func(k kept) bool { return k.key == p.key && k.picture == p })
	if i < 0 {
		return nil, false
	}
	jpeg := r.kept[i].jpeg
	r.kept, r.bytes = slices.Delete(r.kept, i, i+1), r.bytes-len(jpeg)
	return jpeg, true
}

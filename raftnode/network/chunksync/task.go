package chunksync

import (
	"fmt"
	"slices"
	"sync"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// task is what one Fetch still wants, and who may have it.
//
// Invariant: a chunk in wants is in fresh or in open.
type task struct {
	from   []ident.BoxID
	claims *claims
	done   func(chunk.Hash)
	over   chan struct{} // closed when nothing is left to do

	calling sync.Mutex // held while done is called

	mu      sync.Mutex            // guards all below
	fresh   []chunk.Hash          // not looked at yet
	open    []chunk.Hash          // somebody is asked for them, or was
	wants   map[chunk.Hash][]bool // the holders that do not have it
	staying []bool                // holders that may still bring something
	lost    int                   // chunks that no holder can bring
	errs    []error
	failed  error // of this box
	ended   bool
}

func newTask(from []ident.BoxID, c *claims, done func(chunk.Hash)) *task {
	return &task{
		from: from, claims: c, done: done, over: make(chan struct{}),
		wants: make(map[chunk.Hash][]bool), staying: slices.Repeat([]bool{true}, len(from)),
	}
}

// add names a chunk that is not here, before the work begins.
func (t *task) add(h chunk.Hash) {
	t.fresh = append(t.fresh, h)
	t.wants[h] = make([]bool, len(t.from))
}

// next claims something for holder i; fresh chunks first. The caller releases the claim.
func (t *task) next(i int) (h chunk.Hash, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended {
		return h, false
	}
	for len(t.fresh) > 0 {
		h, t.fresh = t.fresh[0], t.fresh[1:]
		if t.open = append(t.open, h); t.claims.take(h, t.from[i]) {
			return h, true
		}
	}
	for _, h := range t.open {
		if !t.wants[h][i] && t.claims.take(h, t.from[i]) {
			return h, true
		}
	}
	return h, false
}

// lacks says that holder i does not have the chunk.
func (t *task) lacks(i int, h chunk.Hash) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if lacks := t.wants[h]; lacks != nil {
		lacks[i] = true
	}
	t.settle()
}

// leave says that holder i brings nothing more.
func (t *task) leave(i int, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.staying[i] = false
	if err != nil && !t.ended {
		t.errs = append(t.errs, err)
	}
	t.settle()
}

// fail ends the task with an error of this box.
func (t *task) fail(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failed == nil {
		t.failed = err
	}
	t.settle()
}

// look ends a task that has nothing to do from the start.
func (t *task) look() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.settle()
}

// needs reports whether a chunk is still wanted.
func (t *task) needs(h chunk.Hash) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.wants[h] != nil
}

// arrived says that a chunk is here.
func (t *task) arrived(h chunk.Hash) {
	t.mu.Lock()
	_, wanted := t.wants[h]
	delete(t.wants, h)
	t.open = slices.DeleteFunc(t.open, func(g chunk.Hash) bool { return g == h })
	t.settle()
	t.mu.Unlock()
	if wanted {
		t.call(h)
	}
}

// call tells the caller of Fetch, who is not called again before it returns.
func (t *task) call(h chunk.Hash) {
	t.calling.Lock()
	defer t.calling.Unlock()
	t.done(h)
}

// settle finds what no holder can bring, and ends the task when nothing is left. t.mu is held.
func (t *task) settle() {
	if t.ended {
		return
	}
	if !slices.Contains(t.staying, true) {
		t.open, t.fresh = append(t.open, t.fresh...), nil
	}
	if len(t.fresh) == 0 {
		t.open = slices.DeleteFunc(t.open, t.hopeless)
	}
	if len(t.wants) == 0 || t.failed != nil {
		t.ended = true
		close(t.over)
	}
}

// hopeless reports and counts a chunk that no staying holder may have. t.mu is held.
func (t *task) hopeless(h chunk.Hash) bool {
	for i, staying := range t.staying {
		if staying && !t.wants[h][i] {
			return false
		}
	}
	delete(t.wants, h)
	t.lost++
	return true
}

// result is the error of the whole; cancelled is that of the caller's context.
func (t *task) result(cancelled error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.failed != nil:
		return t.failed
	case cancelled != nil && (t.lost > 0 || len(t.wants) > 0):
		return cancelled
	case t.lost > 0:
		return fmt.Errorf("%d chunks: %w", t.lost, unlessMissing(t.errs))
	}
	return nil
}

package raftnode

import (
	"context"
	"sync"
	"time"
)

// workQueue is an unbounded queue of work for one goroutine: put never blocks, so two
// goroutines that hand each other work cannot lock each other up. What is put in
// is bounded by who puts: raft's own flow control, one fsync batch, the callers.
type workQueue struct {
	mu      sync.Mutex
	pending []func()
	ready   chan struct{} // holds a token while work is not empty
}

func newWorkQueue() *workQueue { return &workQueue{ready: make(chan struct{}, 1)} }

func (m *workQueue) put(f func()) {
	m.mu.Lock()
	m.pending = append(m.pending, f)
	m.mu.Unlock()
	select {
	case m.ready <- struct{}{}:
	default:
	}
}

// drain returns everything put so far, in order.
func (m *workQueue) drain() []func() {
	m.mu.Lock()
	defer m.mu.Unlock()
	work := m.pending
	m.pending = nil
	return work
}

// callOn has the goroutine of a mailbox call fn, and waits for what it returns. When ctx ends first, fn is called all the same.
func callOn[T any](ctx context.Context, m *workQueue, fn func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	got := make(chan result, 1)
	m.put(func() {
		value, err := fn()
		got <- result{value, err}
	})
	select {
	case a := <-got:
		return a.value, a.err
	case <-ctx.Done():
		return *new(T), ctx.Err()
	}
}

// callOnAndAwait is ask for work that says by itself when it is done, once.
func callOnAndAwait(ctx context.Context, m *workQueue, begin func(done func(error))) error {
	got := make(chan error, 1)
	m.put(func() { begin(func(err error) { got <- err }) })
	select {
	case err := <-got:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// sleepCtx waits for a time, and is false when ctx has ended.
func sleepCtx(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

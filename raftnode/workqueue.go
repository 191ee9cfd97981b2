package raftnode

import (
	"context"
	"sync"
	"time"

	"redhen/provision/sleep"
)

// workQueue is an unbounded queue of work for one goroutine. Because put never blocks, two
// goroutines that hand each other work cannot deadlock. The queue stays small in practice, because
// its producers are limited by Raft's own flow control, the size of one fsync batch, and the number
// of callers.
type workQueue struct {
	mu      sync.Mutex
	pending []func()
	ready   chan struct{} // holds a token while pending is not empty
}

func newWorkQueue() *workQueue { return &workQueue{ready: make(chan struct{}, 1)} }

func (q *workQueue) put(f func()) {
	q.mu.Lock()
	q.pending = append(q.pending, f)
	q.mu.Unlock()
	sleep.Wake(q.ready)
}

// drain removes and returns all queued work, in order.
func (q *workQueue) drain() []func() {
	q.mu.Lock()
	defer q.mu.Unlock()
	work := q.pending
	q.pending = nil
	return work
}

// callOnQueue runs fn on the goroutine that serves the queue, and waits for the result. If ctx ends
// first, fn is still called.
func callOnQueue[T any](ctx context.Context, m *workQueue, fn func() (T, error)) (T, error) {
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

// callOnQueueAndAwaitDone is like [callOnQueue] for work that reports its own completion by calling done exactly
// once.
func callOnQueueAndAwaitDone(ctx context.Context, m *workQueue, begin func(done func(error))) error {
	got := make(chan error, 1)
	m.put(func() { begin(func(err error) { got <- err }) })
	select {
	case err := <-got:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// sleepCtx sleeps for d. It returns false if ctx has ended.
func sleepCtx(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

package raftnode

import (
	"context"
	"sync"
	"time"
)

// mail is an unbounded queue of work for one goroutine: put never blocks, so two
// goroutines that hand each other work cannot lock each other up. What is put in
// is bounded by who puts: raft's own flow control, one fsync batch, the callers.
type mail struct {
	mu    sync.Mutex
	work  []func()
	ready chan struct{} // holds a token while work is not empty
}

func newMail() *mail { return &mail{ready: make(chan struct{}, 1)} }

func (m *mail) put(f func()) {
	m.mu.Lock()
	m.work = append(m.work, f)
	m.mu.Unlock()
	select {
	case m.ready <- struct{}{}:
	default:
	}
}

// take returns everything put so far, in order.
func (m *mail) take() []func() {
	m.mu.Lock()
	defer m.mu.Unlock()
	work := m.work
	m.work = nil
	return work
}

// ask has the goroutine of a mailbox call fn, and waits for what it returns. When ctx ends first, fn is called all the same.
func ask[T any](ctx context.Context, m *mail, fn func() (T, error)) (T, error) {
	type answer struct {
		value T
		err   error
	}
	got := make(chan answer, 1)
	m.put(func() {
		value, err := fn()
		got <- answer{value, err}
	})
	select {
	case a := <-got:
		return a.value, a.err
	case <-ctx.Done():
		return *new(T), ctx.Err()
	}
}

// await is ask for work that says by itself when it is done, once.
func await(ctx context.Context, m *mail, begin func(done func(error))) error {
	got := make(chan error, 1)
	m.put(func() { begin(func(err error) { got <- err }) })
	select {
	case err := <-got:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// pause waits for a time, and is false when ctx has ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

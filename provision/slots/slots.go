// Package slots limits how many connections, requests or bytes each client has at a time.
package slots

import (
	"context"
	"sync"
)

// Counter counts the slots that each key holds. The zero value is ready to use. It is safe for
// concurrent use.
type Counter[K comparable] struct {
	mu   sync.Mutex // guards held
	held map[K]int
}

// Acquire takes a slot for key, unless key holds limit or more. It never waits. Only the first call
// of release has an effect.
func (c *Counter[K]) Acquire(key K, limit int) (release func(), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held[key] >= limit {
		return nil, false
	}
	if c.held == nil {
		c.held = map[K]int{}
	}
	c.held[key]++
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.held[key]--; c.held[key] == 0 {
			delete(c.held, key)
		}
	}), true
}

// Acquire takes a slot of a semaphore by sending on it, or returns the error of ctx. The caller
// releases the slot by receiving from the semaphore.
func Acquire(ctx context.Context, semaphore chan<- struct{}) error {
	select {
	case semaphore <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

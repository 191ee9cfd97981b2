package shaper

import (
	"context"
	"net/netip"
	"sync"
	"time"
)

const (
	slotWaitTimeout = 20 * time.Second // for a place; then a visitor is told that the box is busy

	// Requests of sites that are under way or wait.
	maxRequests          = 2048
	maxRequestsPerSource = 256
	slotsPerSource       = 8 // answers for one address at a time
)

// Semaphore let so many work at once.
type Semaphore chan struct{}

// NewSemaphore returns n of them.
func NewSemaphore(n int) Semaphore { return make(Semaphore, n) }

// Do works in a place; ErrBusy when none gets free soon.
func (p Semaphore) Do(ctx context.Context, work func() error) error {
	release, err := p.acquire(ctx, slotWaitTimeout)
	if err != nil {
		return err
	}
	defer release()
	return work()
}

// acquire waits for a place. leave may be called more than once.
func (p Semaphore) acquire(ctx context.Context, timeout time.Duration) (release func(), err error) {
	select {
	case p <- struct{}{}:
		return sync.OnceFunc(func() { <-p }), nil
	case <-time.After(timeout):
		return nil, ErrBusy
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// requestCounter counts requests by where they come from: an address, or the /64 that one house has of IPv6.
type requestCounter struct {
	mu      sync.Mutex // guards what follows
	total   int
	sources map[netip.Prefix]*sourceState
}

type sourceState struct {
	requests int
	slots    Semaphore
}

// admit counts a request in, and returns the places of its source.
func (c *requestCounter) admit(from netip.Addr) (slots Semaphore, release func(), err error) {
	prefix, _ := from.WithZone("").Prefix(min(from.BitLen(), 64)) // no more bits than it has
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.sources[prefix]
	if c.total >= maxRequests || p != nil && p.requests >= maxRequestsPerSource {
		return nil, nil, ErrBusy
	}
	if c.sources == nil {
		c.sources = map[netip.Prefix]*sourceState{}
	}
	if p == nil {
		p = &sourceState{slots: NewSemaphore(slotsPerSource)}
		c.sources[prefix] = p
	}
	c.total++
	p.requests++
	return p.slots, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.total--
		if p.requests--; p.requests == 0 {
			delete(c.sources, prefix)
		}
	}, nil
}

package shaper

import (
	"context"
	"net/netip"
	"sync"
	"time"
)

const (
	inLineFor = 20 * time.Second // for a place; then a visitor is told that the box is busy

	// Requests of sites that are under way or wait.
	maxCrowd      = 2048
	maxFromSource = 256
	sourcePlaces  = 8 // answers for one address at a time
)

// Places let so many work at once.
type Places chan struct{}

// NewPlaces returns n of them.
func NewPlaces(n int) Places { return make(Places, n) }

// Do works in a place; ErrBusy when none gets free soon.
func (p Places) Do(ctx context.Context, work func() error) error {
	leave, err := p.take(ctx, inLineFor)
	if err != nil {
		return err
	}
	defer leave()
	return work()
}

// take waits for a place. leave may be called more than once.
func (p Places) take(ctx context.Context, patience time.Duration) (leave func(), err error) {
	select {
	case p <- struct{}{}:
		return sync.OnceFunc(func() { <-p }), nil
	case <-time.After(patience):
		return nil, ErrBusy
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// crowd counts requests by where they come from: an address, or the /64 that one house has of IPv6.
type crowd struct {
	mu      sync.Mutex // guards what follows
	all     int
	sources map[netip.Prefix]*party
}

type party struct {
	n      int
	places Places
}

// enter counts a request in, and returns the places of its source.
func (c *crowd) enter(from netip.Addr) (own Places, leave func(), err error) {
	at, _ := from.WithZone("").Prefix(min(from.BitLen(), 64)) // no more bits than it has
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.sources[at]
	if c.all >= maxCrowd || p != nil && p.n >= maxFromSource {
		return nil, nil, ErrBusy
	}
	if c.sources == nil {
		c.sources = map[netip.Prefix]*party{}
	}
	if p == nil {
		p = &party{places: NewPlaces(sourcePlaces)}
		c.sources[at] = p
	}
	c.all++
	p.n++
	return p.places, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.all--
		if p.n--; p.n == 0 {
			delete(c.sources, at)
		}
	}, nil
}

package shaper

import (
	"sync"
	"time"

	"redhen/provision/slots"
)

const (
	slotWaitTimeout     = 20 * time.Second // after this wait, a visitor is told that the box is busy
	maxWaitingTransfers = 256

	// Limits on the site requests that are running or waiting.
	maxActiveRequests           = 2048
	maxActiveRequestsPerIP      = 256
	maxConcurrentResponsesPerIP = 8 // concurrent responses of a site to one visitor
)

// NewTransferPool returns a pool of n slots for visitors that hold them while data is transferred.
// Its queue is short, because waiting requests occupy connections.
func NewTransferPool(n int) *slots.Pool {
	return slots.NewPool(n, maxWaitingTransfers, slotWaitTimeout)
}

// NewWorkPool returns a pool of n slots for work whose duration does not depend on the visitor.
func NewWorkPool(n int) *slots.Pool { return slots.NewPool(n, maxActiveRequests, slotWaitTimeout) }

// requestCounter counts the requests of each [slots.Client]. Its visitor is a user, an IPv4
// address, or the IPv6 /64 prefix that one household has.
type requestCounter struct {
	all *slots.Pool

	mu      sync.Mutex // guards the field below
	sources map[slots.Client]*sourceState
}

type sourceState struct {
	requestCount int
	responses    *slots.Pool
}

// admit counts a new request and returns the pool of its client. It returns ErrBusy if there are
// too many requests.
func (c *requestCounter) admit(from slots.Client) (responses *slots.Pool, release func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.sources[from]
	if p == nil {
		p = &sourceState{responses: slots.NewPool(maxConcurrentResponsesPerIP, maxActiveRequestsPerIP, responseSlotTimeout)}
	} else if p.requestCount >= maxActiveRequestsPerIP {
		return nil, nil, ErrBusy
	}
	leave, ok := c.all.TryAcquire(from)
	if !ok {
		return nil, nil, ErrBusy
	}
	c.sources[from] = p
	p.requestCount++
	return p.responses, func() {
		leave()
		c.mu.Lock()
		defer c.mu.Unlock()
		if p.requestCount--; p.requestCount == 0 {
			delete(c.sources, from)
		}
	}, nil
}

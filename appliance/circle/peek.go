package circle

import (
	"context"
	"errors"
	"sync"

	"redhen/provision/pair"
	"redhen/provision/ticket"
)

// ErrPeeking says that this box asks somebody already.
var ErrPeeking = errors.New("this box asks its friends already")

// peeking is one question at a time, which makes way as soon as the box joins in earnest.
type peeking struct {
	now sync.Mutex // held while the box asks, or joins

	mu      sync.Mutex // guards what follows
	joining int
	stop    func() // ends the question that is under way
}

// try begins a question, false while the box asks or joins.
func (p *peeking) try(stop func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.joining > 0 || !p.now.TryLock() {
		return false
	}
	p.stop = stop
	return true
}

// join ends the question that is under way, and lets none begin before done.
func (p *peeking) join() (done func()) {
	p.mu.Lock()
	p.joining++
	if p.stop != nil {
		p.stop()
	}
	p.mu.Unlock()
	p.now.Lock()
	return func() {
		p.now.Unlock()
		p.mu.Lock()
		p.joining--
		p.mu.Unlock()
	}
}

// Peek tells where an invite leads. Nobody is asked for anything, and nothing is changed.
func (c *Circle) Peek(ctx context.Context, text string) (pair.Seen, error) {
	if c.taken() {
		return pair.Seen{}, ErrInCircle
	}
	t, err := ticket.Parse(text)
	if err != nil {
		return pair.Seen{}, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if !c.peeking.try(stop) {
		return pair.Seen{}, ErrPeeking
	}
	defer c.peeking.now.Unlock()
	return pair.Look(ctx, pair.Joiner{Host: c.cfg.Host, Key: c.cfg.Key, Ticket: t, Logger: c.log})
}

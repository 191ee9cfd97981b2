package circle

import (
	"context"
	"errors"
	"sync"

	"redhen/provision/pair"
	"redhen/provision/ticket"
)

// ErrPreviewInProgress says that this box asks somebody already.
var ErrPreviewInProgress = errors.New("this box asks its friends already")

// previewLock is one question at a time, which makes way as soon as the box joins in earnest.
type previewLock struct {
	active sync.Mutex // held while the box asks, or joins

	mu            sync.Mutex // guards what follows
	pendingJoins  int
	cancelPreview func() // ends the question that is under way
}

// tryStartPreview begins a question, false while the box asks or joins.
func (p *previewLock) tryStartPreview(stop func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pendingJoins > 0 || !p.active.TryLock() {
		return false
	}
	p.cancelPreview = stop
	return true
}

// lockForJoin ends the question that is under way, and lets none begin before done.
func (p *previewLock) lockForJoin() (done func()) {
	p.mu.Lock()
	p.pendingJoins++
	if p.cancelPreview != nil {
		p.cancelPreview()
	}
	p.mu.Unlock()
	p.active.Lock()
	return func() {
		p.active.Unlock()
		p.mu.Lock()
		p.pendingJoins--
		p.mu.Unlock()
	}
}

// PreviewTicket tells where an invite leads. Nobody is asked for anything, and nothing is changed.
func (c *Circle) PreviewTicket(ctx context.Context, ticketText string) (pair.TicketPreview, error) {
	if c.hasEverJoined() {
		return pair.TicketPreview{}, ErrInCircle
	}
	t, err := ticket.Parse(ticketText)
	if err != nil {
		return pair.TicketPreview{}, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if !c.previewLock.tryStartPreview(stop) {
		return pair.TicketPreview{}, ErrPreviewInProgress
	}
	defer c.previewLock.active.Unlock()
	return pair.PreviewTicket(ctx, pair.Joiner{Host: c.cfg.Host, Key: c.cfg.Key, Ticket: t, Logger: c.log})
}

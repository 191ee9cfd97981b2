package raftnode

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// catchUpTimeout is longer than it takes to elect a leader, or to find that there is none.
	catchUpTimeout = 6 * time.Second
	// catchUpPause is how long CatchUp fails at once after it has timed out.
	catchUpPause = 10 * time.Second
)

// interruptions counts the events after which this box may lack committed writes: it was frozen,
// or another box fell silent or came back.
type interruptions struct {
	count    atomic.Uint64
	lastTick atomic.Pointer[time.Time]
}

// tick is called by the loop, which notices only afterwards that it was frozen.
func (i *interruptions) tick() {
	if i.frozen() {
		i.count.Add(1)
	}
	i.lastTick.Store(new(time.Now()))
}

func (i *interruptions) frozen() bool {
	last := i.lastTick.Load()
	return last == nil || time.Since(*last) > beatEvery+signSlack
}

// catchUp remembers the last barrier of a space.
type catchUp struct {
	mu       sync.Mutex // guards what follows
	passed   bool
	rep      *replica // nil where other boxes answered
	count    uint64   // of interruptions, when it began
	failedAt time.Time
}

// CatchUp waits until reads here show what the other houses have acknowledged. It returns ErrApart
// if that cannot be known within a few seconds; reads then work all the same.
//
// Unlike Barrier it asks no other box while nothing is in doubt, which is why it is not
// linearizable: a write that is still on its way here can be missed. It does ask after a start, a
// freeze, and a change in who is online. With forRead it also asks while the log here has entries
// that are not known to be committed.
func (s *Space) CatchUp(ctx context.Context, forRead bool) error {
	if s.Apart() {
		return ErrApart
	}
	frozen := s.interruptions.frozen() // first: the loop counts a freeze before it notes the tick
	rep, count := s.here(), s.interruptions.count.Load()
	c := &s.catchUp
	c.mu.Lock()
	same := c.rep == rep && c.count == count && !frozen
	passed, paused := same && c.passed, same && time.Since(c.failedAt) < catchUpPause
	c.mu.Unlock()
	// mutant: answer before catching up
	if passed && !(forRead && s.trailsOwnLog(ctx, rep)) {
		return nil
	}
	if paused {
		return ErrApart
	}
	err := s.barrierUnlessApart(ctx)
	if ctx.Err() == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.passed, c.rep, c.count, c.failedAt = err == nil, rep, count, (time.Time{}); err != nil && !s.Apart() {
			c.failedAt = time.Now()
		}
	}
	return err
}

// trailsOwnLog reports whether a follower has entries that its leader may have acknowledged.
func (s *Space) trailsOwnLog(ctx context.Context, rep *replica) bool {
	if rep == nil {
		return false
	}
	trails, err := ask(ctx, s.mail, func() (bool, error) {
		g := s.loop.groupOf(rep)
		return g != nil && !g.leads() && rep.Applied() < g.tail, nil
	})
	return trails || err != nil
}

// barrierUnlessApart is Barrier that gives up as soon as the space is known to be partitioned.
func (s *Space) barrierUnlessApart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	go func() { // ends with ctx
		for pause(ctx, s.cfg.Tick) && !s.Apart() {
		}
		cancel()
	}()
	if s.Barrier(ctx) != nil {
		return ErrApart
	}
	return nil
}

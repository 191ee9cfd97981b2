package raftnode

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// maxIdlePollInterval is the longest pause of a background loop. It covers events that raise no
// signal, such as a deadline passing or another program filling the disk.
const maxIdlePollInterval = time.Minute

// activitySignal lets the background loops sleep while nothing happens on the box. It is raised
// when a replica applies an entry or changes its phase, the circle state is reconciled, a chunk is
// stored, a branch is opened, or watermarks or capacities change. Its methods are safe for
// concurrent use.
type activitySignal struct {
	tickOrigin  time.Time    // all intervals count from here, so that the loops wake the box together
	wakeupCount atomic.Int64 // total number of wake-ups so far

	mu     sync.Mutex    // guards raised; no other lock is acquired while it is held
	raised chan struct{} // nil while no goroutine has asked for it
}

func (s *activitySignal) raise() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.raised != nil {
		close(s.raised)
		s.raised = nil
	}
}

// next returns a channel that is closed at the next raise. A caller that gets the channel before a
// check misses no activity during that check.
func (s *activitySignal) next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.raised == nil {
		s.raised = make(chan struct{})
	}
	return s.raised
}

// poll calls check at the given interval, like a ticker, until ctx ends. After check reports that
// it has nothing left to do, ticks are skipped until there is activity or [maxIdlePollInterval] has
// passed.
func (s *activitySignal) poll(ctx context.Context, interval time.Duration, check func() (again bool)) {
	for activity := (<-chan struct{})(nil); s.wait(ctx, interval, activity, nil); {
		if activity = s.next(); check() {
			activity = nil
		}
	}
}

// wait waits for activity, unless that channel is nil, and then for the next tick. The channel
// immediate ends both waits. It returns false if ctx has ended.
func (s *activitySignal) wait(ctx context.Context, interval time.Duration, activity, immediate <-chan struct{}) bool {
	tick := s.nextTick(interval)
	if activity != nil {
		tick = s.nextTick(maxIdlePollInterval)
	}
	select {
	case <-activity:
		return s.wait(ctx, interval, nil, immediate)
	case <-ctx.Done():
	case <-immediate:
	case <-tick:
	}
	s.wakeupCount.Add(1)
	return ctx.Err() == nil
}

func (s *activitySignal) nextTick(interval time.Duration) <-chan time.Time {
	return time.After(interval - time.Since(s.tickOrigin)%interval)
}

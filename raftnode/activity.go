package raftnode

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// maxIdlePollInterval is the longest pause of a part that looks after something. It is for what nobody
// tells of: a time has come, another program has filled the disk.
const maxIdlePollInterval = time.Minute

// activitySignal lets the parts that look after things rest while nothing happens at the box. It is raised when a replica has
// applied something or is in another phase, the circle is followed, a chunk has come, a branch is opened, or
// there is news of counts and room. Its methods are safe for concurrent use.
type activitySignal struct {
	epoch   time.Time    // all periods count from here, so that parts wake the box together
	wakeups atomic.Int64 // so far

	mu     sync.Mutex    // guards raised; no other lock is taken under it
	raised chan struct{} // nil while nobody has asked
}

func (s *activitySignal) raise() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.raised != nil {
		close(s.raised)
		s.raised = nil
	}
}

// next is closed at the next raise. Taken before a look, it misses nothing that comes during it.
func (s *activitySignal) next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.raised == nil {
		s.raised = make(chan struct{})
	}
	return s.raised
}

// poll calls look as a ticker would, until ctx ends. After a look that says it has nothing left to do,
// it leaves the ticks out until something stirs.
func (s *activitySignal) poll(ctx context.Context, interval time.Duration, check func() (again bool)) {
	for activity := (<-chan struct{})(nil); s.wait(ctx, interval, activity, nil); {
		if activity = s.next(); check() {
			activity = nil
		}
	}
}

// wait waits for stirred, unless that is nil, and then for the next tick; concurrency ends both. It is false when ctx has ended.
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
	s.wakeups.Add(1)
	return ctx.Err() == nil
}

func (s *activitySignal) nextTick(interval time.Duration) <-chan time.Time {
	return time.After(interval - time.Since(s.epoch)%interval)
}

package raftnode

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// lookAnyway is the longest pause of a part that looks after something. It is for what nobody
// tells of: a time has come, another program has filled the disk.
const lookAnyway = time.Minute

// stir lets the parts that look after things rest while nothing happens at the box. It is raised when a replica has
// applied something or is in another phase, the circle is followed, a chunk has come, a branch is opened, or
// there is news of counts and room. Its methods are safe for concurrent use.
type stir struct {
	began time.Time    // all periods count from here, so that parts wake the box together
	looks atomic.Int64 // so far

	mu     sync.Mutex    // guards raised; no other lock is taken under it
	raised chan struct{} // nil while nobody has asked
}

func (s *stir) raise() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.raised != nil {
		close(s.raised)
		s.raised = nil
	}
}

// next is closed at the next raise. Taken before a look, it misses nothing that comes during it.
func (s *stir) next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.raised == nil {
		s.raised = make(chan struct{})
	}
	return s.raised
}

// keepLooking calls look as a ticker would, until ctx ends. After a look that says it has nothing left to do,
// it leaves the ticks out until something stirs.
func (s *stir) keepLooking(ctx context.Context, every time.Duration, look func() (again bool)) {
	for stirred := (<-chan struct{})(nil); s.wait(ctx, every, stirred, nil); {
		if stirred = s.next(); look() {
			stirred = nil
		}
	}
}

// wait waits for stirred, unless that is nil, and then for the next tick; atOnce ends both. It is false when ctx has ended.
func (s *stir) wait(ctx context.Context, every time.Duration, stirred, atOnce <-chan struct{}) bool {
	tick := s.tick(every)
	if stirred != nil {
		tick = s.tick(lookAnyway)
	}
	select {
	case <-stirred:
		return s.wait(ctx, every, nil, atOnce)
	case <-ctx.Done():
	case <-atOnce:
	case <-tick:
	}
	s.looks.Add(1)
	return ctx.Err() == nil
}

func (s *stir) tick(every time.Duration) <-chan time.Time {
	return time.After(every - time.Since(s.began)%every)
}

package transport

import (
	"sync"
	"time"
)

// Priority says whose bulk goes first where the line has not room for all. A lower rank does not
// stop meanwhile, but trickles.
type Priority uint8

const (
	PriorityBackground  Priority = iota // a further copy, for which nobody waits
	PriorityNormal                      // a write on its way to a second house; and any stream of which nothing else is said
	PriorityInteractive                 // somebody waits to read it
)

// SetPriority gives a rank to what is written to a stream from now on. A Mesh knows none.
func SetPriority(s Stream, r Priority) {
	if s, ok := s.(*pacedStream); ok {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.priority = r
	}
}

// maxYieldTime is how long one piece gives way.
func (r Priority) maxYieldTime() time.Duration {
	if r == PriorityBackground {
		return time.Second
	}
	return 100 * time.Millisecond
}

// priorityHoldTime is for how long after a write: the next chunk is read from the disk meanwhile.
const priorityHoldTime = 20 * time.Millisecond

// priorityTracker knows of which ranks streams are writing.
type priorityTracker struct {
	mu           sync.Mutex // guards all below
	activeWrites [PriorityInteractive + 1]int
	lastWriteAt  [PriorityInteractive + 1]time.Time
}

// beginWrite notes a write until done is called.
func (t *priorityTracker) beginWrite(r Priority) (done func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.activeWrites[r]++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.activeWrites[r]--
		t.lastWriteAt[r] = time.Now()
	}
}

// isHigherPriorityActive reports whether it is the turn of a higher rank.
func (t *priorityTracker) isHigherPriorityActive(r Priority) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for r++; r <= PriorityInteractive; r++ {
		if t.activeWrites[r] > 0 || time.Since(t.lastWriteAt[r]) < priorityHoldTime {
			return true
		}
	}
	return false
}

// sharedUplink is what the bulk to all boxes shares.
type sharedUplink struct {
	limiter rateLimiter
	writers priorityTracker

	mu           sync.Mutex // guards all below
	queueEmptyAt time.Time  // when the queue of what has left is gone
	pausedUntil  time.Time  // until when
}

// recordSend notes a piece that leaves behind a queue, and returns how long it waits for the end of a rest.
func (u *sharedUplink) recordSend(now time.Time, queueDelay time.Duration) time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.queueEmptyAt = maxTime(u.queueEmptyAt, now.Add(2*max(queueDelay, targetQueueDelay)))
	return u.pausedUntil.Sub(now)
}

// pauseUntilDrained has all bulk rest until its queue is gone, and for so long at least; it returns after how long a marker
// has the line to itself. Else the queue of the bulk to one box would be taken for a part of the way to another.
func (u *sharedUplink) pauseUntilDrained(now time.Time, minPause time.Duration) time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.pausedUntil = maxTime(u.pausedUntil, maxTime(u.queueEmptyAt, now.Add(minPause)))
	return u.pausedUntil.Sub(now) - minProbeInterval
}

func maxTime(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

package p2ptransport

import (
	"sync"
	"time"

	"redhen/raftnode/network/transport"
)

// maxYieldTime returns the longest time for which one piece of a write with priority p waits for
// streams of higher priority.
func maxYieldTime(p transport.Priority) time.Duration {
	if p < transport.PriorityNormal {
		return time.Second
	}
	return 100 * time.Millisecond
}

// priorityHoldTime is how long a priority still counts as active after a write. It bridges the time
// in which the writer reads its next chunk from disk.
const priorityHoldTime = 20 * time.Millisecond

// priorityTracker tracks the priorities of the streams that are currently writing.
type priorityTracker struct {
	mu                         sync.Mutex // guards the fields below
	activeWriteCountByPriority [transport.PriorityInteractive + 1]int
	lastWriteAt                [transport.PriorityInteractive + 1]time.Time
}

// beginWrite records that a write of priority r is in progress until done is called.
func (t *priorityTracker) beginWrite(r transport.Priority) (done func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.activeWriteCountByPriority[r]++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.activeWriteCountByPriority[r]--
		t.lastWriteAt[r] = time.Now()
	}
}

// isHigherPriorityActive reports whether a stream with a priority above r is writing or has just
// written.
func (t *priorityTracker) isHigherPriorityActive(r transport.Priority) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for r++; r <= transport.PriorityInteractive; r++ {
		if t.activeWriteCountByPriority[r] > 0 || time.Since(t.lastWriteAt[r]) < priorityHoldTime {
			return true
		}
	}
	return false
}

// sharedUplink holds the state that is shared by the bulk data to all boxes.
type sharedUplink struct {
	limiter          rateLimiter
	writerPriorities priorityTracker

	mu           sync.Mutex // guards the fields below
	queueEmptyAt time.Time  // when the data sent so far is estimated to have left the router's queue
	pausedUntil  time.Time  // bulk data is paused until this time
}

// recordSend records that a segment of bulk data is being sent with the given queueing delay. If
// pauseUntilDrained has paused bulk data, it returns how long the segment must wait.
func (u *sharedUplink) recordSend(now time.Time, queueDelay time.Duration) time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.queueEmptyAt = maxTime(u.queueEmptyAt, now.Add(2*max(queueDelay, maxTargetDelay)))
	return u.pausedUntil.Sub(now)
}

// pauseUntilDrained pauses all bulk data until the uplink's queue is empty, and for at least
// minPause. It returns how long to wait before a delay probe has the uplink to itself. Without the
// pause, the time that a probe spends behind queued data for one box would be mistaken for part of
// the minimum network delay to another box.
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

package raftnode

import (
	"context"
	"slices"
	"sync"
	"time"
)

// sendWindow bounds the writes of a space that are sent side by side: initialSendWindow, and one more for each that was decided
// within sendWindowPeriod. So a wide line is filled after a round trip or two, and in front of a thin one, where
// beats wait with them, no more writes queue than it carries in that time. The zero value is ready, and safe for concurrent use.
type sendWindow struct {
	mu            sync.Mutex // guards what follows
	inFlight      int
	recentCommits []time.Time     // the oldest first
	waiters       []chan struct{} // each is closed when it is its turn
}

// acquire waits for a place, in the order of coming; false when ctx ends first.
func (w *sendWindow) acquire(ctx context.Context) bool {
	turn := make(chan struct{})
	w.mu.Lock()
	w.waiters = append(w.waiters, turn)
	w.admitWaiters()
	w.mu.Unlock()
	select {
	case <-turn:
		return true
	case <-ctx.Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.waiters, turn); i >= 0 {
		w.waiters = slices.Delete(w.waiters, i, i+1)
		return false
	}
	return true
}

// release gives a place back.
func (w *sendWindow) release(committed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.inFlight--
	if committed {
		w.recentCommits = append(w.recentCommits, time.Now())
	}
	w.admitWaiters()
}

// admitWaiters is called with mu held.
func (w *sendWindow) admitWaiters() {
	for len(w.recentCommits) > 0 && (initialSendWindow+len(w.recentCommits) > maxSendWindow || time.Since(w.recentCommits[0]) > sendWindowPeriod) {
		w.recentCommits = w.recentCommits[1:]
	}
	for len(w.waiters) > 0 && w.inFlight < initialSendWindow+len(w.recentCommits) {
		close(w.waiters[0])
		w.waiters, w.inFlight = w.waiters[1:], w.inFlight+1
	}
}

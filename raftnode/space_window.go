package raftnode

import (
	"context"
	"slices"
	"sync"
	"time"
)

// window bounds the writes of a space that are sent side by side: settleTogether, and one more for each that was decided
// within settleLately. So a wide line is filled after a round trip or two, and in front of a thin one, where
// beats wait with them, no more writes queue than it carries in that time. The zero value is ready, and safe for concurrent use.
type window struct {
	mu      sync.Mutex // guards what follows
	open    int
	decided []time.Time     // the oldest first
	waiting []chan struct{} // each is closed when it is its turn
}

// enter waits for a place, in the order of coming; false when ctx ends first.
func (w *window) enter(ctx context.Context) bool {
	turn := make(chan struct{})
	w.mu.Lock()
	w.waiting = append(w.waiting, turn)
	w.admit()
	w.mu.Unlock()
	select {
	case <-turn:
		return true
	case <-ctx.Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.waiting, turn); i >= 0 {
		w.waiting = slices.Delete(w.waiting, i, i+1)
		return false
	}
	return true
}

// leave gives a place back.
func (w *window) leave(decided bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open--
	if decided {
		w.decided = append(w.decided, time.Now())
	}
	w.admit()
}

// admit is called with mu held.
func (w *window) admit() {
	for len(w.decided) > 0 && (settleTogether+len(w.decided) > settleAtMost || time.Since(w.decided[0]) > settleLately) {
		w.decided = w.decided[1:]
	}
	for len(w.waiting) > 0 && w.open < settleTogether+len(w.decided) {
		close(w.waiting[0])
		w.waiting, w.open = w.waiting[1:], w.open+1
	}
}

package transport

import (
	"sync"
	"time"
)

// Rank says whose bulk goes first where the line has not room for all. A lower rank does not
// stop meanwhile, but trickles.
type Rank uint8

const (
	Behind  Rank = iota // a further copy, for which nobody waits
	Usual               // a write on its way to a second house; and any stream of which nothing else is said
	Awaited             // somebody waits to read it
)

// SetRank gives a rank to what is written to a stream from now on. A Mesh knows none.
func SetRank(s Stream, r Rank) {
	if s, ok := s.(*paced); ok {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.rank = r
	}
}

// patience is how long one piece gives way.
func (r Rank) patience() time.Duration {
	if r == Behind {
		return time.Second
	}
	return 100 * time.Millisecond
}

// turnLasts is for how long after a write: the next chunk is read from the disk meanwhile.
const turnLasts = 20 * time.Millisecond

// turns knows of which ranks streams are writing.
type turns struct {
	mu      sync.Mutex // guards all below
	writing [Awaited + 1]int
	wrote   [Awaited + 1]time.Time
}

// take notes a write until done is called.
func (t *turns) take(r Rank) (done func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writing[r]++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.writing[r]--
		t.wrote[r] = time.Now()
	}
}

// above reports whether it is the turn of a higher rank.
func (t *turns) above(r Rank) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for r++; r <= Awaited; r++ {
		if t.writing[r] > 0 || time.Since(t.wrote[r]) < turnLasts {
			return true
		}
	}
	return false
}

// uplink is what the bulk to all boxes shares.
type uplink struct {
	share share
	turns turns

	mu    sync.Mutex // guards all below
	clear time.Time  // when the queue of what has left is gone
	rests time.Time  // until when
}

// use notes a piece that leaves behind a queue, and returns how long it waits for the end of a rest.
func (u *uplink) use(now time.Time, queue time.Duration) time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.clear = later(u.clear, now.Add(2*max(queue, queueFor)))
	return u.rests.Sub(now)
}

// drain has all bulk rest until its queue is gone, and for so long at least; it returns after how long a marker
// has the line to itself. Else the queue of the bulk to one box would be taken for a part of the way to another.
func (u *uplink) drain(now time.Time, least time.Duration) time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.rests = later(u.rests, later(u.clear, now.Add(least)))
	return u.rests.Sub(now) - leastRest
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

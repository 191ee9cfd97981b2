package shaper

import (
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
)

// Where the keeper has not said what the line takes, it is found out. A full line keeps a queue at the router, and the beats
// to all other houses wait in it. Then visitors get half of what the box was sending to them and to its own people together;
// after a quiet while they get more in small steps.
const (
	firstRate = 625_000   // bytes a second: half of 10 Mbit/s
	leastRate = 125_000   // whatever people send themselves
	mostRate  = 2_500_000 // and all where there is no other house to tell

	queueing  = 60 * time.Millisecond // by which a beat may be slower than at its best
	beat      = 1100 * time.Millisecond
	drains    = 4 * time.Second  // after a cut, until beats are believed again
	quiet     = time.Minute      // after a cut, until the rate grows again
	bestHolds = 10 * time.Minute // to twice that
)

// gauge finds the rate.
type gauge struct {
	trips func() map[ident.BoxID]time.Duration

	taken, sent atomic.Int64 // bytes since the last look: by visitors, and by all as far as doors tell

	mu           sync.Mutex // guards what follows
	rate         int64
	looked, cut  time.Time
	sending      [5]int64 // bytes a second between the last looks, the newest first
	held         bool     // visitors waited since the last look
	slow         int      // looks in a row that found a queue
	best, before map[ident.BoxID]time.Duration
	period       time.Time // when best began
}

// now returns the rate; held: a visitor waits for the line.
func (g *gauge) now(held bool) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.held = g.held || held; time.Since(g.looked) >= beat {
		copy(g.sending[1:], g.sending[:])
		g.sending[0] = int64(float64(max(g.taken.Swap(0), g.sent.Swap(0))) / time.Since(g.looked).Seconds())
		g.adapt(g.queued())
		g.looked, g.held = time.Now(), false
	}
	return g.rate
}

// queued reports whether the last beats to all other houses were slow.
func (g *gauge) queued() bool {
	if time.Since(g.period) > bestHolds {
		g.before, g.best, g.period = g.best, map[ident.BoxID]time.Duration{}, time.Now()
	}
	trips := g.trips()
	all := len(trips) > 0
	for box, trip := range trips {
		if best, ok := g.best[box]; !ok || trip < best {
			g.best[box] = trip
		}
		usual := g.best[box]
		if before, ok := g.before[box]; ok {
			usual = min(usual, before)
		}
		all = all && trip > usual+queueing
	}
	return all
}

// line is the most that was sent of late, over two looks: bytes wait in sockets before they wait at the router.
func (g *gauge) line() (most int64) {
	for i := range len(g.sending) - 1 {
		most = max(most, (g.sending[i]+g.sending[i+1])/2)
	}
	return most
}

func (g *gauge) adapt(queued bool) {
	since := time.Since(g.cut)
	if !queued || !g.held || since < drains {
		g.slow = 0
	} else if g.slow++; g.slow > 1 { // one alone may be the machine
		g.rate, g.cut, g.slow = min(max(g.line()/2, leastRate), g.rate+g.rate/8, mostRate), time.Now(), 0
	}
	if !queued && g.held && since > quiet {
		g.rate = min(g.rate+g.rate/20, mostRate)
	}
}

package transport

import (
	"slices"
	"sync"
	"time"
)

// How bulk fills a line and keeps its queue short. A router queues what it cannot send at once, and
// frames wait there with it, as does all else of the household. So only a window of bulk is under way to a
// box. Markers travel between the bytes; the answer to one says that all before it has passed, and how long it
// waited on its way there. The window becomes what would have had it wait for queueFor (Wei, Jin, Low, Hegde: FAST
// TCP, 2006). The way back does not count, for the other house may be filling its own line (as in LEDBAT, RFC 6817).
const (
	queueFor  = 25 * time.Millisecond
	queueFull = queueFor * 4 / 5
	queueNone = queueFor / 3 // a shorter wait is no sign of a full line,
	searching = 1.5          // and the window grows by so much in a round trip, at least

	leastPiece  = 4 << 10 // bytes that are sent at once: a sixteenth of the window
	mostPiece   = 32 << 10
	leastWindow = 2 * leastPiece
	firstWindow = 64 << 10
	mostWindow  = 16 << 20

	headroom  = 1.25                 // a window leaves so much faster than in a round trip, and not in one burst
	lateness  = 5 * time.Millisecond // of a timer, which is made up for
	wayFor    = time.Minute          // the shortest way counts for this period and the next: routes change, clocks drift
	leastRest = 2 * time.Millisecond // between two markers
	lastWaits = 3                    // of which the least is believed: a busy machine makes a marker late, too
)

// sight is whether markers tell a pacer anything.
type sight uint8

const (
	blind   sight = iota // none can be sent: nothing is held back
	resting              // none was needed of late: bulk waits for the first to leave
	seeing
)

// marker is what was known when one left.
type marker struct {
	left     time.Time
	written  int64
	underWay int64
	window   float64
}

// pacer holds back the bulk to one box. Times on the way are by two clocks, so only their differences mean anything.
type pacer struct {
	wanted chan struct{} // holds a token when a marker should go
	turns  turns

	mu      sync.Mutex // guards all below
	sight   sight
	opened  chan struct{} // closed and replaced when more may go
	window  float64       // bytes
	written int64
	passed  int64
	markers []marker  // not answered yet
	free    time.Time // when the next piece may go
	trip    time.Duration
	ways    []time.Duration // the shortest of this period and, first, of the one before
	period  time.Time       // when this one began
	waits   []time.Duration // of the last markers
	roomy   time.Time       // when one of them found the line not full
}

func newPacer() *pacer {
	return &pacer{wanted: make(chan struct{}, 1), opened: make(chan struct{}), window: firstWindow}
}

// piece returns how much may be sent at once.
func (p *pacer) piece() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return min(max(int(p.window/16), leastPiece), mostPiece)
}

// book returns how long n bytes wait for those before them.
func (p *pacer) book(now time.Time, n int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if earliest := now.Add(-lateness); p.free.Before(earliest) {
		p.free = earliest
	}
	wait := p.free.Sub(now)
	p.free = p.free.Add(time.Duration(float64(p.trip) * float64(n) / (headroom * p.window)))
	return wait
}

// shut returns nil when a piece may go, else a channel that is closed when it is worth asking again.
func (p *pacer) shut() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sight == blind || p.sight == seeing && float64(p.written-p.passed) < p.window {
		return nil
	}
	if p.sight == resting {
		p.want()
	}
	return p.opened
}

// wrote notes bytes that have left.
func (p *pacer) wrote(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.written += int64(n)
	p.want()
}

func (p *pacer) want() {
	select {
	case p.wanted <- struct{}{}:
	default:
	}
}

// queue returns how long the last bulk waited on its way, and for how long the line has been full.
func (p *pacer) queue() (wait, fullFor time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waits) == 0 {
		return 0, 0
	}
	if wait = slices.Min(p.waits); wait > queueFull {
		fullFor = time.Since(p.roomy)
	}
	return wait, fullFor
}

// begin forgets all but the window: the next markers may take another way, to another clock.
func (p *pacer) begin(s sight) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sight, p.passed, p.markers, p.ways, p.waits, p.period = s, p.written, nil, nil, nil, time.Time{}
	p.open()
}

// see lets bulk follow the first marker.
func (p *pacer) see() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sight != seeing {
		p.sight = seeing
		p.open()
	}
}

// open wakes who waits. p.mu is held.
func (p *pacer) open() {
	close(p.opened)
	p.opened = make(chan struct{})
}

// mark notes a marker that leaves. It returns how long the next one waits at least; and, when a period begins,
// how long the line must rest so that the way is not measured with a queue in it.
func (p *pacer) mark(now time.Time) (next, drain time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.markers = append(p.markers, marker{now, p.written, p.written - p.passed, p.window})
	if p.period.IsZero() {
		p.period = now
	} else if now.Sub(p.period) > wayFor && len(p.ways) > 0 {
		p.period, p.ways, drain = now, []time.Duration{p.ways[len(p.ways)-1], unknownWay}, p.trip
	}
	return max(p.trip/8, leastRest), drain
}

const unknownWay = time.Duration(1<<63 - 1)

// answered takes in the answer to the oldest marker, which arrived when it says; false when none was asked for.
func (p *pacer) answered(now, arrived time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.markers) == 0 {
		return false
	}
	m := p.markers[0]
	p.markers, p.passed, p.trip = p.markers[1:], m.written, now.Sub(m.left)
	wait := min(p.waited(arrived.Sub(m.left)), p.trip)
	p.waits = append(p.waits[max(0, len(p.waits)+1-lastWaits):], wait)
	if wait <= queueFull {
		p.roomy = now
	}
	p.window = min(max(p.fitting(m), leastWindow), mostWindow)
	p.open()
	return true
}

// fitting returns the window after a marker. One that was not used does not grow, and shrinks by half at most. p.mu is held.
func (p *pacer) fitting(m marker) float64 {
	growth := 1 + (queueFor-slices.Min(p.waits)).Seconds()/max(p.trip, queueFor).Seconds()
	fits := min(m.window, float64(m.underWay))*growth + leastPiece // the piece more has those that share a line come to equal parts
	switch {
	case slices.Max(p.waits) < queueNone:
		return max(p.window, fits, min(m.window*searching, 2*float64(m.underWay)))
	case growth > 1:
		return max(p.window, fits)
	}
	return max(fits, m.window/2)
}

// waited returns by how much a way was longer than the shortest. p.mu is held.
func (p *pacer) waited(way time.Duration) time.Duration {
	if len(p.ways) == 0 {
		p.ways = []time.Duration{way}
	}
	last := &p.ways[len(p.ways)-1]
	*last = min(*last, way)
	return max(0, way-slices.Min(p.ways))
}

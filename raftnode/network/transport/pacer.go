package transport

import (
	"slices"
	"sync"
	"time"
)

// How bulk fills a line and keeps its queue short. A router queues what it cannot send at once, and
// frames wait there with it, as does all else of the household. So only a window of bulk is under way to a
// box. Markers travel between the bytes; the answer to one says that all before it has passed, and how long it
// waited on its way there. The window becomes what would have had it wait for targetQueueDelay (Wei, Jin, Low, Hegde: FAST
// TCP, 2006). The way back does not count, for the other house may be filling its own line (as in LEDBAT, RFC 6817).
const (
	targetQueueDelay    = 25 * time.Millisecond
	saturatedQueueDelay = targetQueueDelay * 4 / 5
	idleQueueDelay      = targetQueueDelay / 3 // a shorter wait is no sign of a full line,
	slowStartGrowth     = 1.5                  // and the window grows by so much in a round trip, at least

	minPacedSegmentSize = 4 << 10 // bytes that are sent at once: a sixteenth of the window
	maxPacedSegmentSize = 32 << 10
	minWindow           = 2 * minPacedSegmentSize
	initialWindow       = 64 << 10
	maxWindow           = 16 << 20

	pacingGain        = 1.25                 // a window leaves so much faster than in a round trip, and not in one burst
	timerSlack        = 5 * time.Millisecond // of a timer, which is made up for
	baseDelayPeriod   = time.Minute          // the shortest way counts for this period and the next: routes change, clocks drift
	minProbeInterval  = 2 * time.Millisecond // between two markers
	queueDelaySamples = 3                    // of which the least is believed: a busy machine makes a marker late, too
)

// probeState is whether markers tell a pacer anything.
type probeState uint8

const (
	probingUnavailable probeState = iota // none can be sent: nothing is held back
	probingIdle                          // none was needed of late: bulk waits for the first to leave
	probingActive
)

// sentProbe is what was known when one left.
type sentProbe struct {
	sentAt        time.Time
	bytesSent     int64
	bytesInFlight int64
	window        float64
}

// pacer holds back the bulk to one box. Times on the way are by two clocks, so only their differences mean anything.
type pacer struct {
	probeNeeded chan struct{} // holds a token when a marker should go
	writers     priorityTracker

	mu                sync.Mutex // guards all below
	probeState        probeState
	windowOpened      chan struct{} // closed and replaced when more may go
	window            float64       // bytes
	bytesSent         int64
	bytesAcked        int64
	pendingProbes     []sentProbe // not answered yet
	nextSendAt        time.Time   // when the next piece may go
	rtt               time.Duration
	baseDelays        []time.Duration // the shortest of this period and, first, of the one before
	periodStart       time.Time       // when this one began
	queueDelays       []time.Duration // of the last markers
	lastUnsaturatedAt time.Time       // when one of them found the line not full
}

func newPacer() *pacer {
	return &pacer{probeNeeded: make(chan struct{}, 1), windowOpened: make(chan struct{}), window: initialWindow}
}

// segmentSize returns how much may be sent at once.
func (p *pacer) segmentSize() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return min(max(int(p.window/16), minPacedSegmentSize), maxPacedSegmentSize)
}

// reserve returns how long n bytes wait for those before them.
func (p *pacer) reserve(now time.Time, n int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if earliest := now.Add(-timerSlack); p.nextSendAt.Before(earliest) {
		p.nextSendAt = earliest
	}
	wait := p.nextSendAt.Sub(now)
	p.nextSendAt = p.nextSendAt.Add(time.Duration(float64(p.rtt) * float64(n) / (pacingGain * p.window)))
	return wait
}

// windowWaitChan returns nil when a piece may go, else a channel that is closed when it is worth asking again.
func (p *pacer) windowWaitChan() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.probeState == probingUnavailable || p.probeState == probingActive && float64(p.bytesSent-p.bytesAcked) < p.window {
		return nil
	}
	if p.probeState == probingIdle {
		p.requestProbe()
	}
	return p.windowOpened
}

// recordSent notes bytes that have left.
func (p *pacer) recordSent(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bytesSent += int64(n)
	p.requestProbe()
}

func (p *pacer) requestProbe() {
	select {
	case p.probeNeeded <- struct{}{}:
	default:
	}
}

// queueDelay returns how long the last bulk waited on its way, and for how long the line has been full.
func (p *pacer) queueDelay() (wait, saturatedFor time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queueDelays) == 0 {
		return 0, 0
	}
	if wait = slices.Min(p.queueDelays); wait > saturatedQueueDelay {
		saturatedFor = time.Since(p.lastUnsaturatedAt)
	}
	return wait, saturatedFor
}

// resetMeasurements forgets all but the window: the next markers may take another way, to another clock.
func (p *pacer) resetMeasurements(s probeState) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.probeState, p.bytesAcked, p.pendingProbes, p.baseDelays, p.queueDelays, p.periodStart = s, p.bytesSent, nil, nil, nil, time.Time{}
	p.wakeWriters()
}

// markProbingActive lets bulk follow the first marker.
func (p *pacer) markProbingActive() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.probeState != probingActive {
		p.probeState = probingActive
		p.wakeWriters()
	}
}

// wakeWriters wakes who waits. p.mu is held.
func (p *pacer) wakeWriters() {
	close(p.windowOpened)
	p.windowOpened = make(chan struct{})
}

// recordProbeSent notes a marker that leaves. It returns how long the next one waits at least; and, when a period begins,
// how long the line must rest so that the way is not measured with a queue in it.
func (p *pacer) recordProbeSent(now time.Time) (next, drain time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pendingProbes = append(p.pendingProbes, sentProbe{now, p.bytesSent, p.bytesSent - p.bytesAcked, p.window})
	if p.periodStart.IsZero() {
		p.periodStart = now
	} else if now.Sub(p.periodStart) > baseDelayPeriod && len(p.baseDelays) > 0 {
		p.periodStart, p.baseDelays, drain = now, []time.Duration{p.baseDelays[len(p.baseDelays)-1], unknownBaseDelay}, p.rtt
	}
	return max(p.rtt/8, minProbeInterval), drain
}

const unknownBaseDelay = time.Duration(1<<63 - 1)

// handleProbeReply takes in the answer to the oldest marker, which arrived when it says; false when none was asked for.
func (p *pacer) handleProbeReply(now, arrived time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.pendingProbes) == 0 {
		return false
	}
	m := p.pendingProbes[0]
	p.pendingProbes, p.bytesAcked, p.rtt = p.pendingProbes[1:], m.bytesSent, now.Sub(m.sentAt)
	wait := min(p.recordOneWayDelay(arrived.Sub(m.sentAt)), p.rtt)
	p.queueDelays = append(p.queueDelays[max(0, len(p.queueDelays)+1-queueDelaySamples):], wait)
	if wait <= saturatedQueueDelay {
		p.lastUnsaturatedAt = now
	}
	p.window = min(max(p.nextWindow(m), minWindow), maxWindow)
	p.wakeWriters()
	return true
}

// nextWindow returns the window after a marker. One that was not used does not grow, and shrinks by half at most. p.mu is held.
func (p *pacer) nextWindow(m sentProbe) float64 {
	growth := 1 + (targetQueueDelay-slices.Min(p.queueDelays)).Seconds()/max(p.rtt, targetQueueDelay).Seconds()
	target := min(m.window, float64(m.bytesInFlight))*growth + minPacedSegmentSize // the piece more has those that share a line come to equal parts
	switch {
	case slices.Max(p.queueDelays) < idleQueueDelay:
		return max(p.window, target, min(m.window*slowStartGrowth, 2*float64(m.bytesInFlight)))
	case growth > 1:
		return max(p.window, target)
	}
	return max(target, m.window/2)
}

// recordOneWayDelay returns by how much a way was longer than the shortest. p.mu is held.
func (p *pacer) recordOneWayDelay(delay time.Duration) time.Duration {
	if len(p.baseDelays) == 0 {
		p.baseDelays = []time.Duration{delay}
	}
	last := &p.baseDelays[len(p.baseDelays)-1]
	*last = min(*last, delay)
	return max(0, delay-slices.Min(p.baseDelays))
}

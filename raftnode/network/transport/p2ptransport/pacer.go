package p2ptransport

import (
	"slices"
	"sync"
	"time"

	"redhen/provision/sleep"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/network/transport/stripe"
)

// These constants tune the delay-based congestion control for bulk data, which aims to fill the
// uplink while keeping its queue short.
//
// A router queues what it cannot send immediately. Frames and all other traffic of the household
// wait in the same queue. The pacer therefore limits the bulk data in flight to each box to a
// window. Probes are sent between the data. The reply to a probe shows that all data before it has
// left the queue, and how long the probe was queued on the forward path. The window is then set to
// the size that would have produced the target of the delayEstimator (Wei, Jin, Low, Hegde: FAST
// TCP, 2006). Delay on the return path is ignored, because the other house may be saturating its
// own uplink (as in LEDBAT, RFC 6817).
const (
	slowStartGrowthFactor = 1.5 // minimum factor by which the congestion window grows per round trip while the delay is below a third of the target
	stripedGrowthFactor   = 1.3 // replaces slowStartGrowthFactor while data is striped
	// slowStartHoldRTTs is the number of round trips without slow start after a probe was queued for longer
	// than maxTargetDelay. The shrunken window empties the queue for a moment, and slow start would then
	// overshoot again, in a cycle that can last until bulk data next pauses.
	slowStartHoldRTTs = 4
	// windowSmoothing is the part of the way to its target that the window moves at each probe (gamma
	// in FAST TCP). Without it, the window oscillates on a long path.
	windowSmoothing = 0.3
	// usedWindowFactor relates the bytes in flight to the window that counts as used. Replies that
	// arrive together empty a part of even a fully used window.
	usedWindowFactor = 1.3

	minPacedSegmentSize     = 1200 // lower bound on the bytes sent at once; it fits into every QUIC packet
	maxPacedSegmentSize     = 32 << 10
	minCongestionWindow     = 5 * minPacedSegmentSize
	initialCongestionWindow = 64 << 10
	maxCongestionWindow     = 16 << 20

	timerSlack       = 5 * time.Millisecond // if a timer fires up to this late, the pacer sends faster to catch up
	minProbeInterval = 2 * time.Millisecond // minimum time between two probes

	// When the window has shrunk to suspectWindowShare of its peak, bulk data pauses to find out
	// whether it causes the delay. It does so at most once in minDrainInterval.
	suspectWindowShare = 0.6
	minDrainInterval   = 5 * time.Second
)

// probeState tells whether a pacer is getting measurements from probes, the small messages that
// measure the queueing delay to another box.
type probeState uint8

const (
	probingUnavailable probeState = iota // the delay cannot be measured, so bulk data is sent without congestion control
	probingIdle                          // no delay probe was sent recently; bulk data waits until one has been sent
	probingActive
)

// sentProbe records the state of the congestion control at the time when a probe, a small message
// that measures the queueing delay, was sent.
type sentProbe struct {
	sentAt        time.Time
	bytesSent     int64
	bytesInFlight int64
	windowBytes   float64
	isAfterDrain  bool // bulk data paused before the probe until the queue was empty
	isStriped     bool // the probe also travels as a datagram, so that only a queue can delay it
}

// pacer limits the rate of bulk data to one box, based on measured one-way delays.
type pacer struct {
	probeNeeded      chan struct{} // holds a token when a probe should be sent
	writerPriorities priorityTracker
	stripeSender     *stripe.Sender
	epoch            time.Time // the arbitrary origin that is assumed for the other box's clock

	mu                sync.Mutex // guards the fields below
	probeState        probeState
	windowOpened      chan struct{} // closed and replaced when more data may be sent
	congestionWindow  float64       // in bytes
	bytesSent         int64
	bytesAcked        int64
	pendingProbes     []sentProbe   // probes that have no reply yet
	firstPendingProbe uint64        // the number of pendingProbes[0]; each probe stream counts from zero
	nextSendAt        time.Time     // when the next segment may be sent
	rtt               time.Duration // smoothed
	delays            delayEstimator
	lastDrainAt       time.Time // when bulk data last paused to empty the queue
	isDraining        bool      // that pause began after the latest probe
	peakWindow        float64   // the largest congestion window since that pause
	lastUnsaturatedAt time.Time // when a probe last found the link not saturated
	lastOvershootAt   time.Time // when the queueing delay last exceeded maxTargetDelay
	wasQueued         bool      // a probe since the last call of TakeQueueState was queued
	wasNearlyEmpty    bool      // a probe since that call was queued for less than half the target delay
	wasLimitedByDelay bool      // since that call, the queue has stopped the window of striped data from growing
	isStriping        bool      // see SetStriping
	windowLimit       int       // see SetStriping
}

func newPacer() *pacer {
	return &pacer{epoch: time.Now(), probeNeeded: make(chan struct{}, 1), windowOpened: make(chan struct{}), congestionWindow: initialCongestionWindow}
}

// segmentSize returns the number of bytes that may be sent at once.
func (p *pacer) segmentSize() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	size := p.congestionWindow / 16
	if limit := p.activeWindowLimit(); limit > 0 { // the queue is too shallow for bursts
		size = min(size, limit/64)
	}
	if p.rtt > 0 {
		// Segments leave as bursts, which must be short compared with the target delay.
		size = min(size, p.congestionWindow*p.delays.target().Seconds()/p.rtt.Seconds()/2)
	}
	return min(max(int(size), minPacedSegmentSize), maxPacedSegmentSize)
}

// reserveSendSlot reserves a time slot for sending n bytes, and returns how long the caller must
// wait until that slot begins. The slots spread the window evenly over a round trip.
func (p *pacer) reserveSendSlot(now time.Time, n int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	window, slack := p.congestionWindow, timerSlack
	if limit := p.activeWindowLimit(); limit > 0 {
		window = min(window, limit)
		slack /= 4 // catching up would cause a burst
	}
	p.nextSendAt = maxTime(p.nextSendAt, now.Add(-slack))
	wait := p.nextSendAt.Sub(now)
	p.nextSendAt = p.nextSendAt.Add(time.Duration(float64(p.rtt) * float64(n) / window))
	return wait
}

// activeWindowLimit returns the bytes per round trip that may be sent at a bottleneck without a
// usable queue, or zero if there is no such limit. Data for which a user is waiting has none. The
// caller must hold p.mu.
func (p *pacer) activeWindowLimit() float64 {
	if p.writerPriorities.isHigherPriorityActive(transport.PriorityNormal) {
		return 0
	}
	return float64(p.windowLimit)
}

// windowWaitChan returns nil if the congestion window allows more data to be sent. Otherwise it
// returns a channel that is closed when the caller should check again.
func (p *pacer) windowWaitChan() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.probeState == probingUnavailable || p.probeState == probingActive && float64(p.bytesSent-p.bytesAcked) < p.congestionWindow {
		return nil
	}
	if p.probeState == probingIdle {
		p.requestProbe()
	}
	return p.windowOpened
}

// recordSent records that n bytes were sent.
func (p *pacer) recordSent(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bytesSent += int64(n)
	p.requestProbe()
}

func (p *pacer) requestProbe() { sleep.Wake(p.probeNeeded) }

// queueDelay returns the queueing delay of the latest bulk data, and how long the link has been
// saturated.
func (p *pacer) queueDelay() (wait, saturatedFor time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	wait = p.delays.queueDelay()
	if p.delays.isSaturated() {
		saturatedFor = time.Since(p.lastUnsaturatedAt)
	}
	return wait, saturatedFor
}

// resetMeasurements sets the probe state and discards all measurements except the congestion
// window. Old delays cannot be compared with new ones, because the next probes may take another
// route and be timed by another clock.
func (p *pacer) resetMeasurements(s probeState) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.probeState = s
	p.bytesAcked = p.bytesSent
	p.delays = delayEstimator{}
	p.lastDrainAt = time.Time{}
	p.isDraining = false
	p.pendingProbes = nil
	p.firstPendingProbe = 0
	p.wakeWriters()
}

// markProbingActive records that the first delay probe has been sent, and releases the bulk data
// that was waiting for the delay measurement to start.
func (p *pacer) markProbingActive() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.probeState != probingActive {
		p.probeState = probingActive
		p.wakeWriters()
	}
}

// wakeWriters wakes the writers that are waiting for the window. The caller must hold p.mu.
func (p *pacer) wakeWriters() {
	close(p.windowOpened)
	p.windowOpened = make(chan struct{})
}

// recordProbeSent records that a delay probe is being sent. The result next is the minimum time
// until the next probe. If drain is not zero, bulk data must pause for that long, so that the next
// probe measures the delay without this box's data in the queue.
func (p *pacer) recordProbeSent(now time.Time) (next, drain time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pendingProbes = append(p.pendingProbes, sentProbe{
		sentAt:        now,
		bytesSent:     p.bytesSent,
		bytesInFlight: p.bytesSent - p.bytesAcked,
		windowBytes:   p.congestionWindow,
		isAfterDrain:  p.isDraining,
		isStriped:     p.isStriping,
	})
	p.peakWindow = max(p.peakWindow, p.congestionWindow)
	p.isDraining = p.delays.startPeriodIfDue(now) || p.suspectsForeignDelay(now)
	if p.isDraining || p.lastDrainAt.IsZero() { // the first probe also finds an empty queue
		p.lastDrainAt = now
		p.peakWindow = 0
	}
	if p.isDraining {
		drain = p.rtt
	}
	return max(p.rtt/8, minProbeInterval), drain
}

// suspectsForeignDelay reports whether a delay that a higher target would allow for has shrunk the
// window. The caller must hold p.mu.
func (p *pacer) suspectsForeignDelay(now time.Time) bool {
	if p.lastDrainAt.IsZero() || now.Sub(p.lastDrainAt) < minDrainInterval {
		return false
	}
	delay := p.delays.queueDelay()
	return p.congestionWindow < suspectWindowShare*p.peakWindow && delay > p.delays.target() && delay < maxTargetDelay
}

// handleProbeReply processes the reply to the probe with the given number, unless that probe or a
// later one has already been answered. The arrived argument is the arrival time that the reply
// reports. The result is false if no such probe was sent.
func (p *pacer) handleProbeReply(number uint64, now, arrived time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if number < p.firstPendingProbe {
		return true
	}
	i := number - p.firstPendingProbe
	if i >= uint64(len(p.pendingProbes)) {
		return false
	}
	m := p.pendingProbes[i]
	p.firstPendingProbe = number + 1
	p.pendingProbes = p.pendingProbes[i+1:]
	p.bytesAcked = m.bytesSent
	rtt := now.Sub(m.sentAt)
	if number == 0 {
		p.rtt = rtt
	}
	p.rtt += (rtt - p.rtt) / 4
	defer p.wakeWriters()
	if p.isStriping && !m.isStriped {
		return true // the probe may have waited for the link's congestion window
	}
	p.updateQueueState(now, m, p.delays.record(arrived.Sub(m.sentAt), rtt, m.isAfterDrain))
	p.congestionWindow = max(min(p.nextCongestionWindow(now, m), maxCongestionWindow), minCongestionWindow)
	return true
}

// updateQueueState notes that the probe m was queued for wait. The caller must hold p.mu.
func (p *pacer) updateQueueState(now time.Time, m sentProbe, wait time.Duration) {
	p.wasQueued = p.wasQueued || p.delays.queueDelay() > 0
	p.wasNearlyEmpty = p.wasNearlyEmpty || wait < p.delays.target()/2
	if !p.delays.isSaturated() {
		p.lastUnsaturatedAt = now
	}
	if p.delays.queueDelay() > maxTargetDelay {
		p.lastOvershootAt = now
	}
	// The window stops growing when the queue holds one segment more than the target.
	excess := p.delays.queueDelay() - p.delays.target()
	if m.isStriped && excess.Seconds()*float64(m.bytesInFlight) > minPacedSegmentSize*p.rtt.Seconds() {
		p.wasLimitedByDelay = true
	}
}

// nextCongestionWindow returns the size of the congestion window in bytes after the reply to the delay probe
// m. A window that was not fully used does not grow, and a window shrinks by at most half. The
// caller must hold p.mu.
func (p *pacer) nextCongestionWindow(now time.Time, m sentProbe) float64 {
	delay, targetDelay := p.delays.queueDelay(), p.delays.target()
	used := min(m.windowBytes, usedWindowFactor*float64(m.bytesInFlight))
	growth := 1 + (targetDelay-delay).Seconds()/max(p.rtt, maxTargetDelay).Seconds()
	target := used*growth + minPacedSegmentSize // the extra segment makes flows on one link converge to equal shares
	maySlowStart := now.Sub(p.lastOvershootAt) > slowStartHoldRTTs*p.rtt
	switch {
	case !p.isStriping && maySlowStart && slices.Max(p.delays.samples) < targetDelay/3:
		return max(p.congestionWindow, target, min(m.windowBytes*slowStartGrowthFactor, 2*float64(m.bytesInFlight)))
	case p.isStriping && delay < targetDelay/3:
		target = max(target, used*stripedGrowthFactor)
	}
	if growth > 1 {
		target = max(target, p.congestionWindow)
	}
	return p.congestionWindow + windowSmoothing*(max(target, m.windowBytes/2)-p.congestionWindow)
}

// SetStriping implements [stripe.Pacer].
func (p *pacer) SetStriping(isStriping bool, windowLimit int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if isStriping && !p.isStriping {
		p.delays.samples = nil // they include waits for the link's congestion window
	}
	p.isStriping, p.windowLimit = isStriping, windowLimit
}

// TakeQueueState implements [stripe.Pacer].
func (p *pacer) TakeQueueState() (standing, limiting bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	standing, limiting = p.wasQueued && !p.wasNearlyEmpty, p.wasLimitedByDelay
	p.wasQueued, p.wasNearlyEmpty, p.wasLimitedByDelay = false, false, false
	return standing, limiting
}

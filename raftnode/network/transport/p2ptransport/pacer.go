package p2ptransport

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"redhen/provision/sleep"
	"redhen/raftnode/network/transport/stripe"
)

// These constants tune the delay-based congestion control for bulk data, which aims to fill the
// uplink while keeping its queue short.
//
// A router queues what it cannot send immediately. Frames and all other traffic of the household
// wait in the same queue. The pacer therefore limits the bulk data in flight to each box to a
// window. Probes are sent between the data. The reply to a probe shows that all data before it has
// left the queue, and how long the probe was queued on the forward path. The window is then set to
// the size that would have produced a delay of targetQueueDelay (Wei, Jin, Low, Hegde: FAST TCP,
// 2006). Delay on the return path is ignored, because the other house may be saturating its own
// uplink (as in LEDBAT, RFC 6817).
const (
	targetQueueDelay      = 25 * time.Millisecond
	minStripedQueueDelay  = 8 * time.Millisecond  // lower bound on the target while data is striped
	maxStripedQueueDelay  = 15 * time.Millisecond // upper bound on that target
	slowStartGrowthFactor = 1.5                   // minimum factor by which the congestion window grows per round trip while the delay is below a third of the target
	stripedGrowthFactor   = 1.3                   // replaces slowStartGrowthFactor while data is striped
	// stripedSmoothing is the part of the way to its target that the window of striped data moves
	// at each probe (gamma in FAST TCP). Without it, the window oscillates on a long path.
	stripedSmoothing = 0.3

	minPacedSegmentSize     = 4 << 10 // lower bound on the bytes sent at once, which are normally a sixteenth of the congestion window
	maxPacedSegmentSize     = 32 << 10
	packetPayloadSize       = 1200 // fits into every QUIC packet
	minCongestionWindow     = 2 * minPacedSegmentSize
	initialCongestionWindow = 64 << 10
	maxCongestionWindow     = 16 << 20

	pacingGain            = 1.25                 // the congestion window is sent over RTT/pacingGain instead of in one burst
	timerSlack            = 5 * time.Millisecond // if a timer fires up to this late, the pacer sends faster to catch up
	baseDelayPeriod       = time.Minute          // a measured minimum delay expires after two periods, as routes change and clocks drift
	minProbeInterval      = 2 * time.Millisecond // minimum time between two probes
	queueDelaySampleCount = 3                    // the minimum of this many samples is used, because CPU load also delays probes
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
	isStriped     bool // the probe also travels as a datagram, so that only a queue can delay it
}

// pacer limits the rate of bulk data to one box, based on measured one-way delays. Each delay is
// the arrival time on the other box's clock minus the send time on this box's clock. It includes
// the unknown offset between the clocks, so only differences between delays are meaningful.
type pacer struct {
	probeNeeded      chan struct{} // holds a token when a probe should be sent
	writerPriorities priorityTracker
	stripeSender     *stripe.Sender
	epoch            time.Time // the arbitrary origin that is assumed for the other box's clock

	mu                   sync.Mutex // guards the fields below
	probeState           probeState
	windowOpened         chan struct{} // closed and replaced when more data may be sent
	congestionWindow     float64       // in bytes
	bytesSent            int64
	bytesAcked           int64
	pendingProbes        []sentProbe // probes that have no reply yet
	firstPendingProbe    uint64      // the number of pendingProbes[0]; each probe stream counts from zero
	nextSendAt           time.Time   // when the next segment may be sent
	rtt                  time.Duration
	baseDelays           []time.Duration // minimum one-way delays measured in the previous and in the current baseDelayPeriod
	baseDelayPeriodStart time.Time       // when the current baseDelayPeriod began
	queueDelays          []time.Duration // queueing delays of the latest probes
	lastUnsaturatedAt    time.Time       // when a probe last found the link not saturated
	wasQueued            bool            // a probe since the last call of TakeQueueState was queued
	wasBelowTarget       bool            // a probe since that call was queued for less than stripedTargetDelay
	wasLimitedByDelay    bool            // since that call, the queue has stopped the window of striped data from growing
	singleConnWindow     int             // see SetStriping
	windowLimit          int             // see SetStriping
}

func newPacer() *pacer {
	return &pacer{epoch: time.Now(), probeNeeded: make(chan struct{}, 1), windowOpened: make(chan struct{}), congestionWindow: initialCongestionWindow}
}

// segmentSize returns the number of bytes that may be sent at once.
func (p *pacer) segmentSize() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	size := p.congestionWindow / 16
	if p.windowLimit > 0 { // the queue is too shallow for bursts
		return min(max(int(size/4), packetPayloadSize), maxPacedSegmentSize)
	}
	if p.singleConnWindow > 0 && p.rtt > 0 {
		// Striped segments leave as bursts, which must be short compared with the target delay.
		size = min(size, p.congestionWindow*p.stripedTargetDelay().Seconds()/p.rtt.Seconds()/2)
	}
	return min(max(int(size), minPacedSegmentSize), maxPacedSegmentSize)
}

// reserveSendSlot reserves a time slot for sending n bytes at the paced rate, and returns how long the
// caller must wait until that slot begins.
func (p *pacer) reserveSendSlot(now time.Time, n int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	slack := timerSlack
	if p.windowLimit > 0 { // catching up would cause a burst
		slack /= 4
	}
	if earliest := now.Add(-slack); p.nextSendAt.Before(earliest) {
		p.nextSendAt = earliest
	}
	wait := p.nextSendAt.Sub(now)
	gain := pacingGain
	if p.singleConnWindow > 0 && p.rtt > 0 {
		// QUIC does not smooth the sum of the connections, so on a long path the full gain would
		// overflow the queue within one round trip.
		gain = min(gain, 1+2*targetQueueDelay.Seconds()/p.rtt.Seconds())
	}
	p.nextSendAt = p.nextSendAt.Add(time.Duration(float64(p.rtt) * float64(n) / (gain * p.congestionWindow)))
	return wait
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
	if len(p.queueDelays) == 0 {
		return 0, 0
	}
	if wait = slices.Min(p.queueDelays); p.isSaturated(wait) {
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
	p.probeState, p.bytesAcked, p.pendingProbes, p.baseDelays, p.queueDelays, p.baseDelayPeriodStart = s, p.bytesSent, nil, nil, nil, time.Time{}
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
// until the next probe. Once per baseDelayPeriod, drain is how long bulk data must pause so that
// the link's minimum delay can be measured with an empty queue. Otherwise drain is zero.
func (p *pacer) recordProbeSent(now time.Time) (next, drain time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pendingProbes = append(p.pendingProbes, sentProbe{now, p.bytesSent, p.bytesSent - p.bytesAcked, p.congestionWindow, p.singleConnWindow > 0})
	if p.baseDelayPeriodStart.IsZero() {
		p.baseDelayPeriodStart = now
	} else if now.Sub(p.baseDelayPeriodStart) > baseDelayPeriod && len(p.baseDelays) > 0 {
		p.baseDelayPeriodStart, p.baseDelays, drain = now, []time.Duration{p.baseDelays[len(p.baseDelays)-1], unknownBaseDelay}, p.rtt
	}
	return max(p.rtt/8, minProbeInterval), drain
}

const unknownBaseDelay = time.Duration(1<<63 - 1)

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
	p.pendingProbes, p.bytesAcked, p.rtt = p.pendingProbes[i+1:], m.bytesSent, now.Sub(m.sentAt)
	defer p.wakeWriters()
	if p.singleConnWindow > 0 && !m.isStriped {
		return true // the probe may have waited for the link's congestion window
	}
	wait := min(p.recordOneWayDelay(arrived.Sub(m.sentAt)), p.rtt)
	p.queueDelays = append(p.queueDelays[max(0, len(p.queueDelays)+1-queueDelaySampleCount):], wait)
	p.wasQueued = p.wasQueued || slices.Min(p.queueDelays) > 0
	p.wasBelowTarget = p.wasBelowTarget || wait < p.stripedTargetDelay()
	if !p.isSaturated(wait) {
		p.lastUnsaturatedAt = now
	}
	// The window stops growing when the queue holds one segment more than the target.
	if m.isStriped && (slices.Min(p.queueDelays)-p.stripedTargetDelay()).Seconds()*float64(m.bytesInFlight) > minPacedSegmentSize*p.rtt.Seconds() {
		p.wasLimitedByDelay = true
	}
	p.congestionWindow = max(min(p.nextCongestionWindow(m), float64(cmp.Or(p.windowLimit, maxCongestionWindow))), minCongestionWindow)
	return true
}

// nextCongestionWindow returns the size of the congestion window in bytes after the reply to the delay probe
// m. A window that was not fully used does not grow, and a window shrinks by at most half. The
// caller must hold p.mu.
func (p *pacer) nextCongestionWindow(m sentProbe) float64 {
	growth := 1 + (p.targetDelay()-slices.Min(p.queueDelays)).Seconds()/max(p.rtt, targetQueueDelay).Seconds()
	target := min(m.windowBytes, float64(m.bytesInFlight))*growth + minPacedSegmentSize // the extra segment makes flows on one link converge to equal shares
	switch {
	case p.singleConnWindow > 0:
		if slices.Min(p.queueDelays) < p.targetDelay()/3 {
			target = max(target, min(m.windowBytes, float64(m.bytesInFlight))*stripedGrowthFactor)
		}
		if growth > 1 {
			target = max(target, p.congestionWindow)
		}
		return p.congestionWindow + stripedSmoothing*(max(target, m.windowBytes/2)-p.congestionWindow)
	case slices.Max(p.queueDelays) < p.targetDelay()/3:
		return max(p.congestionWindow, target, min(m.windowBytes*slowStartGrowthFactor, 2*float64(m.bytesInFlight)))
	case growth > 1:
		return max(p.congestionWindow, target)
	}
	return max(target, m.windowBytes/2)
}

// targetDelay returns the queueing delay that the pacer aims for. The caller must hold p.mu.
//
// On a lossy line, the throughput of the household's TCP connections is inversely proportional to
// the round-trip time, so striped data must keep the queue shorter. The normal target applies to
// windows of up to half that of one connection, so that other traffic cannot starve the transfer.
func (p *pacer) targetDelay() time.Duration {
	if p.singleConnWindow > 0 && p.congestionWindow > float64(p.singleConnWindow)/2 {
		return p.stripedTargetDelay()
	}
	return targetQueueDelay
}

// stripedTargetDelay returns the target for striped data. The caller must hold p.mu.
func (p *pacer) stripedTargetDelay() time.Duration {
	return min(max(p.rtt/10, minStripedQueueDelay), maxStripedQueueDelay)
}

// isSaturated reports whether a queueing delay means that the link is full. The caller must hold
// p.mu.
func (p *pacer) isSaturated(wait time.Duration) bool { return wait > p.targetDelay()*4/5 }

// SetStriping implements [stripe.Pacer].
func (p *pacer) SetStriping(singleConnWindow, windowLimit int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if singleConnWindow > 0 && p.singleConnWindow == 0 {
		p.queueDelays = nil // they include waits for the link's congestion window
	}
	p.singleConnWindow, p.windowLimit = singleConnWindow, windowLimit
}

// TakeQueueState implements [stripe.Pacer].
func (p *pacer) TakeQueueState() (standing, limiting bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	standing, limiting = p.wasQueued && !p.wasBelowTarget, p.wasLimitedByDelay
	p.wasQueued, p.wasBelowTarget, p.wasLimitedByDelay = false, false, false
	return standing, limiting
}

// recordOneWayDelay records a one-way delay and returns the amount by which it exceeds the minimum,
// which is the queueing delay. The caller must hold p.mu.
func (p *pacer) recordOneWayDelay(delay time.Duration) time.Duration {
	if len(p.baseDelays) == 0 {
		p.baseDelays = []time.Duration{delay}
	}
	last := &p.baseDelays[len(p.baseDelays)-1]
	*last = min(*last, delay)
	return max(0, delay-slices.Min(p.baseDelays))
}

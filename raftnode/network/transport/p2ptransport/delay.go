package p2ptransport

import (
	"slices"
	"time"
)

// The pacer aims for the shortest queue that it can tell from noise. Its target is minTargetDelay
// plus the delay that its own data does not cause, and at most maxTargetDelay.
const (
	minTargetDelay = 3 * time.Millisecond
	maxTargetDelay = 25 * time.Millisecond
	jitterWeight   = 1.5 // the part of the target that jitter accounts for, as a multiple of the jitter

	baseDelayPeriod       = time.Minute // a measured minimum delay expires after two periods, as routes change and clocks drift
	queueDelaySampleCount = 3           // the minimum of this many samples is used, because CPU load also delays probes

	unknownBaseDelay = time.Duration(1<<63 - 1)
)

// delayEstimator derives the queueing delay on the way to one box from one-way delays. Each of
// these is the arrival time on the other box's clock minus the send time on this box's clock. It
// includes the unknown offset between the clocks, so only differences between delays are
// meaningful. The zero value has no measurements.
type delayEstimator struct {
	baseDelays   []time.Duration // the minimum one-way delays of the previous and the current baseDelayPeriod
	periodStart  time.Time       // when the current baseDelayPeriod began
	samples      []time.Duration // the queueing delays of the latest probes
	jitter       time.Duration   // the mean difference between consecutive samples (RFC 3550, section 6.4.1)
	foreignDelay time.Duration   // the delay that remained when bulk data last paused, as after a change of route
}

// startPeriodIfDue begins a new baseDelayPeriod when the current one has ended, and reports whether
// it did. The minimum delay must then be measured again with an empty queue.
func (e *delayEstimator) startPeriodIfDue(now time.Time) bool {
	if e.periodStart.IsZero() {
		e.periodStart = now
	}
	if now.Sub(e.periodStart) <= baseDelayPeriod || len(e.baseDelays) == 0 {
		return false
	}
	e.periodStart = now
	e.baseDelays = []time.Duration{e.baseDelays[len(e.baseDelays)-1], unknownBaseDelay}
	return true
}

// record adds the one-way delay of a probe that was answered after rtt, and returns its queueing
// delay. If isAfterDrain is true, none of this box's bulk data was queued ahead of the probe.
func (e *delayEstimator) record(oneWay, rtt time.Duration, isAfterDrain bool) time.Duration {
	if len(e.baseDelays) == 0 {
		e.baseDelays = []time.Duration{oneWay}
	}
	current := &e.baseDelays[len(e.baseDelays)-1]
	*current = min(*current, oneWay)
	wait := min(max(0, oneWay-slices.Min(e.baseDelays)), rtt)

	if n := len(e.samples); n > 0 {
		e.jitter += ((wait - e.samples[n-1]).Abs() - e.jitter) / 16
	}
	e.samples = append(e.samples[max(0, len(e.samples)+1-queueDelaySampleCount):], wait)
	if isAfterDrain {
		e.foreignDelay = wait
	} else {
		e.foreignDelay = min(e.foreignDelay, e.queueDelay())
	}
	return wait
}

// queueDelay returns the queueing delay of the latest probes, or zero if there are none.
func (e *delayEstimator) queueDelay() time.Duration {
	if len(e.samples) == 0 {
		return 0
	}
	return slices.Min(e.samples)
}

// target returns the queueing delay that the pacer aims for.
func (e *delayEstimator) target() time.Duration {
	return min(minTargetDelay+time.Duration(jitterWeight*float64(e.jitter))+e.foreignDelay, maxTargetDelay)
}

// isSaturated reports whether one of the latest probes found the link full.
func (e *delayEstimator) isSaturated() bool {
	return len(e.samples) > 0 && slices.Max(e.samples) > minTargetDelay
}

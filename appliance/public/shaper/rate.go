package shaper

import (
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
)

// If the keeper has not set an upload limit, the box estimates the capacity of the uplink to limit
// the send rate for website visitors. A saturated uplink builds a queue at the router, which delays
// the heartbeats to all other houses. When that happens, the limit is cut to half of the rate at
// which the box was sending to visitors and its own users together. After a period without
// congestion, the limit grows again in small steps.
const (
	initialBytesPerSecond = 625_000   // bytes per second: half of 10 Mbit/s
	minBytesPerSecond     = 125_000   // lower bound, regardless of how much the circle's users themselves send
	maxBytesPerSecond     = 2_500_000 // upper bound; also the only limit if there is no other house to measure

	maxQueueDelay   = 60 * time.Millisecond // a heartbeat that exceeds the minimum round-trip time by more than this indicates congestion
	sampleInterval  = 1100 * time.Millisecond
	queueDrainTime  = 4 * time.Second  // heartbeat delays are ignored for this long after a rate cut, while the router's queue drains
	rateGrowthDelay = time.Minute      // time after a rate cut until the rate grows again
	minRTTWindow    = 10 * time.Minute // period over which the minimum round-trip time is measured; the last two periods count
)

// rateEstimator estimates how many bytes per second the box may send to visitors without congesting
// the house's uplink.
type rateEstimator struct {
	roundTripTimes func() map[ident.BoxID]time.Duration

	visitorBytesSinceSample, totalBytesSinceSample atomic.Int64 // bytes sent since the last sample, to visitors and to all internet clients

	mu                              sync.Mutex // guards the fields below
	allowedBytesPerSecond           int64
	lastSampleTime, lastRateCutTime time.Time
	recentRates                     [5]int64 // bytes per second between recent samples, newest first
	isBacklogged                    bool     // a visitor has had to wait for the rate limit since the last sample
	consecutiveCongestedSamples     int      // consecutive samples that found congestion
	minRTTByBox, prevMinRTTByBox    map[ident.BoxID]time.Duration
	minRTTWindowStart               time.Time // start of the period over which minRTTByBox is measured
}

// updateRate samples the send rate and the congestion of the uplink if a sample is due, and returns
// the rate limit for visitors in bytes per second. backlogged reports whether a visitor is waiting
// for the uplink.
func (e *rateEstimator) updateRate(backlogged bool) int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isBacklogged = e.isBacklogged || backlogged; time.Since(e.lastSampleTime) >= sampleInterval {
		copy(e.recentRates[1:], e.recentRates[:])
		e.recentRates[0] = int64(float64(max(e.visitorBytesSinceSample.Swap(0), e.totalBytesSinceSample.Swap(0))) / time.Since(e.lastSampleTime).Seconds())
		e.adjustRate(e.isCongested())
		e.lastSampleTime, e.isBacklogged = time.Now(), false
	}
	return e.allowedBytesPerSecond
}

// isCongested reports whether the latest heartbeats to all other houses were delayed.
func (e *rateEstimator) isCongested() bool {
	if time.Since(e.minRTTWindowStart) > minRTTWindow {
		e.prevMinRTTByBox, e.minRTTByBox, e.minRTTWindowStart = e.minRTTByBox, map[ident.BoxID]time.Duration{}, time.Now()
	}
	trips := e.roundTripTimes()
	all := len(trips) > 0
	for box, rtt := range trips {
		if best, ok := e.minRTTByBox[box]; !ok || rtt < best {
			e.minRTTByBox[box] = rtt
		}
		baseline := e.minRTTByBox[box]
		if before, ok := e.prevMinRTTByBox[box]; ok {
			baseline = min(baseline, before)
		}
		all = all && rtt > baseline+maxQueueDelay
	}
	return all
}

// peakRate returns the highest recent send rate, in bytes per second. It averages each pair of
// consecutive samples, because socket buffers absorb a burst of bytes before they reach the router,
// so that a single sample can overstate the rate of the uplink.
func (e *rateEstimator) peakRate() (peak int64) {
	for i := range len(e.recentRates) - 1 {
		peak = max(peak, (e.recentRates[i]+e.recentRates[i+1])/2)
	}
	return peak
}

func (e *rateEstimator) adjustRate(congested bool) {
	since := time.Since(e.lastRateCutTime)
	if !congested || !e.isBacklogged || since < queueDrainTime {
		e.consecutiveCongestedSamples = 0
	} else if e.consecutiveCongestedSamples++; e.consecutiveCongestedSamples > 1 { // require two congested samples in a row, because load on the machine can delay a single one
		e.allowedBytesPerSecond, e.lastRateCutTime, e.consecutiveCongestedSamples = min(max(e.peakRate()/2, minBytesPerSecond), e.allowedBytesPerSecond+e.allowedBytesPerSecond/8, maxBytesPerSecond), time.Now(), 0
	}
	if !congested && e.isBacklogged && since > rateGrowthDelay {
		e.allowedBytesPerSecond = min(e.allowedBytesPerSecond+e.allowedBytesPerSecond/20, maxBytesPerSecond)
	}
}

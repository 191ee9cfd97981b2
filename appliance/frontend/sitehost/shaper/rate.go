package shaper

import (
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
)

// If the keeper has not set an upload limit, the capacity of the uplink is estimated. A saturated
// uplink builds a queue at the router, which delays the heartbeats to all other houses. When that
// happens, visitors get half of what the box was sending to visitors and its own users together.
// After a period without congestion, their rate grows again in small steps.
const (
	initialRate = 625_000   // bytes per second: half of 10 Mbit/s
	minRate     = 125_000   // regardless of how much the users themselves send
	maxRate     = 2_500_000 // also the only limit if there is no other house to measure

	maxQueueDelay   = 60 * time.Millisecond // tolerated heartbeat delay above the minimum
	sampleInterval  = 1100 * time.Millisecond
	queueDrainTime  = 4 * time.Second  // after a rate cut, until heartbeats are trusted again
	rateGrowthDelay = time.Minute      // after a rate cut, until the rate grows again
	minRTTWindow    = 10 * time.Minute // a minimum round-trip time is kept for up to twice this
)

// rateEstimator estimates the rate that visitors may use.
type rateEstimator struct {
	roundTrips func() map[ident.BoxID]time.Duration

	visitorBytes, totalBytes atomic.Int64 // since the last sample: to visitors, and to all clients as listeners report

	mu                  sync.Mutex // guards the fields below
	rate                int64
	lastSample, lastCut time.Time
	recentRates         [5]int64 // bytes per second between recent samples, newest first
	backlogged          bool     // visitors have waited since the last sample
	congestedSamples    int      // consecutive samples that found congestion
	minRTT, prevMinRTT  map[ident.BoxID]time.Duration
	windowStart         time.Time // start of the window of minRTT
}

// updateRate takes a sample if one is due, and returns the rate in bytes per second. backlogged
// reports whether a visitor is waiting for the uplink.
func (g *rateEstimator) updateRate(backlogged bool) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.backlogged = g.backlogged || backlogged; time.Since(g.lastSample) >= sampleInterval {
		copy(g.recentRates[1:], g.recentRates[:])
		g.recentRates[0] = int64(float64(max(g.visitorBytes.Swap(0), g.totalBytes.Swap(0))) / time.Since(g.lastSample).Seconds())
		g.adjustRate(g.isCongested())
		g.lastSample, g.backlogged = time.Now(), false
	}
	return g.rate
}

// isCongested reports whether the latest heartbeats to all other houses were delayed.
func (g *rateEstimator) isCongested() bool {
	if time.Since(g.windowStart) > minRTTWindow {
		g.prevMinRTT, g.minRTT, g.windowStart = g.minRTT, map[ident.BoxID]time.Duration{}, time.Now()
	}
	trips := g.roundTrips()
	all := len(trips) > 0
	for box, rtt := range trips {
		if best, ok := g.minRTT[box]; !ok || rtt < best {
			g.minRTT[box] = rtt
		}
		baseline := g.minRTT[box]
		if before, ok := g.prevMinRTT[box]; ok {
			baseline = min(baseline, before)
		}
		all = all && rtt > baseline+maxQueueDelay
	}
	return all
}

// peakRate returns the highest recent send rate, averaged over two samples because bytes queue in
// socket buffers before they queue at the router.
func (g *rateEstimator) peakRate() (peak int64) {
	for i := range len(g.recentRates) - 1 {
		peak = max(peak, (g.recentRates[i]+g.recentRates[i+1])/2)
	}
	return peak
}

func (g *rateEstimator) adjustRate(congested bool) {
	since := time.Since(g.lastCut)
	if !congested || !g.backlogged || since < queueDrainTime {
		g.congestedSamples = 0
	} else if g.congestedSamples++; g.congestedSamples > 1 { // a single sample may be caused by load on the machine
		g.rate, g.lastCut, g.congestedSamples = min(max(g.peakRate()/2, minRate), g.rate+g.rate/8, maxRate), time.Now(), 0
	}
	if !congested && g.backlogged && since > rateGrowthDelay {
		g.rate = min(g.rate+g.rate/20, maxRate)
	}
}

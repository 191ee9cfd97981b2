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
	initialRate = 625_000   // bytes a second: half of 10 Mbit/s
	minRate     = 125_000   // whatever people send themselves
	maxRate     = 2_500_000 // and all where there is no other house to tell

	maxQueueDelay   = 60 * time.Millisecond // by which a beat may be slower than at its best
	sampleInterval  = 1100 * time.Millisecond
	queueDrainTime  = 4 * time.Second  // after a cut, until beats are believed again
	rateGrowthDelay = time.Minute      // after a cut, until the rate grows again
	minRTTWindow    = 10 * time.Minute // to twice that
)

// rateEstimator finds the rate.
type rateEstimator struct {
	roundTrips func() map[ident.BoxID]time.Duration

	visitorBytes, totalBytes atomic.Int64 // bytes since the last look: by visitors, and by all as far as doors tell

	mu                  sync.Mutex // guards what follows
	rate                int64
	lastSample, lastCut time.Time
	recentRates         [5]int64 // bytes a second between the last looks, the newest first
	backlogged          bool     // visitors waited since the last look
	congestedSamples    int      // looks in a row that found a queue
	minRTT, prevMinRTT  map[ident.BoxID]time.Duration
	windowStart         time.Time // when best began
}

// updateRate returns the rate; held: a visitor waits for the line.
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

// isCongested reports whether the last beats to all other houses were slow.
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

// peakRate is the most that was sent of late, over two looks: bytes wait in sockets before they wait at the router.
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
	} else if g.congestedSamples++; g.congestedSamples > 1 { // one alone may be the machine
		g.rate, g.lastCut, g.congestedSamples = min(max(g.peakRate()/2, minRate), g.rate+g.rate/8, maxRate), time.Now(), 0
	}
	if !congested && g.backlogged && since > rateGrowthDelay {
		g.rate = min(g.rate+g.rate/20, maxRate)
	}
}

package p2ptransport

import (
	"testing"
	"time"
)

// After an overshoot, the queue is empty for a moment although the window is large enough.
func TestPacer_DelaysSlowStartAfterOvershoot(t *testing.T) {
	const rtt = 100 * time.Millisecond
	p, now, number := newPacer(), time.Now(), uint64(0)
	// probe sends a full window and answers a probe. It returns the factor by which the window has grown.
	probe := func(queued time.Duration) float64 {
		before := p.congestionWindow
		now = now.Add(rtt / 8)
		p.recordSent(int(before))
		p.recordProbeSent(now)
		p.handleProbeReply(number, now.Add(rtt+queued), now.Add(rtt/2+queued))
		number++
		return p.congestionWindow / before
	}
	probe(0)
	for range 8 {
		probe(rtt)
	}
	for i := range 24 {
		if growth := probe(0); growth > 1.2 {
			t.Fatalf("probe %d after the overshoot has grown the window by %.2f", i, growth)
		}
	}
	for range 24 {
		if probe(0) >= slowStartGrowthFactor {
			return
		}
	}
	t.Error("slow start has not resumed after six round trips with an empty queue")
}

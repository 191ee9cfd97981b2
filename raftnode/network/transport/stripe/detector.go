package stripe

import "time"

const (
	// A measurement of the baseline loss rate needs this much data and time, and either a loss event
	// or minSlowGrowthRounds.
	minBaselineBytes    = 256 << 10
	minBaselineDuration = time.Second
	// minSlowGrowthRounds is the number of round trips without a queue in which the connection's
	// window must have grown linearly to count as the bottleneck.
	minSlowGrowthRounds = 8
	// maxBaselinePackets ends a measurement on a path that loses too few packets to matter.
	maxBaselinePackets = 30_000

	// Loss counts as congestion once there have been maxExcessLossEvents more events than
	// lossTolerance times the baseline rate explains. The tolerance covers the sampling error of the
	// baseline. A rate above maxLossRate always counts as congestion.
	lossTolerance       = 3
	maxExcessLossEvents = 12
	maxLossRate         = 0.06

	// baselineLifetime is how long striping continues while no queue shows that the pacer is in
	// control. The baseline is then measured again, because the random loss may have ended.
	baselineLifetime = 30 * time.Second

	// After congestion, striping stays off for a time that grows fourfold between these limits.
	minBackoff = 15 * time.Second
	maxBackoff = 16 * time.Minute
)

// sample describes the traffic of one round trip, or the sum of several.
type sample struct {
	rounds       int
	queuedRounds int // round trips during which the path had a standing queue
	duration     time.Duration
	bytes        int
	packets      int
	lossEvents   int // all losses of one connection in one round trip count as one event
	// slowGrowthRounds counts the round trips since the last standing queue in which the link's
	// window grew by only about one packet. quic-go enlarges a window only while it is fully used.
	slowGrowthRounds int
}

func (s *sample) add(other sample) {
	s.rounds += other.rounds
	s.queuedRounds += other.queuedRounds
	s.duration += other.duration
	s.bytes += other.bytes
	s.packets += other.packets
	s.lossEvents += other.lossEvents
	s.slowGrowthRounds += other.slowGrowthRounds
	if other.queuedRounds > 0 {
		s.slowGrowthRounds = 0
	}
}

// lossRate estimates the loss events per packet. It adds one event, because a sample with few
// events would otherwise often give a rate that is far too low.
func (s *sample) lossRate() float64 { return float64(s.lossEvents+1) / float64(s.packets) }

// lossDetector decides whether to stripe, by telling random packet loss from congestion.
//
// A policer or a shallow queue drops packets without delaying them, just as a noisy line does. The
// difference is that random loss does not depend on the load, whereas the loss at a bottleneck
// grows with about the square of the number of connections. The detector therefore measures a
// baseline loss rate with one connection, starts striping, and stops if the rate rises.
//
// Jitter holds a connection back without any loss. quic-go mistakes the delays of Wi-Fi or of a busy
// processor for a queue and leaves slow start (HyStart), after which its window may need a minute
// to fill the path. The detector starts striping in that case, too.
type lossDetector struct {
	striping   bool
	baseline   sample
	excessLoss float64   // cumulative sum (CUSUM) of the loss events above the tolerated rate
	expiresAt  time.Time // when the baseline must be measured again
	retryAt    time.Time // when the current backoff ends
	backoff    time.Duration
}

// observe processes the sample of one round trip in which packets were sent.
func (d *lossDetector) observe(now time.Time, s sample) {
	switch {
	case d.striping:
		d.checkForCongestion(now, s)
	case !now.Before(d.retryAt):
		d.measureBaseline(now, s)
	}
}

func (d *lossDetector) measureBaseline(now time.Time, s sample) {
	b := &d.baseline
	b.add(s)
	heldBack := b.lossEvents > 0 || b.slowGrowthRounds >= minSlowGrowthRounds
	complete := heldBack && b.bytes >= minBaselineBytes && b.duration >= minBaselineDuration
	switch {
	case complete && b.queuedRounds <= b.rounds/2 && b.lossRate() < maxLossRate:
		d.striping, d.excessLoss, d.expiresAt = true, 0, now.Add(baselineLifetime)
	case complete, b.packets > maxBaselinePackets:
		*b = sample{}
	}
}

func (d *lossDetector) checkForCongestion(now time.Time, s sample) {
	tolerated := min(lossTolerance*d.baseline.lossRate(), maxLossRate) * float64(s.packets)
	d.excessLoss = max(0, d.excessLoss+float64(s.lossEvents)-tolerated)
	switch {
	case d.excessLoss > maxExcessLossEvents:
		d.backOff(now)
	case now.After(d.expiresAt):
		*d = lossDetector{}
	case s.queuedRounds > 0:
		d.expiresAt = now.Add(baselineLifetime)
	}
}

// backOff stops striping and delays the next attempt.
func (d *lossDetector) backOff(now time.Time) {
	backoff := min(max(4*d.backoff, minBackoff), maxBackoff)
	if now.Sub(d.retryAt) > maxBackoff {
		backoff = minBackoff // the previous congestion was long ago
	}
	*d = lossDetector{backoff: backoff, retryAt: now.Add(backoff)}
}

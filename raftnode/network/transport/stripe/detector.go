package stripe

import "time"

const (
	// A measurement of the baseline loss rate needs this much data and time, and either a loss event
	// or minSlowGrowthRounds.
	minBaselineBytes    = 128 << 10
	minBaselineDuration = time.Second
	// minSlowGrowthRounds is the number of round trips without a queue in which the connection's
	// window must have grown linearly to count as the bottleneck.
	minSlowGrowthRounds = 8
	// maxBaselinePackets ends a measurement on a path that loses too few packets to matter.
	maxBaselinePackets = 30_000

	// Loss counts as congestion once there have been maxExcessLossEvents more events than
	// lossTolerance times the baseline rate explains. The tolerance covers the sampling error of the
	// baseline. No baseline explains a rate above maxLossRate. One round trip counts for at
	// most maxExcessPerRound, because a single burst of loss hits all connections.
	lossTolerance       = 3
	maxExcessLossEvents = 12
	maxExcessPerRound   = 4
	maxLossRate         = 0.06

	// maxDelayLimitedLossRate is tolerated while a queue limits the pacer. It allows for the overflow
	// before the pacer has slowed down, which takes a few round trips on a long path.
	maxDelayLimitedLossRate = 0.15
	// baselineMemory is the number of packets over which the baseline is averaged while it follows
	// the loss rate.
	baselineMemory = 1000

	// baselineLifetime is how long striping continues while no queue shows that the pacer is in
	// control. The baseline is then measured again, because the random loss may have ended.
	baselineLifetime = 30 * time.Second

	// After congestion, striping stays off for a time that grows fourfold between these limits.
	minBackoff = 15 * time.Second
	maxBackoff = 16 * time.Minute

	// After congestion, the window shrinks by yieldFactor at each loss, but not below minWindowLimit
	// bytes. A loss within contendedRounds round trips of the one before it points to other traffic,
	// and shrinks it by contendedYieldFactor. The window then grows with the cube of the time. That is
	// much slower than TCP while losses are frequent, and still fills a line that has become free.
	yieldFactor          = 0.7
	contendedYieldFactor = 0.5
	contendedRounds      = 60
	minWindowLimit       = 4000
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
	isDelayLimited   bool // in a single round trip: the queue grew long enough to slow down the pacer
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
// baseline loss rate with one connection, starts striping, and stops if the rate rises. Loss
// cannot be congestion while the pacer limits the rate by the length of a queue, because that queue
// has room. The baseline then follows the loss rate, which varies on a wireless line.
//
// Without a queue that the pacer can see, one QUIC connection would still take about three times as
// much as the household's TCP uploads. The detector therefore limits its window after congestion.
// Each attempt to stripe disturbs the household, so the next one is made only if loss keeps that
// limit far below what the line has carried.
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

	singleConnWindow int // the bytes per round trip that one connection carried before striping
	windowLimit      int // in bytes; zero except between congestion and the next attempt to stripe
	peakWindow       int // the most bytes per round trip that one connection has carried
	roundsSinceLoss  int
}

// observe processes the sample of one round trip in which packets were sent.
func (d *lossDetector) observe(now time.Time, s sample) {
	if d.striping {
		d.checkForCongestion(now, s)
		return
	}
	if d.windowLimit > 0 {
		d.adjustWindowLimit(s)
	}
	if now.Before(d.retryAt) || d.windowLimit > d.peakWindow/2 {
		d.baseline = sample{}
		return
	}
	d.measureBaseline(now, s)
}

func (d *lossDetector) adjustWindowLimit(s sample) {
	d.roundsSinceLoss = min(d.roundsSinceLoss+1, 10*contendedRounds) // bounds the growth per round trip
	switch {
	case s.lossEvents > 0 && d.roundsSinceLoss > 2: // one overflow can span two samples
		factor := yieldFactor
		if d.roundsSinceLoss < contendedRounds {
			factor = contendedYieldFactor
		}
		d.windowLimit = max(int(factor*float64(d.windowLimit)), minWindowLimit)
		d.roundsSinceLoss = 0
	case s.bytes > d.windowLimit*3/4: // an unused window does not grow
		d.windowLimit += d.roundsSinceLoss * d.roundsSinceLoss / contendedRounds
		d.peakWindow = max(d.peakWindow, min(d.windowLimit, s.bytes))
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
		d.singleConnWindow = b.bytes / b.rounds
		d.peakWindow = max(d.peakWindow, d.singleConnWindow)
		d.windowLimit = 0
	case complete, b.packets > maxBaselinePackets:
		*b = sample{}
	}
}

func (d *lossDetector) checkForCongestion(now time.Time, s sample) {
	if now.After(d.expiresAt) {
		*d = lossDetector{}
		return
	}
	b := &d.baseline
	tolerated := min(lossTolerance*b.lossRate(), maxLossRate)
	if s.isDelayLimited {
		for b.packets > baselineMemory {
			b.packets, b.lossEvents = b.packets/2, b.lossEvents/2
		}
		b.add(s)
		tolerated, d.expiresAt = maxDelayLimitedLossRate, now.Add(baselineLifetime)
	}
	d.excessLoss = max(0, d.excessLoss+min(float64(s.lossEvents)-tolerated*float64(s.packets), maxExcessPerRound))
	if d.excessLoss > maxExcessLossEvents {
		window, peak := d.singleConnWindow, d.peakWindow
		d.backOff(now)
		d.windowLimit = max(window, minWindowLimit)
		d.peakWindow = max(peak, 3*minWindowLimit) // the smallest limit always leads to another attempt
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

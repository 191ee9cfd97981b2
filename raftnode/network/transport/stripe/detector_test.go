package stripe

import (
	"testing"
	"time"
)

// stripedShare runs a detector for ten minutes and returns the fraction of the time in which it
// striped. The function path returns the loss rate, and whether there is a standing queue.
func stripedShare(path func(elapsed time.Duration, striping bool) (lossRate float64, queued bool)) float64 {
	const rtt, rounds, packets = 50 * time.Millisecond, 12_000, 100
	var d lossDetector
	var striped, lost float64
	for i := range rounds {
		elapsed := time.Duration(i) * rtt
		rate, queued := path(elapsed, d.striping)
		lost += rate * packets
		s := sample{rounds: 1, duration: rtt, packets: packets, bytes: 1400 * packets, lossEvents: int(lost)}
		lost -= float64(s.lossEvents)
		if queued {
			s.queuedRounds, s.isDelayLimited = 1, d.striping
		}
		if d.observe(time.Unix(0, 0).Add(elapsed), s); d.striping {
			striped++
		}
	}
	return striped / rounds
}

func TestLossDetector_StripesOnlyForRandomLoss(t *testing.T) {
	bottleneck := map[bool]float64{false: 0.001, true: 0.025}
	for _, tt := range []struct {
		name     string
		path     func(time.Duration, bool) (float64, bool)
		min, max float64
	}{
		{"no loss", func(time.Duration, bool) (float64, bool) { return 0, false }, 0, 0},
		{"random loss", func(_ time.Duration, striping bool) (float64, bool) { return 0.01, striping }, 0.99, 1},
		{"random loss on a line that stays empty", func(time.Duration, bool) (float64, bool) { return 0.01, false }, 0.95, 0.98},
		{"loss that varies", func(elapsed time.Duration, striping bool) (float64, bool) {
			return []float64{0.001, 0.02}[elapsed/(3*time.Second)%2], striping && elapsed%(150*time.Millisecond) == 0
		}, 0.99, 1},
		{"a burst every second", func(elapsed time.Duration, striping bool) (float64, bool) {
			if striping && elapsed%time.Second == 0 {
				return 0.16, false
			}
			return 0.001, striping
		}, 0.99, 1},
		{"full deep queue", func(time.Duration, bool) (float64, bool) { return 0.01, true }, 0, 0},
		{"heavy loss", func(time.Duration, bool) (float64, bool) { return 0.1, false }, 0, 0},
		{"policer", func(_ time.Duration, striping bool) (float64, bool) { return bottleneck[striping], false }, 0, 0.005},
		{"policer after a minute of random loss", func(elapsed time.Duration, striping bool) (float64, bool) {
			if elapsed < time.Minute {
				return 0.01, striping
			}
			return bottleneck[striping], false
		}, 0.09, 0.16},
	} {
		if got := stripedShare(tt.path); got < tt.min || got > tt.max {
			t.Errorf("%s: striped for %.3f of the time, want %v to %v", tt.name, got, tt.min, tt.max)
		}
	}
}

// TestLossDetector_StripesIfWindowGrowsSlowly covers a connection that has left slow start because
// of jitter. Its window also grows slowly when it fills the path, but then a queue forms.
func TestLossDetector_StripesIfWindowGrowsSlowly(t *testing.T) {
	for name, tt := range map[string]struct {
		queuedEvery int
		want        bool
	}{"empty path": {100, true}, "full path": {1, false}, "nearly full path": {minSlowGrowthRounds, false}} {
		var d lossDetector
		for i := 1; i <= 20; i++ {
			s := sample{rounds: 1, duration: 100 * time.Millisecond, packets: 60, bytes: 84_000, slowGrowthRounds: 1}
			if i%tt.queuedEvery == 0 {
				s.queuedRounds = 1
			}
			d.observe(time.Unix(0, 0).Add(time.Duration(i)*s.duration), s)
		}
		if d.striping != tt.want {
			t.Errorf("%s: striping = %v, want %v", name, d.striping, tt.want)
		}
	}
}

// TestLossDetector_LimitsWindowAfterCongestion checks the window limit: it falls to its minimum
// under frequent loss, and recovers without loss. Only a low limit ends with the backoff.
func TestLossDetector_LimitsWindowAfterCongestion(t *testing.T) {
	const window, rtt = 50_000, 50 * time.Millisecond
	const backoffRounds = int(minBackoff / rtt)
	var d lossDetector
	now := time.Unix(0, 0)
	run := func(rounds, lossEvents int) int {
		for range rounds {
			now = now.Add(rtt)
			d.observe(now, sample{rounds: 1, duration: rtt, packets: 40, bytes: window, lossEvents: lossEvents})
		}
		return d.windowLimit
	}
	run(1, 1)
	if run(19, 0) != 0 || !d.striping {
		t.Fatalf("after one loss: %+v", d)
	}
	if got := run(40, 10); d.striping || got != minWindowLimit {
		t.Errorf("after congestion: %+v", d)
	}
	if got := run(backoffRounds, 0); got < window {
		t.Errorf("the limit is %d after %v without loss", got, minBackoff)
	}
	for range 10 {
		run(1, 1)
		if run(backoffRounds, 0) == 0 {
			t.Fatal("rare losses at the rate of the line led to another attempt to stripe")
		}
	}
	if run(40, 1) != 0 || !d.striping {
		t.Errorf("frequent losses did not lead to another attempt to stripe: %+v", d)
	}
}

package p2ptransport

import (
	"testing"
	"time"
)

func TestDelayEstimator_RaisesTargetOnlyForNoise(t *testing.T) {
	const ms = time.Millisecond
	for name, tt := range map[string]struct {
		delays   []time.Duration // repeated
		min, max time.Duration
	}{
		"standing queue":               {[]time.Duration{80 * ms}, minTargetDelay, minTargetDelay + ms},
		"delivery in batches":          {[]time.Duration{20 * ms, 10 * ms, 0}, 20 * ms, maxTargetDelay},
		"jitter above the upper bound": {[]time.Duration{100 * ms, 0}, maxTargetDelay, maxTargetDelay},
	} {
		var e delayEstimator
		e.record(0, time.Second, false)
		for i := range 200 {
			e.record(tt.delays[i%len(tt.delays)], time.Second, false)
		}
		if got := e.target(); got < tt.min || got > tt.max {
			t.Errorf("%s: the target is %v, want %v to %v", name, got, tt.min, tt.max)
		}
	}
}

func TestDelayEstimator_ForgetsForeignDelayWhenItEnds(t *testing.T) {
	const foreign = 15 * time.Millisecond
	var e delayEstimator
	settle := func(delay time.Duration) time.Duration {
		for range 200 {
			e.record(delay, time.Second, false)
		}
		return e.target().Round(time.Millisecond)
	}
	settle(0)
	settle(foreign)
	e.record(foreign, time.Second, true)
	if got := settle(foreign); got != minTargetDelay+foreign {
		t.Errorf("the target is %v while the delay lasts", got)
	}
	if got := settle(0); got != minTargetDelay {
		t.Errorf("the target is %v afterwards", got)
	}
}

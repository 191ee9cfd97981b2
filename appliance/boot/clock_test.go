package boot

import (
	"sync/atomic"
	"testing"
	"time"

	"redhen/appliance/system/clocksync"
	"redhen/images/layout"
)

// A box whose clock is a week behind sets it from a peer's clock. The peer's clock, which is ahead,
// does not change.
func TestClockSync_SetsSlowClockFromPeer(t *testing.T) {
	var set, ahead atomic.Pointer[time.Time]
	behind := &clocksync.Clock{
		Now:     func() time.Time { return time.Now().Add(-7 * 24 * time.Hour) },
		SetTime: func(to time.Time) error { set.Store(&to); return nil }, PollInterval: 50 * time.Millisecond,
	}
	right := &clocksync.Clock{SetTime: func(to time.Time) error { ahead.Store(&to); return nil }, PollInterval: 50 * time.Millisecond}
	hen := startBoxFromSlot(t, t.TempDir(), newBootPartition(t), layout.SlotA, 10, func(c *Config) { c.ClockSync = right })
	hen.createCircle(t)
	oak := startBoxFromSlot(t, t.TempDir(), newBootPartition(t), layout.SlotA, 10, func(c *Config) { c.ClockSync = behind })
	oak.joinPreapproved(t, hen)
	waitUntil(t, "the clock is set", func() bool { return set.Load() != nil })
	if off := time.Since(*set.Load()); off < -time.Second || off > testTimeout {
		t.Errorf("it is set %v behind", off)
	}
	if to := ahead.Load(); to != nil {
		t.Errorf("the clock that is right was set to %v", to)
	}
	hen.stop(t)
	oak.stop(t)
}

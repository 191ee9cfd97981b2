package uptime

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func openTestClock(t *testing.T, path string) *Clock {
	t.Helper()
	return Open(path, slog.New(slog.DiscardHandler))
}

// runClockFor runs the clock for the duration d and then stops it cleanly.
func runClockFor(t *testing.T, c *Clock, d time.Duration) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- c.Run(ctx) }()
	time.Sleep(d)
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// TestClock_PersistsUptimeAcrossRestarts checks that the clock counts only the time for which the
// box runs, and that the count survives a restart.
func TestClock_PersistsUptimeAcrossRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "running")
		runClockFor(t, openTestClock(t, path), time.Hour+time.Second)
		time.Sleep(24 * time.Hour)
		c := openTestClock(t, path)
		runClockFor(t, c, 30*time.Minute+time.Second)
		if got := time.Duration(c.UptimeMillis()) * time.Millisecond; got != 90*time.Minute {
			t.Errorf("got %v, want 1h30m", got)
		}
	})
}

// TestClock_PowerCutLosesAtMostTenMinutes checks that a power cut loses at most ten minutes of
// uptime and never adds any.
func TestClock_PowerCutLosesAtMostTenMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "running")
		ctx, cancel := context.WithCancel(t.Context())
		c := openTestClock(t, path)
		done := make(chan error)
		go func() { done <- c.Run(ctx) }()
		time.Sleep(59*time.Minute + time.Second)
		got := time.Duration(openTestClock(t, path).UptimeMillis()) * time.Millisecond
		if got < 49*time.Minute || got > 59*time.Minute {
			t.Errorf("got %v after 59 minutes", got)
		}
		cancel()
		<-done
	})
}

// TestOpen_StartsAtZeroWithInvalidFile checks that an invalid state file resets the clock to zero.
// Anything that waits for an uptime deadline then waits longer.
func TestOpen_StartsAtZeroWithInvalidFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "running")
	for _, b := range [][]byte{nil, []byte("soon"), make([]byte, 100), {0xff, 0, 0, 0, 0, 0, 0, 0}, {0, 1, 0, 0, 0, 0, 0, 0}} {
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := openTestClock(t, path).UptimeMillis(); got != 0 {
			t.Errorf("%x: got %d", b, got)
		}
	}
}

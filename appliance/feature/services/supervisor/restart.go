package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/provision/sleep"
)

const (
	// The delay before a restart doubles with each failure, as in Kubernetes' CrashLoopBackOff. It
	// starts again when the program has not failed for resetAfter.
	minRestartDelay, maxRestartDelay = time.Second, 30 * time.Second
	resetAfter                       = 10 * time.Minute
	// A run is offered to a standby after minFailures. That number doubles with each hand-over,
	// because runners that all fail would otherwise restore the data every few seconds.
	minFailures, maxFailures = 3, 12
)

// ErrRestart is returned by [Supervisor.Execute] to be called again at once. It is not a failure.
var ErrRestart = errors.New("restart requested")

// backoff is what a supervisor remembers about recent failures, also those of earlier runs.
type backoff struct {
	lastFailure     time.Duration // by the uptime clock
	delay           time.Duration
	failures, limit int // since the last hand-over
}

// recordFailure updates the delay, and reports whether a standby should take over.
func (b *backoff) recordFailure(now time.Duration, err error) bool {
	if b.limit == 0 || now-b.lastFailure > resetAfter {
		*b = backoff{limit: minFailures}
	}
	b.lastFailure, b.delay = now, min(max(2*b.delay, minRestartDelay), maxRestartDelay)
	if b.failures++; errors.Is(err, ErrHung) {
		b.failures++ // visitors wait much longer for a hang than for an exit
	}
	return b.failures >= b.limit
}

func (b *backoff) recordHandOver() { b.failures, b.limit = 0, min(2*b.limit, maxFailures) }

// keepRunning restarts the program until stop is done. While it waits after too many failures, the
// renewals of the lease report the last one.
func (s *Supervisor) keepRunning(stop, kill context.Context, g Grant) {
	var startLimit time.Duration
	for stop.Err() == nil && kill.Err() == nil {
		s.Logger.Info("starting the program", "run", g.RunID)
		err := cmp.Or(s.executeOnce(stop, kill, g, &startLimit), errors.New("exit status 0"))
		if stop.Err() != nil || kill.Err() != nil || errors.Is(err, ErrRestart) {
			continue
		}
		if s.backoff.recordFailure(s.Uptime(), err) {
			s.failure.Store(fmt.Sprintf("%.200s", err))
			s.renewSoon()
		}
		s.Logger.Warn("the program exited", "status", err, "restart_in", s.backoff.delay)
		_ = sleep.For(stop, s.backoff.delay) // the loop condition checks stop
		s.failure.Store("")
	}
}

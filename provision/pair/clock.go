package pair

import (
	"context"
	"time"
)

const (
	clockJumpThreshold = time.Minute      // a date that moves by more than this beside the running time was set
	clockCheckInterval = 10 * time.Second // between two looks at the date
)

// Run looks after the tickets and the door when the date is set, until ctx ends; it returns nil.
func (d *Inviter) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(clockCheckInterval):
		}
		d.mu.Lock()
		d.now()
		d.mu.Unlock()
	}
}

// now returns the date. If it was set since the last look, the tickets that were made since the
// start move with it: their age is known. Callers hold d.mu, and ask before they read a ticket.
func (d *Inviter) now() time.Time {
	now := d.cfg.Now().Round(0)
	jump := now.Sub(d.lastWallTime) - time.Since(d.lastClockCheck)
	d.lastWallTime, d.lastClockCheck = now, time.Now()
	if jump.Abs() > clockJumpThreshold {
		if err := d.store.shiftTimestamps(jump.Milliseconds()); err != nil {
			d.log.Warn("new dates of tickets not saved", "err", err)
		}
		d.updateJoinWindowLocked(now)
	}
	return now
}

// updateJoinWindowLocked tells the host for how long strangers may come. Callers hold d.mu.
func (d *Inviter) updateJoinWindowLocked(now time.Time) {
	until := d.store.joinWindowEnd(now)
	if !until.IsZero() {
		until = time.Now().Add(until.Sub(now))
	}
	d.cfg.Host.OpenPairingWindow(until)
}

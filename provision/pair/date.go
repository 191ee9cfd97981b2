package pair

import (
	"context"
	"time"
)

const (
	minStep   = time.Minute      // a date that moves by more than this beside the running time was set
	dateEvery = 10 * time.Second // between two looks at the date
)

// Run looks after the tickets and the door when the date is set, until ctx ends; it returns nil.
func (d *Desk) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(dateEvery):
		}
		d.mu.Lock()
		d.now()
		d.mu.Unlock()
	}
}

// now returns the date. If it was set since the last look, the tickets that were made since the
// start move with it: their age is known. Callers hold d.mu, and ask before they read a ticket.
func (d *Desk) now() time.Time {
	now := d.cfg.Date().Round(0)
	step := now.Sub(d.date) - time.Since(d.looked)
	d.date, d.looked = now, time.Now()
	if step.Abs() > minStep {
		if err := d.book.move(step.Milliseconds()); err != nil {
			d.log.Warn("new dates of tickets not saved", "err", err)
		}
		d.openDoor(now)
	}
	return now
}

// openDoor tells the host for how long strangers may come. Callers hold d.mu.
func (d *Desk) openDoor(now time.Time) {
	until := d.book.door(now)
	if !until.IsZero() {
		until = time.Now().Add(until.Sub(now))
	}
	d.cfg.Host.OpenDoor(until)
}

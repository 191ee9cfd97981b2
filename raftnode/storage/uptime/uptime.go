// Package uptime counts for how long a box has run in all, durably: a clock that
// stands still while the box is off, and that no jump of the wall clock moves.
package uptime

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"log/slog"
	"sync/atomic"
	"time"

	"redhen/provision/atomicfile"
)

const (
	tickInterval = time.Minute
	saveInterval = 10 * time.Minute           // so much is lost when the power goes
	maxUptime    = 100 * 365 * 24 * time.Hour // that a box may have run
)

// Clock tells the running time. Its methods are safe for concurrent use.
type Clock struct {
	path         string
	log          *slog.Logger
	uptimeMillis atomic.Int64
}

// Open takes the clock up where the file at path left it; without one, or with one
// that is no clock, it begins at zero.
func Open(path string, log *slog.Logger) *Clock {
	c := &Clock{path: path, log: log}
	b, err := atomicfile.ReadWithBackup(path, 8)
	if len(b) == 8 && binary.BigEndian.Uint64(b) <= uint64(maxUptime.Milliseconds()) {
		c.uptimeMillis.Store(int64(binary.BigEndian.Uint64(b)))
	} else if !errors.Is(err, fs.ErrNotExist) {
		log.Warn("running time unreadable, begun anew", "err", err) // whatever waits for it waits longer
	}
	return c
}

// Now returns the milliseconds that the box has run, in steps of a minute.
func (c *Clock) Now() int64 { return c.uptimeMillis.Load() }

// Run counts until ctx ends, and returns nil. No step counts for more than two,
// however long the machine slept.
func (c *Clock) Run(ctx context.Context) error {
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	last, saved := time.Now(), c.Now()
	for {
		select {
		case <-ctx.Done():
			c.save()
			return nil
		case <-tick.C:
		}
		now := time.Now()
		c.uptimeMillis.Add(min(now.Sub(last), 2*tickInterval).Milliseconds())
		last = now
		if c.Now()-saved >= saveInterval.Milliseconds() {
			saved = c.Now()
			c.save()
		}
	}
}

func (c *Clock) save() {
	if err := atomicfile.WriteWithBackup(c.path, binary.BigEndian.AppendUint64(nil, uint64(c.Now()))); err != nil {
		c.log.Warn("running time", "err", err) // some minutes are not counted
	}
}

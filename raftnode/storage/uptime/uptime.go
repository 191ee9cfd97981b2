// Package uptime keeps a durable count of the total time for which a box has been running. The
// count pauses while the box is off, and jumps of the wall clock do not affect it.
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
	saveInterval = 10 * time.Minute           // how often the uptime is saved; a power cut loses at most this much of the count
	maxUptime    = 100 * 365 * 24 * time.Hour // a larger stored value is invalid
)

// Clock reports the cumulative uptime of a box. Its methods are safe for concurrent use.
type Clock struct {
	path         string
	log          *slog.Logger
	uptimeMillis atomic.Int64
}

// Open returns a Clock that continues from the value stored in the state file at path. If the file
// is missing or invalid, the Clock starts at zero.
func Open(path string, log *slog.Logger) *Clock {
	c := &Clock{path: path, log: log}
	b, err := atomicfile.ReadWithBackup(path, 8)
	if len(b) == 8 && binary.BigEndian.Uint64(b) <= uint64(maxUptime.Milliseconds()) {
		c.uptimeMillis.Store(int64(binary.BigEndian.Uint64(b)))
	} else if !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read uptime file, restarting from zero", "err", err) // restarting at zero only postpones deadlines that are measured in uptime
	}
	return c
}

// UptimeMillis returns the cumulative uptime in milliseconds. The value advances once a minute.
func (c *Clock) UptimeMillis() int64 { return c.uptimeMillis.Load() }

// Run advances the clock until ctx is done, then saves it and returns nil. One tick adds at most
// two tick intervals, however long the machine was suspended.
func (c *Clock) Run(ctx context.Context) error {
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	last, saved := time.Now(), c.UptimeMillis()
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
		if c.UptimeMillis()-saved >= saveInterval.Milliseconds() {
			saved = c.UptimeMillis()
			c.save()
		}
	}
}

func (c *Clock) save() {
	if err := atomicfile.WriteWithBackup(c.path, binary.BigEndian.AppendUint64(nil, uint64(c.UptimeMillis()))); err != nil {
		c.log.Warn("cannot save uptime", "err", err) // a few minutes may go uncounted
	}
}

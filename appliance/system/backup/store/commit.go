package store

import (
	"context"
	"fmt"
	"io/fs"
	"time"

	"redhen/appliance/system/backup/format"
	"redhen/raftnode/storage/vfs"
)

const (
	// maxCommitGap is the most that one commit advances the clock, so pruning pauses without commits.
	maxCommitGap = 3 * day
	// These limits apply to a store with a quota, so that no flood of headers buries the good ones or
	// exhausts the memory of a reader. A header counts with at least minHeaderBytes.
	minHeaderBytes      = 2 << 10
	maxDailyHeaderBytes = 256 << 10
	maxHeaderBytes      = 16 << 20
)

// Commit implements [format.Store]. With a quota, the error may also wrap [ErrTooManyCommits].
func (d *Dir) Commit(ctx context.Context, header []byte, needed *format.NameSet) error {
	if len(header) == 0 || len(header) > format.MaxHeaderSize {
		return fmt.Errorf("commit header of %d bytes: %w", len(header), fs.ErrInvalid)
	}
	return d.exclusively(ctx, true, func() error {
		for name := range needed.All() {
			if !d.index.has(name) {
				return fmt.Errorf("commit without object %s: %w", name, format.ErrIncomplete)
			}
		}
		now, uptime := d.cfg.Now().Round(0), d.cfg.Uptime()
		s := snapshot{Number: d.index.Described + 1, Size: int64(len(header)), Clock: d.clockAt(now, uptime)}
		if err := d.checkHeaderQuota(s); err != nil {
			return err
		}
		for _, earlier := range d.index.Snapshots {
			s.Number = max(s.Number, earlier.Number+1)
		}
		scrubsDue := int(s.Clock/scrubInterval - d.index.Clock/scrubInterval)
		d.index.record(s, needed)
		d.index.Time, d.index.Uptime = now, uptime
		if err := d.writeSnapshot(s, header); err != nil {
			d.index = nil // the next load finds out what has reached the disk
			return err
		}
		d.recount()
		// The snapshot is complete even if the status cannot be saved.
		_ = d.updateStatus(func(s *status) { s.LastCommit, s.ScrubsDue = now, min(s.ScrubsDue+scrubsDue, 256) })
		return nil
	})
}

// clockAt returns the store's clock for a commit. It advances by the smaller of two measures of the
// time since the last commit, so neither a wrong date nor another box's uptime speeds it up.
func (d *Dir) clockAt(now time.Time, uptime time.Duration) time.Duration {
	x := d.index
	if x.Time.IsZero() {
		return x.Clock
	}
	gap := min(now.Sub(x.Time), uptime-x.Uptime, maxClock-x.Clock)
	if !d.cfg.IsOftenAway {
		gap = min(gap, maxCommitGap)
	}
	return x.Clock + max(gap, 0)
}

func (d *Dir) checkHeaderQuota(next snapshot) error {
	total, today := next.Size, next.Size
	for _, s := range d.index.Snapshots {
		total += max(s.Size, minHeaderBytes)
		if next.Clock-s.Clock < day {
			today += max(s.Size, minHeaderBytes)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.cfg.MaxBytes == 0:
		return nil
	case total > maxHeaderBytes || d.status.Bytes+d.fileSystem.cost(next.Size) > d.cfg.MaxBytes:
		return fmt.Errorf("quota of %s: %w", d.dir, format.ErrFull)
	case today > maxDailyHeaderBytes:
		return ErrTooManyCommits
	}
	return nil
}

// record notes a commit in the index.
func (x *index) record(s snapshot, needed *format.NameSet) {
	x.Clock, x.Described, x.Snapshots = s.Clock, s.Number, append(x.Snapshots, s)
	today := dayOf(s.Clock)
	for o := range x.all() {
		switch {
		case needed.Has(o.name):
			if o.state == uploaded || o.state == released {
				o.firstDay = today
			}
			o.state, o.lastDay = live, today
		case o.state == uploaded: // another sender may still commit it
			o.state, o.lastDay = released, today
		case o.state == live:
			o.state = unused
		}
	}
}

// writeSnapshot writes the header last, so that the bookkeeping covers every header on the disk.
func (d *Dir) writeSnapshot(s snapshot, header []byte) error {
	if err := d.saveIndex(); err != nil {
		return err
	}
	if len(d.index.Snapshots) == 1 { // from now on, a missing status file counts as lost
		if err := d.updateStatus(func(*status) {}); err != nil {
			return err
		}
	}
	file := d.headerPath(s.Number)
	return d.replaceFile(file, func(f vfs.File) error { return writeWithChecksum(f, file, header) })
}

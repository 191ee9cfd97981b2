package store

import (
	"cmp"
	"context"
	"path"
	"slices"

	"redhen/appliance/system/backup/format"
)

const (
	retention = 30 * day
	// smallLossBytes is the loss that the records of a nearly empty circle cause by changing.
	smallLossBytes = 1 << 20
)

// Prune removes the snapshots that were superseded more than 30 days ago, and then the objects that
// no remaining snapshot needs. It does nothing while [Usage] names a reason. It needs no free space.
func (d *Dir) Prune(ctx context.Context) error {
	return d.exclusively(ctx, false, func() error {
		x := d.index
		if u := d.Usage(); u.KeepsEverything || u.NeedsConfirmation() || d.checkNewest() != nil {
			return nil
		}
		var firstKept uint16 // the day of the snapshot that was the newest 30 days ago
		for _, s := range x.Snapshots {
			if x.Clock-s.Clock >= retention {
				firstKept = dayOf(s.Clock)
			}
		}
		return d.removeAll(ctx, func(s snapshot) bool { return dayOf(s.Clock) < firstKept }, func(o object) bool { return o.lastDay < firstKept })
	})
}

// KeepOnlyNewest removes all earlier snapshots and their objects at once, even while pruning is
// held. The error wraps [format.ErrIncomplete] if it takes another commit to know which those are.
func (d *Dir) KeepOnlyNewest(ctx context.Context) error {
	return d.exclusively(ctx, true, func() error {
		if len(d.index.Snapshots) == 0 {
			return nil
		} else if err := d.checkNewest(); err != nil {
			return err
		}
		d.index.release()
		return d.removeAll(ctx, func(s snapshot) bool { return s.Number < d.index.Described }, func(object) bool { return true })
	})
}

// checkNewest returns an error unless the objects' states refer to the newest header, and that
// header is intact.
func (d *Dir) checkNewest() error {
	x := d.index
	if len(x.Snapshots) == 0 || x.Snapshots[len(x.Snapshots)-1].Number != x.Described {
		return format.ErrIncomplete
	}
	_, err := d.readFile(d.headerPath(x.Described), format.MaxHeaderSize)
	return err
}

// removeAll durably removes the expired headers, and then the expired objects that are neither live
// nor newer than the last commit.
func (d *Dir) removeAll(ctx context.Context, isExpiredSnapshot func(snapshot) bool, isExpired func(object) bool) (err error) {
	x := d.index
	x.Snapshots = slices.DeleteFunc(x.Snapshots, func(s snapshot) bool {
		if err != nil || !isExpiredSnapshot(s) {
			return false
		}
		err = d.remove(d.headerPath(s.Number))
		return err == nil
	})
	if err = cmp.Or(err, d.fs.SyncDir(path.Join(d.dir, snapshotsDir))); err != nil {
		d.index = nil
		return err
	}
	if x.Pruned == nil {
		x.Pruned = map[uint16]int64{}
	}
	for prefix := range x.objects {
		x.forget(byte(prefix), func(o object) bool {
			if err != nil || o.state == live || o.state == uploaded || !isExpired(o) {
				return false
			}
			if err = cmp.Or(d.remove(d.objectPath(o.name)), ctx.Err()); err == nil && o.state == unused {
				x.Pruned[o.firstDay] += o.size()
				x.Pruned[o.lastDay+1] -= o.size()
			}
			return err == nil || ctx.Err() != nil // a scan would find the file again
		})
	}
	d.recount()
	if x.fileSize == 0 {
		err = cmp.Or(err, d.saveIndex())
	}
	return err
}

// hasLostTooMuch reports whether the newest snapshot lacks so much that pruning must wait for a
// keeper. It looks at the objects of each past day separately, so a sender gains nothing by first
// adding junk. Too much is over a fifth of those that are still stored, or, against slow removal,
// over half of those of a day in the last year. A small loss is too much only if the snapshot has also
// shrunk by half. It updates PeakBytes.
func (x *index) hasLostTooMuch() bool {
	today := int(dayOf(x.Clock))
	changes := make([]struct{ stored, lost int64 }, today+2) // from the day before
	var liveBytes int64
	for o := range x.all() {
		first, after := &changes[min(int(o.firstDay), today)], &changes[min(int(o.lastDay), today)+1]
		switch o.state {
		case live:
			first.stored, liveBytes = first.stored+o.size(), liveBytes+o.size()
		case unused:
			first.stored, after.stored = first.stored+o.size(), after.stored-o.size()
			first.lost, after.lost = first.lost+o.size(), after.lost-o.size()
		}
	}
	x.PeakBytes = max(x.PeakBytes, liveBytes)
	var stored, lost, pruned int64
	exceeds := func(lost, of, share int64) bool {
		return lost*share > of && (lost > smallLossBytes || liveBytes*2 < x.PeakBytes)
	}
	for n, change := range changes[:today+1] {
		stored, lost, pruned = stored+change.stored, lost+change.lost, pruned+x.Pruned[uint16(n)]
		if exceeds(lost, stored, 5) || today-n <= 365 && exceeds(lost+pruned, stored+pruned, 2) {
			return true
		}
	}
	return false
}

// release accepts the loss of everything that is unused.
func (x *index) release() {
	for o := range x.all() {
		if o.state == unused {
			o.state = released
		}
	}
	x.Pruned, x.PeakBytes, x.fileSize = nil, 0, 0
}

// ConfirmPruning ends a suspension, and accepts the loss of what the newest snapshot lacks. Earlier
// snapshots still stay for their 30 days.
func (d *Dir) ConfirmPruning(ctx context.Context) error {
	return d.exclusively(ctx, false, func() error {
		d.index.release()
		d.recount()
		return cmp.Or(d.saveIndex(), d.updateStatus(func(s *status) { s.IsSuspended = false }))
	})
}

// SuspendPruning stops pruning until [Dir.ConfirmPruning].
func (d *Dir) SuspendPruning() error {
	return d.updateStatus(func(s *status) { s.IsSuspended = true })
}

// SetKeepEverything turns pruning off or on.
func (d *Dir) SetKeepEverything(keeps bool) error {
	return d.updateStatus(func(s *status) { s.KeepsEverything = keeps })
}

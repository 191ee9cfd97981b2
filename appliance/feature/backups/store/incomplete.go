package store

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/raftnode/storage/vfs"
)

// The header of an incomplete snapshot has a file name that releases up to format level 4 ignore. It is
// not among [history.Snapshots], so it is never the newest snapshot or a successor, and it releases
// nothing. A sender that calls a snapshot incomplete can therefore only make the store keep more.

const incompletePrefix = "incomplete-"

// incompleteSnapshot is the bookkeeping for the header of an incomplete snapshot.
type incompleteSnapshot struct {
	Number int
	Size   int64
	Clock  time.Duration
	// FirstDay is the day of the complete snapshot before it, which has the objects that were live.
	FirstDay uint16
	// Completed is the clock of the next complete snapshot, or nil.
	Completed *time.Duration `json:",omitempty"`
	pin
}

// mayNeed reports whether the snapshot may need an object.
func (s incompleteSnapshot) mayNeed(o object) bool {
	if o.isUnfinished() {
		return o.state == uploaded && s.Completed == nil || o.state == released && o.lastDay >= dayOf(s.Clock)
	}
	return o.lastDay >= s.FirstDay && (s.Completed == nil || o.firstDay <= dayOf(*s.Completed))
}

// isNeededByIncomplete reports whether any incomplete snapshot may need an object.
func (x *index) isNeededByIncomplete(o object) bool {
	return slices.ContainsFunc(x.Incomplete, func(s incompleteSnapshot) bool { return s.mayNeed(o) })
}

func (r *Reader) incompletePath(number int) string {
	return path.Join(r.dir, snapshotsDir, fmt.Sprintf("%s%08d", incompletePrefix, number))
}

// incompleteNumbers returns the numbers of the headers of incomplete snapshots in ascending order.
func (r *Reader) incompleteNumbers() (numbers []int, _ error) {
	files, err := r.fs.ReadDir(path.Join(r.dir, snapshotsDir))
	for _, file := range files {
		digits, hasPrefix := strings.CutPrefix(file, incompletePrefix)
		n, parseErr := strconv.ParseUint(digits, 10, 31)
		if hasPrefix && parseErr == nil && len(digits) == 8 {
			numbers = append(numbers, int(n))
		}
	}
	return numbers, err
}

// IncompleteHeaders implements [format.IncompleteSource]. It omits damaged headers.
func (r *Reader) IncompleteHeaders(ctx context.Context) (headers [][]byte, _ error) {
	numbers, err := r.incompleteNumbers()
	if err != nil {
		return nil, err
	}
	for _, n := range numbers {
		header, err := r.readFile(r.incompletePath(n), format.MaxHeaderSize)
		if err == nil {
			headers = append(headers, header)
		} else if ignore(err, fs.ErrNotExist) != nil && !format.IsUnreadable(err) {
			return nil, err
		} else {
			r.missed.add(r.incompletePath(n))
		}
	}
	return headers, ctx.Err()
}

// AcceptsIncomplete implements [format.IncompleteStore].
func (d *Dir) AcceptsIncomplete() bool { return true }

// CommitIncomplete implements [format.IncompleteStore]. The limits are those of [Dir.Commit].
func (d *Dir) CommitIncomplete(ctx context.Context, header []byte, needed *format.NameSet) error {
	return d.commitWith(ctx, header, needed, d.commitIncomplete)
}

func (d *Dir) commitIncomplete(header []byte, needed *format.NameSet) error {
	x := d.index
	now := d.cfg.Now().Round(0)
	uptime := d.cfg.Uptime()
	s := incompleteSnapshot{Number: x.LastIncomplete + 1, Size: int64(len(header)), Clock: d.clockAt(now, uptime)}
	if err := d.checkHeaderQuota(s.Size, s.Clock); err != nil {
		return err
	}
	d.setClock(s.Clock, now, uptime)
	x.recordIncomplete(s, needed)
	err := d.saveIndex()
	if err == nil {
		file := d.incompletePath(s.Number)
		err = d.replaceFile(file, func(f vfs.File) error { return writeWithChecksum(f, file, header) })
	}
	if err != nil {
		d.index = nil // the next load finds out what has reached the disk
		return err
	}
	d.recount()
	_ = d.updateStatus(func(*status) {}) // a scan can repeat the bookkeeping
	return nil
}

// recordIncomplete notes an incomplete snapshot, and makes the days of the objects cover it.
func (x *index) recordIncomplete(s incompleteSnapshot, needed *format.NameSet) {
	today := dayOf(s.Clock)
	s.FirstDay = today
	for o := range x.all() {
		switch {
		case o.state == uploaded || !needed.Has(o.name):
		case o.state == live:
			s.FirstDay = min(s.FirstDay, o.lastDay)
		case o.isUnfinished():
			o.state = uploaded
			o.firstDay, o.lastDay = 0, today
		default:
			o.lastDay = today
		}
	}
	x.Incomplete = append(x.Incomplete, s)
	x.LastIncomplete = s.Number
}

// noteCompleted notes a complete snapshot in the incomplete ones that precede it.
func (x *index) noteCompleted(clock time.Duration) {
	for i := range x.Incomplete {
		x.Incomplete[i].Completed = cmp.Or(x.Incomplete[i].Completed, &clock)
	}
}

// scanIncomplete updates the list of incomplete snapshots. One that the index does not know may need
// any object, and its 30 days start again.
func (d *Dir) scanIncomplete() error {
	x := d.index
	numbers, err := d.incompleteNumbers()
	known := x.Incomplete
	x.Incomplete = nil
	for _, n := range numbers {
		s := incompleteSnapshot{Number: n, Clock: x.Clock}
		if at := slices.IndexFunc(known, func(s incompleteSnapshot) bool { return s.Number == n }); at >= 0 {
			s = known[at]
		} else {
			header, _ := d.readFile(d.incompletePath(n), format.MaxHeaderSize) // only for the quota
			s.Size = int64(len(header))
			x.fileSize = 0
		}
		x.Incomplete = append(x.Incomplete, s)
		x.LastIncomplete = max(x.LastIncomplete, n)
	}
	return err
}

// removeExpiredIncomplete removes the incomplete snapshots that any other has followed 30 days ago.
func (d *Dir) removeExpiredIncomplete() error {
	x := d.index
	return d.removeIncomplete(func(at int) bool {
		followed := time.Duration(math.MaxInt64)
		if at+1 < len(x.Incomplete) {
			followed = x.Incomplete[at+1].Clock
		}
		if completed := x.Incomplete[at].Completed; completed != nil {
			followed = min(followed, *completed)
		}
		return x.Clock-followed >= retention
	})
}

// removeAgedUncompleted removes the incomplete snapshots of over 30 days that no complete one follows, so
// that the objects of failed runs can go.
func (d *Dir) removeAgedUncompleted() error {
	x := d.index
	return d.removeIncomplete(func(at int) bool {
		return x.Incomplete[at].Completed == nil && x.Clock-x.Incomplete[at].Clock >= retention
	})
}

// removeIncomplete durably removes the incomplete snapshots at the selected positions, unless they are
// pinned.
func (d *Dir) removeIncomplete(isSelected func(at int) bool) error {
	x := d.index
	var kept []incompleteSnapshot
	var err error
	for at, s := range x.Incomplete {
		if s.IsPinned || !isSelected(at) {
			kept = append(kept, s)
			continue
		}
		err = cmp.Or(err, d.remove(d.incompletePath(s.Number)))
	}
	if len(kept) == len(x.Incomplete) {
		return nil
	}
	if err = cmp.Or(err, d.fs.SyncDir(path.Join(d.dir, snapshotsDir))); err != nil {
		d.index = nil
		return fmt.Errorf("remove headers: %v", err) // not wrapped, because callers continue after a full disk
	}
	d.removedFiles.Add(1)
	x.Incomplete = kept
	x.fileSize = 0
	return nil
}

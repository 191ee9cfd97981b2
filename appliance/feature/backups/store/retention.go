package store

import (
	"math"
	"slices"

	"redhen/appliance/feature/backups/format"
)

const (
	// retention is how long a snapshot stays after the next one. It is also the length of a month.
	retention     = retentionDays * day
	retentionDays = 30
	// monthlyRetention is how long the first snapshot of each month stays, if there is room.
	monthlyRetention = 366 * day
)

// VerifyWith makes the store test objects with isAuthentic, besides their checksums, when it reads a
// snapshot before removing earlier ones.
func (d *Dir) VerifyWith(isAuthentic func(format.Name, []byte) bool) {
	d.gate.Lock()
	defer d.gate.Unlock()
	d.isAuthentic = isAuthentic
}

// startsMonth reports whether no monthly snapshot exists in the month of s.
func (x *index) startsMonth(s snapshot) bool {
	return !slices.ContainsFunc(x.Snapshots, func(earlier snapshot) bool {
		return earlier.IsMonthly && !earlier.IsSuspect && earlier.Clock/retention == s.Clock/retention
	})
}

// isOutdated reports whether a spare snapshot has no reason to stay. The snapshots of an older release go
// together, because removing any of them takes reading a whole successor.
func (d *Dir) isOutdated(s snapshot) bool {
	x := d.index
	isRecentMonthly := d.cfg.KeepsMonthly && s.IsMonthly && x.Clock-s.Clock <= monthlyRetention
	if !s.IsSpare || isRecentMonthly {
		return false
	}
	return !slices.ContainsFunc(x.Snapshots, func(other snapshot) bool {
		isAwaited := !s.HasExactDays && !other.HasExactDays && !other.IsSpare
		return isAwaited || other.IsPinned && other.Number >= s.Number
	})
}

// mayNeed reports whether a snapshot may need an object. The result is exact for the newest snapshot.
func (x *index) mayNeed(s snapshot, o object) bool {
	if s.Number == x.Described {
		return o.state == live
	}
	day := dayOf(s.Clock)
	return o.state != uploaded && day <= o.lastDay && (o.firstDay <= day || !s.HasExactDays)
}

// coveredBy returns a function that reports whether one of the snapshots was made on an object's days.
func coveredBy(snapshots []snapshot) func(object) bool {
	var days []uint16
	firstInexact := math.MaxInt
	for _, s := range snapshots {
		days = append(days, dayOf(s.Clock))
		if !s.HasExactDays {
			firstInexact = min(firstInexact, int(dayOf(s.Clock)))
		}
	}
	slices.Sort(days)
	return func(o object) bool {
		at, _ := slices.BinarySearch(days, o.firstDay)
		return at < len(days) && days[at] <= o.lastDay || firstInexact <= int(o.lastDay)
	}
}

// neededBy is like coveredBy, but uses what the objects' states say about the newest snapshot.
func (x *index) neededBy(snapshots []snapshot) func(object) bool {
	earlier := slices.DeleteFunc(slices.Clone(snapshots), func(s snapshot) bool { return s.Number == x.Described })
	isCovered := coveredBy(earlier)
	return func(o object) bool { return o.state == live || o.state != uploaded && isCovered(o) }
}

// expiredWithout returns a function that reports whether an object would have expired if only the
// given snapshots existed.
func (x *index) expiredWithout(rest []snapshot) func(object) bool {
	isNeeded := x.neededBy(rest)
	return func(o object) bool { return x.hasAged(o) && !isNeeded(o) }
}

// hasAged reports whether the last commit that knew of an object was at least 30 days ago.
func (x *index) hasAged(o object) bool {
	return int(max(o.firstDay, o.lastDay))+retentionDays <= int(dayOf(x.Clock))
}

// isUnfinished reports whether a run has uploaded the object, but no snapshot has ever needed it.
func (o *object) isUnfinished() bool {
	return o.state == uploaded || o.state == released && o.firstDay > o.lastDay
}

// isAbandoned reports whether an object of a failed run has expired, although later runs succeeded.
func (x *index) isAbandoned(o object) bool {
	return o.state == released && o.isUnfinished() && x.hasAged(o)
}

// lastIntact returns the position of the last snapshot up to the position from that is not known to lack
// anything, or -1.
func (x *index) lastIntact(from int) int {
	var absent []object
	for o := range x.records() {
		if o.isAbsent {
			absent = append(absent, *o)
		}
	}
	for at := from; at >= 0; at-- {
		s := x.Snapshots[at]
		if !s.IsSuspect && !slices.ContainsFunc(absent, func(o object) bool { return x.mayNeed(s, o) }) {
			return at
		}
	}
	return -1
}

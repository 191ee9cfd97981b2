package ical

import (
	"cmp"
	"slices"
	"time"

	"redhen/appliance/feature/organizer/rrule"
)

// maxWork is how many days and times are looked at for one event: some milliseconds.
const maxWork = 200_000

// Time is one at which an event takes place.
type Time struct {
	Words
	// Start and End are in the zone of whoever looks. End is the first moment behind it; it is Start
	// for what takes no time, and a midnight for what takes whole days.
	Start, End time.Time
	AllDay     bool
	Cancelled  bool
}

// Dated reports whether the event says when it is; a to-do need not.
func (e *Event) Dated() bool {
	return !slices.ContainsFunc(e.entries, func(n entry) bool { return !n.dated })
}

// Times returns up to most of the times that touch the span from one moment up to another, in no order.
// Dates and times without a zone are taken to be in loc. all is false when there may be more: beyond
// most, or because the rule takes too long to follow.
func (e *Event) Times(from, to time.Time, loc *time.Location, most int) (times []Time, all bool) {
	return new(Work).Times(e, from, to, loc, most)
}

// Work bounds the effort for all events of one page or query. The zero value is unspent.
type Work struct{ spent int }

// Once maxTotalWork is spent, each further event gets only minWork, which ordinary rules do not need.
const (
	maxTotalWork = 25 * maxWork
	minWork      = 500
)

// Times is Event.Times within the bound.
func (w *Work) Times(e *Event, from, to time.Time, loc *time.Location, most int) (times []Time, all bool) {
	granted := max(minWork, min(maxWork, maxTotalWork-w.spent))
	s := search{from: from, to: to, viewer: &zone{loc: loc}, most: most, budget: rrule.Budget(granted)}
	defer func() { w.spent += granted - max(int(s.budget), 0) }()
	for i := range e.entries {
		switch n := &e.entries[i]; {
		case !n.dated:
		case n.id != nil || len(n.rules)+len(n.extra)+len(n.exceptDates) == 0 && len(e.entries) == 1:
			s.try(n, extra{start: n.start}, nil)
		default:
			s.repeat(n, e.entries)
		}
	}
	return s.found, !s.more && !s.budget.Spent()
}

// A search collects the times of one event.
type search struct {
	from, to time.Time
	viewer   *zone
	most     int
	budget   rrule.Budget
	found    []Time
	more     bool
}

// slack is more than any wall is away from UTC, and a change of the clocks.
const slack = 27 * time.Hour

func (s *search) moment(t stamp) time.Time { return cmp.Or(t.zone, s.viewer).moment(t.wall, &s.budget) }

// window returns the times on the wall between which an entry must begin to touch the span.
func (s *search) window(n *entry) (first, last time.Time) {
	first = s.from.UTC().AddDate(0, 0, -n.length.days).Add(-n.length.time)
	if n.end != nil && n.end.wall.After(n.start.wall) {
		first = time.Unix(first.Unix()-(n.end.wall.Unix()-n.start.wall.Unix()), 0).UTC()
	}
	return first.Add(-2 * slack), s.to.UTC().Add(slack)
}

// repeat tries all times of an entry that no other entry replaces.
func (s *search) repeat(n *entry, entries []entry) {
	if !s.budget.Spend(len(entries) + len(n.exceptDates)) {
		return
	}
	first, last := s.window(n)
	gone := s.gaps(n, entries, first.Add(-2*slack))
	s.try(n, extra{start: n.start}, gone)
	for _, x := range n.extra {
		if x.start.date && !n.start.date { // a day alone means the usual hour
			x.start = stamp{wall: x.start.wall.Add(n.start.wall.Sub(midnight(n.start.wall))), zone: n.start.zone}
		}
		s.try(n, x, gone)
	}
	for _, r := range n.rules {
		for wall := range r.Between(n.start.wall, first, last, &s.budget) {
			if s.try(n, extra{start: stamp{wall, n.start.zone, n.start.date}}, gone); s.more {
				return
			}
		}
	}
}

// A gap is a time at which an entry does not take place, or not once more: a day on its wall, or a moment.
type gap struct {
	second int64
	day    bool
}

func midnight(wall time.Time) time.Time { return wall.Truncate(day) }

// gaps returns the EXDATEs of an entry and the times that exceptions replace, from a time on.
func (s *search) gaps(n *entry, entries []entry, first time.Time) map[gap]bool {
	all := slices.Clip(n.exceptDates)
	for _, other := range entries {
		if other.id != nil {
			all = append(all, *other.id)
		}
	}
	gone := map[gap]bool{}
	for _, t := range all {
		switch {
		case t.wall.Before(first) && len(n.extra) == 0 || t.wall.After(s.to.Add(2*slack)):
		case t.date || n.start.date:
			gone[gap{dayMeant(t).Unix(), true}] = true
		default:
			t.zone = cmp.Or(t.zone, n.start.zone)
			gone[gap{second: s.moment(t).Unix()}] = true
		}
	}
	return gone
}

// dayMeant returns the day that a time stands for in an event of whole days. Outlook names it by its
// own midnight in UTC, which may be on the evening before.
func dayMeant(t stamp) time.Time {
	if t.zone != nil && t.zone.loc == time.UTC {
		return midnight(t.wall.Add(12 * time.Hour))
	}
	return midnight(t.wall)
}

// try keeps one time of an entry if it touches the span and is no gap; from then on it is one.
func (s *search) try(n *entry, x extra, gone map[gap]bool) {
	if first, last := s.window(n); x.start.wall.After(last) || x.start.wall.Before(first) && x.end == nil && x.length == nil {
		return
	}
	start := s.moment(x.start)
	end := s.end(n, x, start)
	if !start.Before(s.to) || !end.After(s.from) && start.Before(s.from) || s.budget.Spent() ||
		gone[gap{midnight(x.start.wall).Unix(), true}] || gone[gap{second: start.Unix()}] {
		return
	}
	if gone != nil {
		gone[gap{second: start.Unix()}] = true
	}
	if s.more = len(s.found) >= s.most; !s.more {
		s.found = append(s.found, Time{n.Words, start.In(s.viewer.loc), end.In(s.viewer.loc), x.start.date, n.cancelled})
	}
}

// end returns when one time of an entry ends. With a DTEND all times last as long as the first (RFC 5545 §3.8.5.3).
func (s *search) end(n *entry, x extra, start time.Time) time.Time {
	l := n.length
	switch {
	case x.end != nil:
		l = length{time: s.moment(*x.end).Sub(start)}
	case x.length != nil:
		l = *x.length
	case n.end != nil && n.start.date:
		l = length{days: int((n.end.wall.Unix() - n.start.wall.Unix() + 86399) / 86400)}
	case n.end != nil:
		end := stamp{wall: n.end.wall, zone: cmp.Or(n.end.zone, n.start.zone)}
		l = length{time: s.moment(end).Sub(s.moment(n.start))}
	}
	if x.start.date {
		l = length{days: max(l.days+int((l.time+day-1)/day), 1)}
	}
	if l.days > 0 {
		start = s.moment(stamp{wall: x.start.wall.AddDate(0, 0, l.days), zone: x.start.zone})
	}
	return start.Add(max(l.time, 0))
}

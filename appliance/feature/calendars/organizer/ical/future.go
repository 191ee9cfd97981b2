package ical

import (
	"slices"
	"time"
)

// seriesSegment is a part of a series in which all regular occurrences take their details from the
// same entry: the main one, or an exception with RANGE=THISANDFUTURE (RFC 5545 §3.8.4.4).
type seriesSegment struct {
	entry *eventEntry
	// first and last bound the original starts, inclusively, in the wall-clock time of the series.
	first, last time.Time
	// newStart is where an exception has moved the occurrence at first.
	newStart dateTime
}

// shift returns the wall-clock time by which the occurrences of the segment have moved.
func (g seriesSegment) shift() time.Duration { return g.newStart.wallClock.Sub(g.first) }

// segments divides the series n at the exceptions that also change later occurrences.
func (s *occurrenceSearch) segments(n *eventEntry, entries []eventEntry) []seriesSegment {
	all := []seriesSegment{{entry: n}}
	for i := range entries {
		if x := &entries[i]; x.changesFuture && x.hasStart {
			g := seriesSegment{entry: x, first: s.inSeriesZone(n, *x.recurrenceID).wallClock, newStart: x.start}
			if x.start.tz != nil && x.start.tz.loc == time.UTC && !n.start.isDateOnly {
				g.newStart = s.inSeriesZone(n, x.start)
			}
			all = append(all, g)
		}
	}
	slices.SortStableFunc(all, func(a, b seriesSegment) int { return a.first.Compare(b.first) })
	next := time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)
	for i := range slices.Backward(all) {
		all[i].last, next = next.Add(-time.Second), all[i].first
	}
	return all
}

// inSeriesZone converts t to the zone and the value type of the start of the series n.
func (s *occurrenceSearch) inSeriesZone(n *eventEntry, t dateTime) dateTime {
	wall, zone := t.wallClock, n.start.tz
	if zone == nil {
		zone = s.viewerZone
	}
	if t.isDateOnly || n.start.isDateOnly {
		wall = intendedDay(t).Add(timeOfDay(n.start.wallClock))
	} else if t.tz != nil && t.tz != zone {
		instant := s.toInstant(t)
		wall = instant.Add(zone.utcOffset(instant, &s.budget))
	}
	return dateTime{wall, n.start.tz, n.start.isDateOnly}
}

// addFromSegment records the occurrence x of the series n if it belongs to the segment g.
func (s *occurrenceSearch) addFromSegment(n *eventEntry, g seriesSegment, x recurrenceDate, excluded map[excludedOccurrenceTime]bool) {
	original, wall := x.start, s.inSeriesZone(n, x.start).wallClock
	if wall.Before(g.first) || wall.After(g.last) {
		return
	}
	if g.entry != n {
		x = recurrenceDate{start: dateTime{wall.Add(g.shift()), g.newStart.tz, g.newStart.isDateOnly}}
	}
	s.addIfInRange(g.entry, x, original, excluded)
}

// detachFromFuture prepares a change to only the selected occurrence. If its exception has
// RANGE=THISANDFUTURE, a copy of that exception takes over from the next regular occurrence.
func (e *Editor) detachFromFuture() {
	if e.selectedComponent == e.main || !e.occurrence.entry.changesFuture {
		return
	}
	if next, ok := e.nextInSegment(); ok {
		successor := *e
		successor.occurrence = next
		id := successor.occurrenceProperty("RECURRENCE-ID")
		id.RawParams += ";RANGE=THISANDFUTURE"
		successor.addException().ReplaceProperty(id)
	}
	e.selectedComponent.ReplaceProperty(e.selectedComponent.FirstProperty("RECURRENCE-ID").WithoutParams("RANGE"))
}

// nextInSegment returns the next occurrence that has the same entry as the selected one.
func (e *Editor) nextInSegment() (Occurrence, bool) {
	for days := 1; days < 100*366; days *= 8 {
		from := e.occurrence.Start
		found, _ := e.original.Occurrences(from, from.AddDate(0, 0, days), e.opt.ViewerZone, maxExpandedOccurrences)
		found = slices.DeleteFunc(found, func(o Occurrence) bool { return o.entry != e.occurrence.entry || o.ID == e.occurrence.ID })
		if len(found) > 0 {
			return slices.MinFunc(found, func(a, b Occurrence) int { return a.Start.Compare(b.Start) }), true
		}
	}
	return Occurrence{}, false
}

package ical

import (
	"cmp"
	"slices"
	"time"

	"redhen/appliance/feature/calendars/organizer/rrule"
)

// maxExpansionStepsPerEvent limits the number of candidate days and times that are examined for one event. It
// corresponds to a few milliseconds.
const maxExpansionStepsPerEvent = 200_000

// Occurrence is a single instance of an event.
type Occurrence struct {
	EventText
	// Start and End are in the viewer's time zone. End is exclusive. It equals Start for an event
	// without a duration, and is a midnight for an all-day event.
	Start, End time.Time
	AllDay     bool
	Cancelled  bool
	// ID identifies the occurrence within a recurring event, in every time zone and even if an
	// exception has moved it. It is empty if the event does not recur.
	ID string

	originalStart dateTime    // the start that the recurrence rule gives the occurrence
	entry         *eventEntry // the entry that supplies the details
}

// Reminder returns the reminder of the occurrence.
func (o Occurrence) Reminder() Reminder { return o.entry.reminder }

// HasStart reports whether the event has a start time. A to-do does not need one.
func (e *Event) HasStart() bool {
	return !slices.ContainsFunc(e.mainAndExceptions, func(n eventEntry) bool { return !n.hasStart })
}

// Occurrences returns up to limit occurrences that overlap the range [from, to), in no particular
// order. Dates, and times without a zone, are interpreted in loc. The result complete is false if
// there may be more occurrences, because the limit was reached or because expanding the rule takes
// too long.
func (e *Event) Occurrences(from, to time.Time, loc *time.Location, limit int) (times []Occurrence, complete bool) {
	return new(ExpansionBudget).Occurrences(e, from, to, loc, limit)
}

// ExpansionBudget limits the total work of expanding the recurrence rules of all events for one web
// page or query. The zero value is a full budget.
type ExpansionBudget struct{ stepsSpent int }

// After maxTotalExpansionSteps of a budget have been spent, each further event gets only
// minExpansionStepsPerEvent, which is enough for ordinary recurrence rules.
const (
	maxTotalExpansionSteps    = 25 * maxExpansionStepsPerEvent
	minExpansionStepsPerEvent = 500
)

// Occurrences is like [Event.Occurrences], but charges the work to the budget.
func (b *ExpansionBudget) Occurrences(e *Event, from, to time.Time, loc *time.Location, limit int) (times []Occurrence, complete bool) {
	s, charge := b.newSearch(from, to, loc, limit)
	defer charge()
	main := e.mainEntry()
	for i := range e.mainAndExceptions {
		switch n := &e.mainAndExceptions[i]; {
		case !n.hasStart || s.isDeletedException(main, n):
		case n.recurrenceID != nil || len(n.recurrenceRules)+len(n.extraDates)+len(n.excludedDates) == 0 && len(e.mainAndExceptions) == 1:
			s.addIfInRange(n, recurrenceDate{start: n.start}, n.originalStart(), nil)
		default:
			s.expandRecurrence(n, e.mainAndExceptions)
		}
	}
	return s.found, !s.limitReached && !s.budget.IsExhausted()
}

// mainEntry returns the entry that is not an exception, or nil if there is none.
func (e *Event) mainEntry() *eventEntry {
	if i := slices.IndexFunc(e.mainAndExceptions, func(n eventEntry) bool { return n.recurrenceID == nil }); i >= 0 {
		return &e.mainAndExceptions[i]
	}
	return nil
}

// newSearch starts the search for one event. The caller calls charge when the search has ended.
func (b *ExpansionBudget) newSearch(from, to time.Time, loc *time.Location, limit int) (s *occurrenceSearch, charge func()) {
	granted := max(minExpansionStepsPerEvent, min(maxExpansionStepsPerEvent, maxTotalExpansionSteps-b.stepsSpent))
	s = &occurrenceSearch{rangeStart: from, rangeEnd: to, viewerZone: &timeZone{loc: loc}, maxOccurrences: limit, budget: rrule.Budget(granted)}
	return s, func() { b.stepsSpent += granted - max(int(s.budget), 0) }
}

// occurrenceSearch collects the occurrences of one event.
type occurrenceSearch struct {
	rangeStart, rangeEnd time.Time
	viewerZone           *timeZone
	maxOccurrences       int
	budget               rrule.Budget
	found                []Occurrence
	limitReached         bool
}

// maxZoneOffset exceeds any offset from UTC plus a daylight saving change.
const maxZoneOffset = 27 * time.Hour

func (s *occurrenceSearch) toInstant(t dateTime) time.Time {
	return cmp.Or(t.tz, s.viewerZone).toInstant(t.wallClock, &s.budget)
}

// startWindow returns the range of wall-clock times in which an occurrence of n must start in order
// to overlap the searched range from s.from to s.to.
func (s *occurrenceSearch) startWindow(n *eventEntry) (first, last time.Time) {
	first = s.rangeStart.UTC().AddDate(0, 0, -n.duration.days).Add(-n.duration.elapsedTime)
	if n.end != nil && n.end.wallClock.After(n.start.wallClock) {
		first = time.Unix(first.Unix()-(n.end.wallClock.Unix()-n.start.wallClock.Unix()), 0).UTC()
	}
	return first.Add(-2 * maxZoneOffset), s.rangeEnd.UTC().Add(maxZoneOffset)
}

// expandRecurrence adds to s.found the occurrences of the recurring entry n, except those that an
// exception (an element of entries with a RECURRENCE-ID) replaces.
func (s *occurrenceSearch) expandRecurrence(n *eventEntry, entries []eventEntry) {
	for i, g := range s.segments(n, entries) {
		if s.limitReached || !s.budget.Spend(len(entries)+len(n.excludedDates)+min(i, 1)*len(n.extraDates)) {
			return
		}
		s.expandSegment(n, g, entries)
	}
}

func (s *occurrenceSearch) expandSegment(n *eventEntry, g seriesSegment, entries []eventEntry) {
	first, last := s.startWindow(g.entry)
	if first = first.Add(-g.shift()); first.Before(g.first) {
		first = g.first
	}
	if last = last.Add(-g.shift()); last.After(g.last) {
		last = g.last
	}
	excluded := s.collectExclusions(n, entries, first.Add(-2*maxZoneOffset), last.Add(maxZoneOffset))
	s.addFromSegment(n, g, recurrenceDate{start: n.start}, excluded)
	for _, x := range n.extraDates {
		if x.start.isDateOnly && !n.start.isDateOnly { // a date without a time uses the event's time of day
			x.start = dateTime{wallClock: x.start.wallClock.Add(n.start.wallClock.Sub(midnight(n.start.wallClock))), tz: n.start.tz}
		}
		if !x.start.isDateOnly {
			x.start.tz = cmp.Or(x.start.tz, n.start.tz)
		}
		s.addFromSegment(n, g, x, excluded)
	}
	for _, r := range n.recurrenceRules {
		for wall := range r.Between(n.start.wallClock, first, last, &s.budget) {
			if s.isExcludedByRule(n, wall) {
				continue
			}
			if s.addFromSegment(n, g, recurrenceDate{start: dateTime{wall, n.start.tz, n.start.isDateOnly}}, excluded); s.limitReached {
				return
			}
		}
	}
}

// isDeletedException reports whether n is an exception near the searched range whose occurrence a
// later revision of the series excludes. Some programs leave such exceptions in the file.
func (s *occurrenceSearch) isDeletedException(main, n *eventEntry) bool {
	if main == nil || n.recurrenceID == nil || n.sequence >= main.sequence {
		return false
	}
	if first, last := s.startWindow(n); n.start.wallClock.Before(first) || n.start.wallClock.After(last) || !s.budget.Spend(len(main.excludedDates)) {
		return false
	}
	return slices.ContainsFunc(main.excludedDates, func(t dateTime) bool {
		return t.wallClock.Sub(n.recurrenceID.wallClock).Abs() < maxZoneOffset && s.inSeriesZone(main, t).wallClock.Equal(s.inSeriesZone(main, *n.recurrenceID).wallClock)
	})
}

// isExcludedByRule reports whether an EXRULE (RFC 2445 §4.8.5.2) of n matches a wall-clock time.
func (s *occurrenceSearch) isExcludedByRule(n *eventEntry, wall time.Time) bool {
	return slices.ContainsFunc(n.exclusionRules, func(r rrule.Rule) bool {
		return len(slices.Collect(r.Between(n.start.wallClock, wall, wall, &s.budget))) > 0
	})
}

// excludedOccurrenceTime is a time at which no occurrence of a recurring event may be recorded, because that
// occurrence is excluded, is overridden or has already been recorded. It is either a wall-clock day
// or an instant.
type excludedOccurrenceTime struct {
	unixTime   int64
	isWholeDay bool
}

func midnight(wall time.Time) time.Time { return wall.Truncate(day) }

// collectExclusions returns the times at which the recurring entry n has no regular occurrence: its
// EXDATE values and the RECURRENCE-ID values of entries. It may omit times outside [first, last].
func (s *occurrenceSearch) collectExclusions(n *eventEntry, entries []eventEntry, first, last time.Time) map[excludedOccurrenceTime]bool {
	all := slices.Clip(n.excludedDates)
	for _, other := range entries {
		if other.recurrenceID != nil {
			all = append(all, *other.recurrenceID)
		}
	}
	excluded := map[excludedOccurrenceTime]bool{}
	for _, t := range all {
		switch {
		case t.wallClock.Before(first) && len(n.extraDates) == 0 || t.wallClock.After(last):
		case t.isDateOnly || n.start.isDateOnly:
			excluded[excludedOccurrenceTime{intendedDay(t).Unix(), true}] = true
		default:
			t.tz = cmp.Or(t.tz, n.start.tz)
			excluded[excludedOccurrenceTime{unixTime: s.toInstant(t).Unix()}] = true
		}
	}
	return excluded
}

// intendedDay returns the day to which a time refers in an all-day event. Outlook writes the day as
// its local midnight converted to UTC, which may fall on the previous evening.
func intendedDay(t dateTime) time.Time {
	if t.tz != nil && t.tz.loc == time.UTC {
		return midnight(t.wallClock.Add(12 * time.Hour))
	}
	return midnight(t.wallClock)
}

// addIfInRange records the occurrence x of the entry n if it overlaps the searched range and its
// original start is not in excluded. It then adds that start to excluded, so that the occurrence is
// not recorded twice.
func (s *occurrenceSearch) addIfInRange(n *eventEntry, x recurrenceDate, original dateTime, excluded map[excludedOccurrenceTime]bool) {
	if first, last := s.startWindow(n); x.start.wallClock.After(last) || x.start.wallClock.Before(first) && x.end == nil && x.duration == nil {
		return
	}
	start := s.toInstant(x.start)
	end := s.occurrenceEnd(n, x, start)
	slot := excludedOccurrenceTime{unixTime: start.Unix()}
	if original != x.start {
		slot.unixTime = s.toInstant(original).Unix()
	}
	if !s.overlaps(n, start, end) || s.budget.IsExhausted() || excluded[slot] || excluded[excludedOccurrenceTime{midnight(original.wallClock).Unix(), true}] {
		return
	}
	if excluded != nil {
		excluded[slot] = true
	}
	if s.limitReached = len(s.found) >= s.maxOccurrences; !s.limitReached {
		s.found = append(s.found, s.newOccurrence(n, x.start, original, start, end))
	}
}

// newOccurrence returns the occurrence of the entry n that is scheduled at the given time and lasts
// from start to end.
func (s *occurrenceSearch) newOccurrence(n *eventEntry, at, original dateTime, start, end time.Time) Occurrence {
	o := Occurrence{EventText: n.EventText, Start: start.In(s.viewerZone.loc), End: end.In(s.viewerZone.loc), AllDay: at.isDateOnly, Cancelled: n.cancelled, originalStart: original, entry: n}
	if n.recurrenceID != nil || n.recurs() {
		o.ID = o.originalStart.occurrenceID()
	}
	return o
}

// occurrenceEnd returns the end of the occurrence x of the entry n, which begins at start. If the
// entry has a DTEND, all occurrences last as long as the first (RFC 5545 §3.8.5.3).
func (s *occurrenceSearch) occurrenceEnd(n *eventEntry, x recurrenceDate, start time.Time) time.Time {
	l := n.duration
	switch {
	case x.end != nil:
		l = eventDuration{elapsedTime: s.toInstant(*x.end).Sub(start)}
	case x.duration != nil:
		l = *x.duration
	case n.end != nil && n.start.isDateOnly:
		l = eventDuration{days: int((n.end.wallClock.Unix() - n.start.wallClock.Unix() + 86399) / 86400)}
	case n.end != nil:
		end := dateTime{wallClock: n.end.wallClock, tz: cmp.Or(n.end.tz, n.start.tz)}
		l = eventDuration{elapsedTime: s.toInstant(end).Sub(s.toInstant(n.start))}
	}
	if x.start.isDateOnly {
		l = eventDuration{days: max(l.days+int((l.elapsedTime+day-1)/day), 1)}
	}
	if l.days > 0 {
		start = s.toInstant(dateTime{wallClock: x.start.wallClock.AddDate(0, 0, l.days), tz: x.start.tz})
	}
	return start.Add(max(l.elapsedTime, 0))
}

package ical

import (
	"cmp"
	"slices"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// Limits on the result of [ExpansionBudget.Expand] for one event.
const (
	maxExpandedOccurrences = 5000
	maxExpandedBytes       = 4 << 20
)

// Overlaps reports whether an event, to-do or journal entry matches a CalDAV time range (RFC 4791
// §9.9). When in doubt it returns true, because clients delete the items that a query omits.
func (b *ExpansionBudget) Overlaps(e *Event, from, to time.Time, loc *time.Location) bool {
	for _, d := range e.Doubts {
		if d.Cause != DoubtUnknownZone {
			return true
		}
		from, to = from.Add(-maxZoneOffset), to.Add(maxZoneOffset)
	}
	for i := range e.mainAndExceptions {
		if n := &e.mainAndExceptions[i]; !n.hasStart && (e.ComponentName == "VEVENT" || n.todo != nil && n.todo.overlapsUndated(from, to)) {
			return true
		}
	}
	found, complete := b.Occurrences(e, from, to, loc, 1)
	return len(found) > 0 || !complete
}

// todoTimes holds what the table for VTODO in RFC 4791 §9.9 needs besides the start and the end.
type todoTimes struct {
	hasStart, hasDuration bool
	created, completed    time.Time // zero if absent
}

func parseTodoTimes(p *contentline.Component) *todoTimes {
	created, _ := parseDateTime(p.FirstProperty("CREATED").Value, nil)
	completed, _ := parseDateTime(p.FirstProperty("COMPLETED").Value, nil)
	return &todoTimes{p.FirstProperty("DTSTART").Name != "", p.FirstProperty("DURATION").Name != "", created.wallClock, completed.wallClock}
}

// overlapsUndated matches a to-do that has neither DTSTART nor DUE.
func (t *todoTimes) overlapsUndated(from, to time.Time) bool {
	if t.completed.IsZero() {
		return to.After(t.created)
	}
	created := cmp.Or(t.created, t.completed)
	return (!from.After(created) || !from.After(t.completed)) && (!to.Before(created) || !to.Before(t.completed))
}

// overlaps reports whether an occurrence of n from start to end is in the searched range.
func (s *occurrenceSearch) overlaps(n *eventEntry, start, end time.Time) bool {
	from, to := s.rangeStart, s.rangeEnd
	switch {
	case n.todo == nil:
	case !n.todo.hasStart: // start is the due time, and a due date lasts until end
		return from.Before(end) && !to.Before(start)
	case n.end != nil:
		return (from.Before(end) || !from.After(start)) && (to.After(start) || !to.Before(end))
	case n.todo.hasDuration:
		return !from.After(end) && (to.After(start) || !to.Before(end))
	}
	return to.After(start) && (from.Before(end) || !from.After(start))
}

// Expand returns a calendar with one component for each occurrence in the range [from, to), without
// recurrence rules and time zones (RFC 4791 §9.6.5). It returns false if the occurrences are in
// doubt or too many. It does not modify calendar.
func (b *ExpansionBudget) Expand(calendar *contentline.Component, zones *ZoneCache, from, to time.Time, loc *time.Location) (*contentline.Component, bool) {
	e, err := ParseEvent(calendar, zones)
	if err != nil || len(e.Doubts) > 0 || !e.HasStart() {
		return nil, false
	}
	found, complete := b.Occurrences(e, from, to, loc, maxExpandedOccurrences)
	if !complete {
		return nil, false
	}
	slices.SortStableFunc(found, func(x, y Occurrence) int { return x.Start.Compare(y.Start) })
	entries, size := entryComponents(calendar), 0
	for i, p := range entries {
		entries[i] = p.Clone()
		entries[i].RemoveProperties("RRULE", "RDATE", "EXRULE", "EXDATE", "RECURRENCE-ID")
	}
	expanded := &contentline.Component{Name: calendar.Name, Props: slices.Clone(calendar.Props)}
	for _, o := range found {
		p := entries[o.entry.index].Clone()
		setExpandedTimes(p, o)
		if size += len(p.Bytes()); size > maxExpandedBytes {
			return nil, false
		}
		expanded.Children = append(expanded.Children, p)
	}
	return expanded, true
}

// setExpandedTimes writes the times of o to p in UTC. Dates and floating times keep their form.
func setExpandedTimes(p *contentline.Component, o Occurrence) {
	format := utcFormat
	if o.AllDay {
		format = dateFormat
	} else if o.entry.start.tz == nil {
		format = timeFormat{tz: &timeZone{loc: o.Start.Location()}}
	}
	start, end := format.wallClock(o.Start), format.wallClock(o.End)
	if o.ID != "" {
		id := contentline.Property{Name: "RECURRENCE-ID", Value: o.ID}
		if o.originalStart.isDateOnly {
			id.RawParams = ";VALUE=DATE"
		}
		p.ReplaceProperty(id)
	}
	if o.entry.todo != nil && !o.entry.todo.hasStart {
		format.setProperty(p, "DUE", start)
		return
	}
	format.setProperty(p, "DTSTART", start)
	switch {
	case o.entry.todo != nil && o.entry.end != nil:
		if o.AllDay && o.entry.end.wallClock.Equal(o.entry.start.wallClock) {
			end = start
		}
		format.setProperty(p, "DUE", end)
	case o.entry.end == nil && p.FirstProperty("DURATION").Name != "":
		p.SetProperty("DURATION", formatDuration(end.Sub(start), o.AllDay))
	case o.entry.end != nil || p.Name == "VEVENT" && end.After(start):
		format.setProperty(p, "DTEND", end)
	}
}

// LimitRecurrenceSet returns the calendar without the exceptions that do not affect the range
// [from, to) (RFC 4791 §9.6.6). The result shares components with calendar, which is not modified.
func (b *ExpansionBudget) LimitRecurrenceSet(calendar *contentline.Component, zones *ZoneCache, from, to time.Time, loc *time.Location) *contentline.Component {
	e, err := ParseEvent(calendar, zones)
	if err != nil || len(e.Doubts) > 0 || !e.HasStart() {
		return calendar
	}
	all, main := e.mainAndExceptions, e.mainEntry()
	// RANGE=THISANDFUTURE can shift the place of every later exception.
	if main == nil || slices.ContainsFunc(all, func(n eventEntry) bool { return n.changesFuture }) {
		return calendar
	}
	s, charge := b.newSearch(from, to, loc, 0)
	defer charge()
	isInRange := func(n *eventEntry, at dateTime) bool {
		start := s.toInstant(at)
		return s.overlaps(n, start, s.occurrenceEnd(n, recurrenceDate{start: at}, start)) || s.budget.IsExhausted()
	}
	limited := &contentline.Component{Name: calendar.Name, Props: calendar.Props, Children: slices.DeleteFunc(slices.Clone(calendar.Children), IsEntry)}
	for i, p := range entryComponents(calendar) {
		if n := &all[i]; n.recurrenceID == nil || isInRange(n, n.start) || isInRange(main, s.inSeriesZone(main, *n.recurrenceID)) {
			limited.Children = append(limited.Children, p)
		}
	}
	return limited
}

package ical

import (
	"slices"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// maxInclusionChecks limits how often one Series expands its recurrence rule.
const maxInclusionChecks = 200

// Series compares the times in several versions of one event, which may name the same occurrence in
// different time zones.
type Series struct {
	parser          *entryParser
	start           dateTime // of the first main component, if there is one
	inclusionChecks int
}

// NewSeries returns the Series for versions of an event. The first VCALENDAR supplies the zones.
func NewSeries(zones *ZoneCache, calendars ...*contentline.Component) *Series {
	s := &Series{parser: newEntryParser(calendars[0], zones)}
	for _, c := range calendars {
		if i := slices.IndexFunc(c.Children, func(p *contentline.Component) bool { return IsEntry(p) && p.FirstProperty("RECURRENCE-ID").Value == "" }); i >= 0 {
			s.start = s.parser.parseEntry(c.Children[i]).start
			break
		}
	}
	return s
}

// TimeKey returns a string that is equal for properties that name the same date or instant.
func (s *Series) TimeKey(l contentline.Property) string {
	if t := s.parser.parseTimeProperty(l); t != nil {
		return t.occurrenceID()
	}
	return l.Value
}

// OccurrenceKey identifies the occurrence that a component overrides. Keys sort by time, and the
// key of the main component is empty.
func (s *Series) OccurrenceKey(p *contentline.Component) string {
	if t := s.originalStart(p, s.start); t != nil {
		return t.occurrenceID()
	}
	return p.FirstProperty("RECURRENCE-ID").Value
}

// originalStart returns the RECURRENCE-ID of p with the value type of the series' start, or nil.
func (s *Series) originalStart(p *contentline.Component, start dateTime) *dateTime {
	t := s.parser.parseTimeProperty(p.FirstProperty("RECURRENCE-ID"))
	switch {
	case t == nil || start.wallClock.IsZero():
	case start.isDateOnly:
		return &dateTime{wallClock: intendedDay(*t), isDateOnly: true}
	case t.isDateOnly:
		return &dateTime{wallClock: t.wallClock.Add(timeOfDay(start.wallClock)), tz: start.tz}
	case t.tz == nil:
		t.tz = start.tz
	}
	return t
}

// MayInclude reports whether the main component has the occurrence that an exception overrides. It
// returns true in case of doubt.
func (s *Series) MayInclude(main, exception *contentline.Component) bool {
	if s.inclusionChecks++; s.inclusionChecks > maxInclusionChecks {
		return true
	}
	entry := s.parser.parseEntry(main)
	t := s.originalStart(exception, entry.start)
	if t == nil || entry.hasInvalidRule || !entry.hasStart || (t.tz == nil) != (entry.start.tz == nil) {
		return true
	}
	event := &Event{ComponentName: main.Name, mainAndExceptions: []eventEntry{entry}}
	nearby, complete := event.Occurrences(t.wallClock.Add(-day), t.wallClock.Add(day), time.UTC, 100)
	return !complete || slices.ContainsFunc(nearby, func(o Occurrence) bool { return o.originalStart.occurrenceID() == t.occurrenceID() })
}

// NewException returns a copy of the main component for the occurrence that message names.
func (s *Series) NewException(main, message *contentline.Component) *contentline.Component {
	p, entry, id := main.Clone(), s.parser.parseEntry(main), message.FirstProperty("RECURRENCE-ID")
	if t := s.originalStart(message, entry.start); t != nil && t.isDateOnly {
		id = dateFormat.apply(id, t.wallClock)
	}
	p.RemoveProperties("RRULE", "RDATE", "EXRULE", "EXDATE", "DTEND", "DUE")
	p.ReplaceProperty(id)
	id.Name = "DTSTART"
	p.ReplaceProperty(id.WithoutParams("RANGE"))
	if entry.end != nil {
		length := entry.end.wallClock.Sub(entry.start.wallClock)
		if budget := newZoneConversionBudget(); entry.start.tz != nil && entry.end.tz != nil {
			length = entry.end.tz.toInstant(entry.end.wallClock, budget).Sub(entry.start.tz.toInstant(entry.start.wallClock, budget))
		}
		p.SetProperty("DURATION", formatDuration(max(length, 0), entry.start.isDateOnly))
	}
	return p
}

// DefineZone adds a VTIMEZONE for loc that covers all entries of a calendar.
func DefineZone(calendar *contentline.Component, loc *time.Location) {
	var first time.Time
	for _, p := range calendar.Children {
		for _, name := range []string{"DTSTART", "DUE"} {
			if t, ok := parseDateTime(p.FirstProperty(name).Value, nil); ok && !t.isDateOnly && (first.IsZero() || t.wallClock.Before(first)) {
				first = t.wallClock
			}
		}
	}
	if !first.IsZero() {
		calendar.Children = slices.Insert(calendar.Children, 0, newVTimezone(loc, first))
	}
}

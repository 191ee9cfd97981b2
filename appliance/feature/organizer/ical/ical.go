// Package ical knows what the lines of iCalendar (RFC 5545) mean: when an event takes place, and how
// the export of a whole calendar comes apart into one file for each event (RFC 4791 §4.1).
//
// What it does not do: EXRULE, and RANGE=THISANDFUTURE, which changes only the one time that it names.
package ical

import (
	"errors"
	"strings"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/feature/organizer/rrule"
)

// ErrNotSingleEvent says that a calendar is not that of one event, to-do or note with one UID.
var ErrNotSingleEvent = errors.New("ical: not one event")

// The most bytes that are kept of a text.
const (
	maxTitleBytes = 500
	maxNotesBytes = 4000
)

// Event is an event, a to-do or a note of a journal, with its exceptions. It never changes.
type Event struct {
	// UID names it in all calendars of the world.
	UID string
	// ComponentName is "VEVENT", "VTODO" or "VJOURNAL".
	ComponentName string
	// MemorySize is about how many bytes of memory it takes.
	MemorySize int

	entries []eventEntry
}

// EventText are what people read of an event. Notes end with "…" after 4,000 bytes.
type EventText struct{ Title, Location, Notes string }

// An entry is the event itself, or one exception.
type eventEntry struct {
	EventText
	cancelled         bool
	hasStart          bool // it has a start that can be read
	hasInvalidRule    bool // it has a rule that cannot
	start             dateTime
	end, recurrenceID *dateTime // id is the time that an exception replaces
	duration          eventDuration
	rules             []rrule.Rule
	extraDates        []recurrenceDate
	excludedDates     []dateTime
}

// An extra is an RDATE, with an end or a length if it has its own.
type recurrenceDate struct {
	start    dateTime
	end      *dateTime
	duration *eventDuration
}

// IsEntry reports whether a part is an event, a to-do or a note.
func IsEntry(p *contentline.Component) bool {
	return p.Name == "VEVENT" || p.Name == "VTODO" || p.Name == "VJOURNAL"
}

// ParseEvent returns the one event of a VCALENDAR. Times that cannot be read are no error: it then never takes place.
func ParseEvent(calendar *contentline.Component, zones *ZoneCache) (*Event, error) {
	r := newEntryParser(calendar, zones)
	e := &Event{}
	for _, p := range calendar.Children {
		if !IsEntry(p) {
			continue
		}
		uid := p.Get("UID").Text()
		if len(e.entries) == 0 {
			e.UID, e.ComponentName = uid, strings.Clone(p.Name)
		}
		if uid == "" || uid != e.UID || p.Name != e.ComponentName {
			return nil, ErrNotSingleEvent
		}
		n := r.parseEntry(p)
		e.entries = append(e.entries, n)
		e.MemorySize += 400 + len(n.Title) + len(n.Location) + len(n.Notes) + 400*len(n.rules) + 100*(len(n.extraDates)+len(n.excludedDates))
	}
	if len(e.entries) == 0 {
		return nil, ErrNotSingleEvent
	}
	e.MemorySize += len(e.UID) + r.zoneMemorySize
	return e, nil
}

// A reader reads the entries of one VCALENDAR.
type entryParser struct {
	zones          *ZoneCache
	embeddedZones  map[string]*contentline.Component
	resolvedZones  map[string]*timeZone
	zoneMemorySize int // of the zones that it has made
}

func newEntryParser(calendar *contentline.Component, zones *ZoneCache) *entryParser {
	return &entryParser{zones: zones, embeddedZones: zonesByTZID(calendar), resolvedZones: map[string]*timeZone{"": nil}}
}

// zonesByTZID returns the VTIMEZONEs by their TZID.
func zonesByTZID(calendar *contentline.Component) map[string]*contentline.Component {
	all := map[string]*contentline.Component{}
	for _, p := range calendar.Children {
		if p.Name == "VTIMEZONE" && !p.Truncated {
			all[strings.Trim(p.Get("TZID").Text(), `"`)] = p
		}
	}
	return all
}

// resolveZone returns the zone of a line, nil when it has none that can be found. A name that is known goes
// before the rules in the file: those are as old as the file.
func (r *entryParser) resolveZone(l contentline.Property) *timeZone {
	id := l.ParamValue("TZID")
	z, ok := r.resolvedZones[id]
	if ok {
		return z
	}
	if loc := r.zones.Lookup(id); loc != nil {
		z = &timeZone{loc: loc}
	} else if p := r.embeddedZones[id]; p != nil {
		if observances := parseObservances(p); len(observances) > 0 {
			z = &timeZone{observances: observances}
			r.zoneMemorySize += 4 * len(p.Bytes())
		}
	}
	r.resolvedZones[id] = z
	return z
}

// parseTimeProperty returns the time of a line, nil when it has none.
func (r *entryParser) parseTimeProperty(l contentline.Property) *dateTime {
	if s, ok := parseDateTime(l.Value, r.resolveZone(l)); ok {
		return &s
	}
	return nil
}

func (r *entryParser) parseEntry(p *contentline.Component) eventEntry {
	e := eventEntry{
		EventText:    EventText{truncatedText(p.Get("SUMMARY"), maxTitleBytes), truncatedText(p.Get("LOCATION"), maxTitleBytes), truncatedText(p.Get("DESCRIPTION"), maxNotesBytes)},
		cancelled:    strings.EqualFold(p.Get("STATUS").Text(), "CANCELLED"),
		recurrenceID: r.parseTimeProperty(p.Get("RECURRENCE-ID")),
		end:          r.parseTimeProperty(p.Get("DTEND")),
	}
	start := r.parseTimeProperty(p.Get("DTSTART"))
	if due := r.parseTimeProperty(p.Get("DUE")); due != nil {
		e.end = due
	}
	if p.Get("DTSTART").Name == "" {
		if start = e.recurrenceID; p.Name == "VTODO" {
			start = e.end
		}
	}
	if start == nil {
		return e
	}
	e.start, e.hasStart = *start, true
	if p.Get("X-MICROSOFT-CDO-ALLDAYEVENT").Text() == "TRUE" && start.wallClock.Equal(midnight(start.wallClock)) { // written as from midnight to midnight
		e.start = dateTime{wallClock: start.wallClock, isDateOnly: true}
	}
	e.duration, _ = parseDuration(p.Get("DURATION").Value)
	r.parseRecurrence(p, &e)
	return e
}

// parseRecurrence reads when an entry takes place again, and when not.
func (r *entryParser) parseRecurrence(p *contentline.Component, e *eventEntry) {
	rules, ok := parseRules(p, e.start.tz)
	e.rules, e.hasInvalidRule = rules, !ok
	for _, l := range append(p.GetAll("RDATE"), p.GetAll("EXDATE")...) {
		tz := r.resolveZone(l)
		for text := range strings.SplitSeq(l.Value, ",") {
			text, until, _ := strings.Cut(text, "/")
			start, ok := parseDateTime(text, tz)
			switch {
			case !ok || len(e.extraDates)+len(e.excludedDates) >= maxWorkPerEvent/10:
			case l.Name == "EXDATE":
				e.excludedDates = append(e.excludedDates, start)
			default:
				e.extraDates = append(e.extraDates, newRecurrenceDate(start, until))
			}
		}
	}
}

func newRecurrenceDate(start dateTime, until string) recurrenceDate {
	if end, ok := parseDateTime(until, start.tz); ok {
		return recurrenceDate{start: start, end: &end}
	}
	if l, ok := parseDuration(until); ok {
		return recurrenceDate{start: start, duration: &l}
	}
	return recurrenceDate{start: start}
}

func truncatedText(l contentline.Property, maxBytes int) string {
	text := l.Text()
	if len(text) <= maxBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxBytes], "") + "…"
}

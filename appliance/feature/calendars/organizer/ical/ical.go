// Package ical interprets iCalendar data (RFC 5545). It computes the occurrences of an event,
// creates and edits events, and splits the export of an entire calendar into one file per event
// (RFC 4791 §4.1).
//
// What the package cannot interpret is reported as a [Doubt].
package ical

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/rrule"
)

// ErrNotSingleEvent means that a calendar does not consist of exactly one event, to-do or journal
// entry with one UID.
var ErrNotSingleEvent = errors.New("ical: not a single event")

// Limits in bytes on the text that is kept for an event.
const (
	maxTitleBytes = 500
	maxNotesBytes = 4000
)

// Event is an event, a to-do or a journal entry, together with its exceptions (the components that
// override single occurrences by RECURRENCE-ID). It is immutable.
type Event struct {
	// UID is the globally unique identifier of the event.
	UID string
	// ComponentName is "VEVENT", "VTODO" or "VJOURNAL".
	ComponentName string
	// MemorySize is the approximate memory use of the event in bytes.
	MemorySize int
	// Doubts lists what could not be interpreted, with at most one element for each cause.
	Doubts []Doubt

	mainAndExceptions []eventEntry
}

// EventText holds the text of an event that is displayed to users. Notes is truncated after 4,000
// bytes and then ends with "…".
type EventText struct{ Title, Location, Notes string }

// eventEntry is either the main component of an event or one of its exceptions, which overrides a
// single occurrence of a recurring event.
type eventEntry struct {
	EventText
	index             int        // the position among the entries of the file
	todo              *todoTimes // nil unless the entry is a to-do
	changesFuture     bool       // the RECURRENCE-ID has RANGE=THISANDFUTURE
	sequence          int
	cancelled         bool
	hasStart          bool // whether the start time could be parsed
	hasInvalidRule    bool // a recurrence rule could not be parsed
	start             dateTime
	end, recurrenceID *dateTime // recurrenceID is the occurrence that an exception replaces
	duration          eventDuration
	recurrenceRules   []rrule.Rule
	exclusionRules    []rrule.Rule
	extraDates        []recurrenceDate
	excludedDates     []dateTime
	repeat            Repeat
	reminder          Reminder
}

// recurs reports whether the entry has a recurrence rule or additional dates.
func (e *eventEntry) recurs() bool {
	return len(e.recurrenceRules)+len(e.extraDates) > 0 || e.hasInvalidRule
}

// recurrenceDate is the start of one occurrence, such as an RDATE, with its own end or duration if
// it has one.
type recurrenceDate struct {
	start    dateTime
	end      *dateTime
	duration *eventDuration
}

// IsEntry reports whether a component is an event, a to-do or a journal entry.
func IsEntry(p *contentline.Component) bool {
	return p.Name == "VEVENT" || p.Name == "VTODO" || p.Name == "VJOURNAL"
}

// entryComponents returns the events, to-dos and journal entries of a calendar in a new slice.
func entryComponents(calendar *contentline.Component) []*contentline.Component {
	return slices.DeleteFunc(slices.Clone(calendar.Children), func(p *contentline.Component) bool { return !IsEntry(p) })
}

// originalStart returns the start of the entry before any exception moved it.
func (e *eventEntry) originalStart() dateTime {
	if e.recurrenceID != nil {
		return *e.recurrenceID
	}
	return e.start
}

// ParseEvent returns the single event in a VCALENDAR. Times that cannot be parsed are not an error.
// Such an event has no occurrences.
func ParseEvent(calendar *contentline.Component, zones *ZoneCache) (*Event, error) {
	r := newEntryParser(calendar, zones)
	if calendar.FirstProperty("X-WR-TIMEZONE").Value != "" {
		calendar = calendar.Clone()
		r.applyDefaultZone(calendar)
	}
	e := &Event{}
	for _, p := range calendar.Children {
		if !IsEntry(p) {
			continue
		}
		uid := p.FirstProperty("UID").Text()
		if len(e.mainAndExceptions) == 0 {
			e.UID, e.ComponentName = uid, strings.Clone(p.Name)
		}
		if uid == "" || uid != e.UID || p.Name != e.ComponentName {
			return nil, ErrNotSingleEvent
		}
		n := r.parseEntry(p)
		n.index = len(e.mainAndExceptions)
		e.mainAndExceptions = append(e.mainAndExceptions, n)
		e.MemorySize += 400 + len(n.Title) + len(n.Location) + len(n.Notes) + 400*(len(n.recurrenceRules)+len(n.exclusionRules)) + 100*(len(n.extraDates)+len(n.excludedDates))
	}
	if len(e.mainAndExceptions) == 0 {
		return nil, ErrNotSingleEvent
	}
	e.Doubts = r.doubts
	e.MemorySize += len(e.UID) + r.zoneMemorySize + 2*maxDoubtDetailBytes*len(e.Doubts)
	return e, nil
}

// entryParser parses the events, to-dos and journal entries of one VCALENDAR.
type entryParser struct {
	zones *ZoneCache
	// embeddedZones holds the calendar's VTIMEZONE components, keyed by TZID.
	embeddedZones  map[string]*contentline.Component
	resolvedZones  map[string]*timeZone
	doubts         []Doubt
	zoneMemorySize int // approximate bytes used by the zones built from VTIMEZONE components
}

func newEntryParser(calendar *contentline.Component, zones *ZoneCache) *entryParser {
	return &entryParser{zones: zones, embeddedZones: zonesByTZID(calendar), resolvedZones: map[string]*timeZone{"": nil}}
}

// zonesByTZID returns the VTIMEZONE components of a calendar, keyed by TZID.
func zonesByTZID(calendar *contentline.Component) map[string]*contentline.Component {
	all := map[string]*contentline.Component{}
	for _, p := range calendar.Children {
		if p.Name == "VTIMEZONE" && !p.IsEndLineMissing {
			all[strings.Trim(p.FirstProperty("TZID").Text(), `"`)] = p
		}
	}
	return all
}

// resolveZone returns the time zone that the TZID parameter of a property names, or nil if there is
// none that can be resolved. It records a doubt if the value depends on an uncertain zone.
func (ep *entryParser) resolveZone(l contentline.Property) *timeZone {
	id := l.ParamValue("TZID")
	z := ep.resolveZoneID(id)
	if id != "" && (z == nil || z.isUncertain) && strings.ContainsAny(l.Value, "Tt") && !strings.ContainsAny(l.Value, "Zz") {
		ep.addDoubt(DoubtUnknownZone, id)
	}
	return z
}

func (ep *entryParser) resolveZoneID(id string) *timeZone {
	z, ok := ep.resolvedZones[id]
	if !ok {
		z = ep.loadZone(id)
		ep.resolvedZones[id] = z
	}
	return z
}

// loadZone returns the zone for a TZID, or nil. The name of a region takes precedence over the
// file's own VTIMEZONE rules, because those miss any change to the zone since the file was written.
// For all other names, the file's rules take precedence.
func (ep *entryParser) loadZone(id string) *timeZone {
	loc := ep.zones.Lookup(id)
	if p := ep.embeddedZones[id]; p != nil && (loc == nil || !isRegionName(id, loc)) {
		if observances := parseObservances(p); len(observances) > 0 {
			ep.zoneMemorySize += 4 * len(p.Bytes())
			return &timeZone{observances: observances}
		}
	}
	if loc != nil {
		// The IANA zones EST and MST have no daylight saving time, but most writers mean it.
		return &timeZone{loc: loc, isUncertain: id == "EST" || id == "MST"}
	}
	if offset, _, ok := cutZoneOffset(id); ok {
		return &timeZone{loc: time.FixedZone("", offset), isUncertain: true}
	}
	return nil
}

// parseTimeProperty returns the date or time in a property, or nil if it has none.
func (ep *entryParser) parseTimeProperty(l contentline.Property) *dateTime {
	if s, ok := parseDateTime(l.Value, ep.resolveZone(l)); ok {
		return &s
	}
	if l.Value != "" {
		ep.addDoubt(DoubtInvalidDate, l.Value)
	}
	return nil
}

func (ep *entryParser) parseEntry(p *contentline.Component) eventEntry {
	e := eventEntry{
		EventText:    EventText{truncatedText(p.FirstProperty("SUMMARY"), maxTitleBytes), truncatedText(p.FirstProperty("LOCATION"), maxTitleBytes), contentline.Truncate(plainNotes(p), maxNotesBytes)},
		cancelled:    strings.EqualFold(p.FirstProperty("STATUS").Text(), "CANCELLED"),
		recurrenceID: ep.parseTimeProperty(p.FirstProperty("RECURRENCE-ID")),
		end:          ep.parseTimeProperty(p.FirstProperty("DTEND")),
	}
	e.sequence, _ = strconv.Atoi(p.FirstProperty("SEQUENCE").Text()) // an invalid number counts as zero
	e.changesFuture = e.recurrenceID != nil && strings.EqualFold(p.FirstProperty("RECURRENCE-ID").ParamValue("RANGE"), "THISANDFUTURE")
	if p.Name == "VTODO" {
		e.todo = parseTodoTimes(p)
	}
	start := ep.parseTimeProperty(p.FirstProperty("DTSTART"))
	if due := ep.parseTimeProperty(p.FirstProperty("DUE")); due != nil {
		e.end = due
	}
	if p.FirstProperty("DTSTART").Name == "" {
		if start = e.recurrenceID; p.Name == "VTODO" {
			start = e.end
		}
	}
	if start == nil {
		return e
	}
	e.start, e.hasStart = *start, true
	if p.FirstProperty("X-MICROSOFT-CDO-ALLDAYEVENT").Text() == "TRUE" && start.wallClock.Equal(midnight(start.wallClock)) { // Outlook writes an all-day event as midnight to midnight
		e.start = dateTime{wallClock: start.wallClock, isDateOnly: true}
	}
	e.duration, _ = parseDuration(p.FirstProperty("DURATION").Value)
	ep.parseRecurrence(p, &e)
	if e.recurs() {
		e.repeat = classifyRepeat(p, e.start.wallClock)
	}
	_, e.reminder = findReminder(p)
	return e
}

// parseRecurrence reads the recurrence rules, the additional dates and the excluded dates of an
// entry.
func (ep *entryParser) parseRecurrence(p *contentline.Component, e *eventEntry) {
	rules, doubts := parseRecurrenceRules(p.AllProperties("RRULE"), e.start.wallClock, e.start.tz)
	exclusions, exclusionDoubts := parseRecurrenceRules(p.AllProperties("EXRULE"), e.start.wallClock, e.start.tz)
	e.recurrenceRules, e.exclusionRules, e.hasInvalidRule = rules, exclusions, len(doubts) > 0
	for _, d := range append(doubts, exclusionDoubts...) {
		ep.addDoubt(d.Cause, d.Detail)
	}
	for _, l := range append(p.AllProperties("RDATE"), p.AllProperties("EXDATE")...) {
		tz := ep.resolveZone(l)
		for text := range strings.SplitSeq(l.Value, ",") {
			text, until, _ := strings.Cut(text, "/")
			start, ok := parseDateTime(text, tz)
			switch {
			case strings.TrimSpace(text) == "":
			case !ok || len(e.extraDates)+len(e.excludedDates) >= maxExpansionStepsPerEvent/10:
				ep.addDoubt(DoubtInvalidDate, text)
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
	return contentline.Truncate(l.Text(), maxBytes)
}

// IsPrivateClass reports whether p is a CLASS other than PUBLIC. RFC 5545 §3.8.1.3 requires that an
// unknown class is treated as PRIVATE.
func IsPrivateClass(p contentline.Property) bool {
	return p.Name == "CLASS" && p.Text() != "" && !strings.EqualFold(p.Text(), "PUBLIC")
}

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

// ErrNotOne says that a calendar is not that of one event, to-do or note with one UID.
var ErrNotOne = errors.New("ical: not one event")

// The most bytes that are kept of a text.
const (
	maxLine  = 500
	maxNotes = 4000
)

// Event is an event, a to-do or a note of a journal, with its exceptions. It never changes.
type Event struct {
	// UID names it in all calendars of the world.
	UID string
	// Kind is "VEVENT", "VTODO" or "VJOURNAL".
	Kind string
	// Weight is about how many bytes of memory it takes.
	Weight int

	entries []entry
}

// Words are what people read of an event. Notes end with "…" after 4,000 bytes.
type Words struct{ Title, Place, Notes string }

// An entry is the event itself, or one exception.
type entry struct {
	Words
	cancelled   bool
	dated       bool // it has a start that can be read
	flawed      bool // it has a rule that cannot
	start       stamp
	end, id     *stamp // id is the time that an exception replaces
	length      length
	rules       []rrule.Rule
	extra       []extra
	exceptDates []stamp
}

// An extra is an RDATE, with an end or a length if it has its own.
type extra struct {
	start  stamp
	end    *stamp
	length *length
}

// IsEntry reports whether a part is an event, a to-do or a note.
func IsEntry(p *contentline.Part) bool {
	return p.Name == "VEVENT" || p.Name == "VTODO" || p.Name == "VJOURNAL"
}

// Read returns the one event of a VCALENDAR. Times that cannot be read are no error: it then never takes place.
func Read(calendar *contentline.Part, zones *Zones) (*Event, error) {
	r := newReader(calendar, zones)
	e := &Event{}
	for _, p := range calendar.Parts {
		if !IsEntry(p) {
			continue
		}
		uid := p.Get("UID").Text()
		if len(e.entries) == 0 {
			e.UID, e.Kind = uid, strings.Clone(p.Name)
		}
		if uid == "" || uid != e.UID || p.Name != e.Kind {
			return nil, ErrNotOne
		}
		n := r.entry(p)
		e.entries = append(e.entries, n)
		e.Weight += 400 + len(n.Title) + len(n.Place) + len(n.Notes) + 400*len(n.rules) + 100*(len(n.extra)+len(n.exceptDates))
	}
	if len(e.entries) == 0 {
		return nil, ErrNotOne
	}
	e.Weight += len(e.UID) + r.weight
	return e, nil
}

// A reader reads the entries of one VCALENDAR.
type reader struct {
	zones   *Zones
	brought map[string]*contentline.Part
	found   map[string]*zone
	weight  int // of the zones that it has made
}

func newReader(calendar *contentline.Part, zones *Zones) *reader {
	return &reader{zones: zones, brought: zonesIn(calendar), found: map[string]*zone{"": nil}}
}

// zonesIn returns the VTIMEZONEs by their TZID.
func zonesIn(calendar *contentline.Part) map[string]*contentline.Part {
	all := map[string]*contentline.Part{}
	for _, p := range calendar.Parts {
		if p.Name == "VTIMEZONE" && !p.Cut {
			all[strings.Trim(p.Get("TZID").Text(), `"`)] = p
		}
	}
	return all
}

// zoneOf returns the zone of a line, nil when it has none that can be found. A name that is known goes
// before the rules in the file: those are as old as the file.
func (r *reader) zoneOf(l contentline.Prop) *zone {
	id := l.Param("TZID")
	z, ok := r.found[id]
	if ok {
		return z
	}
	if loc := r.zones.Named(id); loc != nil {
		z = &zone{loc: loc}
	} else if p := r.brought[id]; p != nil {
		if seasons := seasonsOf(p); len(seasons) > 0 {
			z = &zone{seasons: seasons}
			r.weight += 4 * len(p.Bytes())
		}
	}
	r.found[id] = z
	return z
}

// stamp returns the time of a line, nil when it has none.
func (r *reader) stamp(l contentline.Prop) *stamp {
	if s, ok := readStamp(l.Value, r.zoneOf(l)); ok {
		return &s
	}
	return nil
}

func (r *reader) entry(p *contentline.Part) entry {
	e := entry{
		Words:     Words{short(p.Get("SUMMARY"), maxLine), short(p.Get("LOCATION"), maxLine), short(p.Get("DESCRIPTION"), maxNotes)},
		cancelled: strings.EqualFold(p.Get("STATUS").Text(), "CANCELLED"),
		id:        r.stamp(p.Get("RECURRENCE-ID")),
		end:       r.stamp(p.Get("DTEND")),
	}
	start := r.stamp(p.Get("DTSTART"))
	if due := r.stamp(p.Get("DUE")); due != nil {
		e.end = due
	}
	if p.Get("DTSTART").Name == "" {
		if start = e.id; p.Name == "VTODO" {
			start = e.end
		}
	}
	if start == nil {
		return e
	}
	e.start, e.dated = *start, true
	if p.Get("X-MICROSOFT-CDO-ALLDAYEVENT").Text() == "TRUE" && start.wall.Equal(midnight(start.wall)) { // written as from midnight to midnight
		e.start = stamp{wall: start.wall, date: true}
	}
	e.length, _ = readLength(p.Get("DURATION").Value)
	r.repeats(p, &e)
	return e
}

// repeats reads when an entry takes place again, and when not.
func (r *reader) repeats(p *contentline.Part, e *entry) {
	rules, ok := rulesOf(p, e.start.zone)
	e.rules, e.flawed = rules, !ok
	for _, l := range append(p.All("RDATE"), p.All("EXDATE")...) {
		in := r.zoneOf(l)
		for text := range strings.SplitSeq(l.Value, ",") {
			text, until, _ := strings.Cut(text, "/")
			start, ok := readStamp(text, in)
			switch {
			case !ok || len(e.extra)+len(e.exceptDates) >= maxWork/10:
			case l.Name == "EXDATE":
				e.exceptDates = append(e.exceptDates, start)
			default:
				e.extra = append(e.extra, extraOf(start, until))
			}
		}
	}
}

func extraOf(start stamp, until string) extra {
	if end, ok := readStamp(until, start.zone); ok {
		return extra{start: start, end: &end}
	}
	if l, ok := readLength(until); ok {
		return extra{start: start, length: &l}
	}
	return extra{start: start}
}

func short(l contentline.Prop, most int) string {
	text := l.Text()
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "…"
}

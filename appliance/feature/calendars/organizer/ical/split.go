package ical

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// These errors explain why an event, to-do or journal entry in an exported calendar file is
// skipped.
var (
	// ErrTruncated means that the entry's END line is missing.
	ErrTruncated = errors.New("ical: truncated input")
	// ErrInvalidDate means that the entry's start or end cannot be parsed.
	ErrInvalidDate = errors.New("ical: no date")
)

// ExtractedEvent is one event that [SplitByEvent] extracted from an exported calendar file.
type ExtractedEvent struct {
	// Title identifies the event to users. It may be empty.
	Title string
	// Calendar is a standalone VCALENDAR with the event, its exceptions and the time zones that
	// they refer to.
	Calendar *contentline.Component
	// HasDerivedUID is true if the UID is derived from the content instead of taken from the file.
	HasDerivedUID bool
	// Superseded has the titles of the older versions in the file that had another title or start.
	Superseded []string
	// Err is ErrTruncated or ErrInvalidDate if Calendar is nil.
	Err error
}

// SplitByEvent splits the VCALENDAR components of an export into one calendar per event. It
// modifies its input. An entry that has no UID, or has the UID of a different event, gets a UID
// derived from its content. The METHOD property is dropped.
func SplitByEvent(calendars []*contentline.Component, zones *ZoneCache) (events []ExtractedEvent) {
	s := splitter{timeZones: map[string]*contentline.Component{}, indexInGroup: map[[2]string]int{}, componentsByUID: map[string][]*contentline.Component{},
		defaultZones: map[*contentline.Component]string{}, derivedUIDs: map[string]bool{}, superseded: map[string][]string{},
		isoDatePattern: regexp.MustCompile(`(\d{4})-(\d\d)-(\d\d)(?:(T\d\d):(\d\d):(\d\d))?`)}
	var entries []*contentline.Component
	for _, c := range calendars {
		maps.Copy(s.timeZones, zonesByTZID(c))
		r, method, defaultZone := newEntryParser(c, zones), SchedulingMethod(c), c.FirstProperty("X-WR-TIMEZONE").Text()
		for _, p := range c.Children {
			if !IsEntry(p) {
				continue
			}
			s.normalizeEntry(p)
			if err := r.validateEntry(p, method); err != nil {
				events = append(events, ExtractedEvent{Title: truncatedText(p.FirstProperty("SUMMARY"), maxTitleBytes), Err: err})
			} else {
				s.defaultZones[p], entries = defaultZone, append(entries, p)
			}
		}
	}
	s.reusedUIDs = findReusedUIDs(entries)
	for _, p := range entries {
		s.addEntry(p)
	}
	for _, uid := range s.uidOrder {
		events = append(events, s.buildExtractedEvent(s.componentsByUID[uid], zones))
	}
	return events
}

// SchedulingMethod returns the METHOD of a scheduling message (RFC 5546), or "" for an export.
func SchedulingMethod(calendar *contentline.Component) string {
	method := strings.ToUpper(calendar.FirstProperty("METHOD").Text())
	if slices.Contains([]string{"REQUEST", "REPLY", "CANCEL", "ADD", "REFRESH", "COUNTER", "DECLINECOUNTER"}, method) {
		return method
	}
	return ""
}

func (ep *entryParser) validateEntry(p *contentline.Component, method string) error {
	if p.IsEndLineMissing {
		return ErrTruncated
	}
	needsStart := p.Name == "VEVENT" && method != "CANCEL" && method != "REPLY"
	if e := ep.parseEntry(p); !e.hasStart && needsStart || e.end == nil && p.FirstProperty("DTEND").Text() != "" {
		return ErrInvalidDate
	}
	return nil
}

// splitter groups the events, to-dos and journal entries of an exported calendar file by UID.
type splitter struct {
	timeZones       map[string]*contentline.Component
	derivedUIDs     map[string]bool
	reusedUIDs      map[string]bool
	superseded      map[string][]string               // by UID
	defaultZones    map[*contentline.Component]string // the X-WR-TIMEZONE of each entry's calendar
	uidOrder        []string                          // in order of first appearance
	componentsByUID map[string][]*contentline.Component
	indexInGroup    map[[2]string]int // an entry's index in componentsByUID[UID], keyed by UID and RECURRENCE-ID
	isoDatePattern  *regexp.Regexp    // matches dates like 2024-01-31T10:00:00, which scripts write but iCalendar forbids
}

// normalizeEntry rewrites an event, to-do or journal entry into the form that calendar clients
// require: dates in iCalendar syntax, a UID and a DTSTAMP.
func (s *splitter) normalizeEntry(p *contentline.Component) {
	for i, l := range p.Props {
		if !slices.Contains([]string{"DTSTART", "DTEND", "DUE", "RECURRENCE-ID", "EXDATE", "RDATE", "DTSTAMP"}, l.Name) {
			continue
		}
		if l.Value = strings.ToUpper(strings.TrimSpace(l.Value)); strings.Contains(l.Value, "-") {
			l.Value = s.isoDatePattern.ReplaceAllString(l.Value, "$1$2$3$4$5$6")
		}
		if t, ok := parseDateTime(l.Value, nil); ok && t.isDateOnly && l.ParamValue("VALUE") == "" && l.Name != "DTSTAMP" {
			l.RawParams += ";VALUE=DATE"
		}
		p.Props[i] = l
	}
	if p.FirstProperty("UID").Text() == "" {
		s.setDerivedUID(p, p.ContentHash())
	}
	if id := p.FirstProperty("RECURRENCE-ID"); p.Name == "VEVENT" && id.Value != "" && p.FirstProperty("DTSTART").Name == "" {
		id.Name = "DTSTART"
		p.ReplaceProperty(id.WithoutParams("RANGE"))
	}
	if p.FirstProperty("DTSTAMP").Text() == "" {
		p.SetProperty("DTSTAMP", cmp.Or(p.FirstProperty("LAST-MODIFIED").Text(), "19700101T000000Z"))
	}
}

func (s *splitter) setDerivedUID(p *contentline.Component, uid string) {
	p.SetProperty("UID", uid)
	s.derivedUIDs[uid] = true
}

// addEntry adds an entry to the group of its UID. Of two versions of the same entry, the newer one
// is kept.
func (s *splitter) addEntry(p *contentline.Component) {
	uid := p.FirstProperty("UID").Text()
	key, group := [2]string{uid, p.FirstProperty("RECURRENCE-ID").Value}, s.componentsByUID[uid]
	i, taken := s.indexInGroup[key]
	switch {
	case len(group) > 0 && group[0].Name != p.Name, taken && s.reusedUIDs[uid] && !isSameEvent(group[i], p):
		s.setDerivedUID(p, contentline.HashLines(uid, p.Name, p.FirstProperty("DTSTART").Value, p.FirstProperty("SUMMARY").Text()))
		s.addEntry(p)
	case taken:
		if compareRevisions(p, group[i]) >= 0 {
			group[i], p = p, group[i]
		}
		if !haveSame(p, group[i], "SUMMARY") || !haveSame(p, group[i], "DTSTART") {
			s.superseded[uid] = append(s.superseded[uid], truncatedText(p.FirstProperty("SUMMARY"), maxTitleBytes))
		}
	default:
		if len(group) == 0 {
			s.uidOrder = append(s.uidOrder, uid)
		}
		s.indexInGroup[key], s.componentsByUID[uid] = len(group), append(group, p)
	}
}

// findReusedUIDs returns the UIDs whose entries cannot all be versions of one event, because some
// programs give all events the same UID. Moving an event raises its SEQUENCE (RFC 5545 §3.8.7.4),
// and renaming it changes at least its modification time. Three titles with one modification time
// come from a program that uses SEQUENCE as a row number.
func findReusedUIDs(entries []*contentline.Component) map[string]bool {
	reused, bySequence, titlesByTime := map[string]bool{}, map[[2]string]*contentline.Component{}, map[[2]string][]string{}
	for _, p := range entries {
		uid, title := p.FirstProperty("UID").Text(), p.FirstProperty("SUMMARY").Text()
		if reused[uid] || p.FirstProperty("RECURRENCE-ID").Name != "" {
			continue
		}
		version, moment := [2]string{uid, cmp.Or(p.FirstProperty("SEQUENCE").Text(), "0")}, [2]string{uid, lastModified(p)}
		other := cmp.Or(bySequence[version], p)
		if bySequence[version] = p; !slices.Contains(titlesByTime[moment], title) {
			titlesByTime[moment] = append(titlesByTime[moment], title)
		}
		reused[uid] = len(titlesByTime[moment]) >= 3 || !haveSame(p, other, "DTSTART") || !haveSame(p, other, "SUMMARY") && compareRevisions(p, other) == 0
	}
	return reused
}

func haveSame(a, b *contentline.Component, name string) bool {
	return a.FirstProperty(name).Text() == b.FirstProperty(name).Text()
}

// isSameEvent reports whether two entries with a reused UID are versions of the same event.
func isSameEvent(a, b *contentline.Component) bool {
	same := func(name string) bool { return haveSame(a, b, name) }
	return a.FirstProperty("RECURRENCE-ID").Name != "" || same("SUMMARY") && (same("DTSTART") || !same("SEQUENCE")) ||
		a.FirstProperty("RRULE").Name != "" && same("RRULE") && same("DTSTART") && !same("SEQUENCE") // a renamed series
}

// compareRevisions orders two entries by SEQUENCE and then by their modification time.
func compareRevisions(a, b *contentline.Component) int {
	sequence := func(p *contentline.Component) int { n, _ := strconv.Atoi(p.FirstProperty("SEQUENCE").Text()); return n }
	return cmp.Or(cmp.Compare(sequence(a), sequence(b)), cmp.Compare(lastModified(a), lastModified(b)))
}

func lastModified(p *contentline.Component) string {
	return cmp.Or(p.FirstProperty("LAST-MODIFIED").Text(), p.FirstProperty("DTSTAMP").Text())
}

func (s *splitter) buildExtractedEvent(group []*contentline.Component, zones *ZoneCache) ExtractedEvent {
	slices.SortStableFunc(group, func(a, b *contentline.Component) int {
		return cmp.Compare(a.FirstProperty("RECURRENCE-ID").Value, b.FirstProperty("RECURRENCE-ID").Value)
	})
	c := &contentline.Component{Name: "VCALENDAR", Props: []contentline.Property{{Name: "VERSION", Value: "2.0"}, {Name: "PRODID", Value: "-//redhen//import//EN"}}}
	for _, p := range group {
		for _, l := range p.Props {
			if id := l.ParamValue("TZID"); id != "" && s.timeZones[id] != nil && !slices.Contains(c.Children, s.timeZones[id]) {
				c.Children = append(c.Children, s.timeZones[id])
			}
		}
	}
	c.Children = append(c.Children, group...)
	if id := s.defaultZones[group[0]]; id != "" {
		c.SetProperty("X-WR-TIMEZONE", contentline.Escape(id))
		ApplyDefaultZone(c, zones)
	}
	uid := group[0].FirstProperty("UID").Text()
	return ExtractedEvent{Title: truncatedText(group[0].FirstProperty("SUMMARY"), maxTitleBytes), Calendar: c, HasDerivedUID: s.derivedUIDs[uid], Superseded: s.superseded[uid]}
}

package ical

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/organizer/contentline"
)

// Why an entry of an export is left out.
var (
	// ErrCut says that its end is missing.
	ErrCut = errors.New("ical: cut short")
	// ErrDate says that its start, or the rule by which it repeats, cannot be read.
	ErrDate = errors.New("ical: no date")
)

// Piece is one event of an export.
type Piece struct {
	// Title is for people to know it by; it may be empty.
	Title string
	// Calendar is the file of its own: the event, its exceptions and the zones that they name.
	Calendar *contentline.Part
	// Err is ErrCut or ErrDate when there is no Calendar.
	Err error
}

// Split takes the VCALENDARs of an export apart; it changes them. An entry without a UID gets one that
// follows from what it says, and so does one that has the UID of another event. METHOD is dropped.
func Split(calendars []*contentline.Part, zones *Zones) (pieces []Piece) {
	s := splitter{zones: map[string]*contentline.Part{}, at: map[[2]string]int{}, groups: map[string][]*contentline.Part{},
		iso: regexp.MustCompile(`(\d{4})-(\d\d)-(\d\d)(?:(T\d\d):(\d\d):(\d\d))?`)}
	for _, c := range calendars {
		maps.Copy(s.zones, zonesIn(c))
		r := newReader(c, zones)
		for _, p := range c.Parts {
			if !IsEntry(p) {
				continue
			}
			s.mend(p)
			if err := r.judge(p); err != nil {
				pieces = append(pieces, Piece{Title: short(p.Get("SUMMARY"), maxLine), Err: err})
			} else {
				s.add(p)
			}
		}
	}
	for _, uid := range s.order {
		pieces = append(pieces, s.piece(s.groups[uid]))
	}
	return pieces
}

func (r *reader) judge(p *contentline.Part) error {
	if p.Cut {
		return ErrCut
	}
	if e := r.entry(p); e.flawed || !e.dated && p.Name == "VEVENT" || e.end == nil && p.Get("DTEND").Text() != "" {
		return ErrDate
	}
	return nil
}

// A splitter sorts entries by their UIDs.
type splitter struct {
	zones  map[string]*contentline.Part
	order  []string // the UIDs
	groups map[string][]*contentline.Part
	at     map[[2]string]int // the place in its group, by UID and RECURRENCE-ID
	iso    *regexp.Regexp    // a date with the dashes and colons that scripts put into it
}

// mend gives an entry the form on which apps insist.
func (s *splitter) mend(p *contentline.Part) {
	for i, l := range p.Props {
		if !slices.Contains([]string{"DTSTART", "DTEND", "DUE", "RECURRENCE-ID", "EXDATE", "RDATE", "DTSTAMP"}, l.Name) {
			continue
		}
		if l.Value = strings.ToUpper(strings.TrimSpace(l.Value)); strings.Contains(l.Value, "-") {
			l.Value = s.iso.ReplaceAllString(l.Value, "$1$2$3$4$5$6")
		}
		if t, ok := readStamp(l.Value, nil); ok && t.date && l.Param("VALUE") == "" && l.Name != "DTSTAMP" {
			l.Params += ";VALUE=DATE"
		}
		p.Props[i] = l
	}
	if p.Get("UID").Text() == "" {
		p.Set("UID", p.Sum())
	}
	if p.Get("DTSTAMP").Text() == "" {
		p.Set("DTSTAMP", cmp.Or(p.Get("LAST-MODIFIED").Text(), "19700101T000000Z"))
	}
}

// add puts an entry into its group. Of two versions of one entry the newer stays.
func (s *splitter) add(p *contentline.Part) {
	uid := p.Get("UID").Text()
	key, group := [2]string{uid, p.Get("RECURRENCE-ID").Value}, s.groups[uid]
	i, taken := s.at[key]
	switch {
	case len(group) > 0 && group[0].Name != p.Name, taken && !versions(group[i], p):
		p.Set("UID", contentline.Hash(uid, p.Name, p.Get("DTSTART").Value, p.Get("SUMMARY").Text()))
		s.add(p)
	case taken:
		if compare(p, group[i]) >= 0 {
			group[i] = p
		}
	default:
		if len(group) == 0 {
			s.order = append(s.order, uid)
		}
		s.at[key], s.groups[uid] = len(group), append(group, p)
	}
}

// versions reports whether two entries of one UID are the same event. Some programs give all events one UID.
func versions(a, b *contentline.Part) bool {
	same := func(name string) bool { return a.Get(name).Text() == b.Get(name).Text() }
	return a.Get("RECURRENCE-ID").Name != "" || same("SUMMARY") && (same("DTSTART") || !same("SEQUENCE"))
}

// compare tells which of two entries says that it was changed later.
func compare(a, b *contentline.Part) int {
	sequence := func(p *contentline.Part) int { n, _ := strconv.Atoi(p.Get("SEQUENCE").Text()); return n }
	return cmp.Or(cmp.Compare(sequence(a), sequence(b)), cmp.Compare(changed(a), changed(b)))
}

func changed(p *contentline.Part) string {
	return cmp.Or(p.Get("LAST-MODIFIED").Text(), p.Get("DTSTAMP").Text())
}

func (s *splitter) piece(group []*contentline.Part) Piece {
	slices.SortStableFunc(group, func(a, b *contentline.Part) int {
		return cmp.Compare(a.Get("RECURRENCE-ID").Value, b.Get("RECURRENCE-ID").Value)
	})
	c := &contentline.Part{Name: "VCALENDAR", Props: []contentline.Prop{{Name: "VERSION", Value: "2.0"}, {Name: "PRODID", Value: "-//redhen//import//EN"}}}
	for _, p := range group {
		for _, l := range p.Props {
			if id := l.Param("TZID"); id != "" && s.zones[id] != nil && !slices.Contains(c.Parts, s.zones[id]) {
				c.Parts = append(c.Parts, s.zones[id])
			}
		}
	}
	c.Parts = append(c.Parts, group...)
	return Piece{Title: short(group[0].Get("SUMMARY"), maxLine), Calendar: c}
}

// Replaces reports whether the calendar of one event has news for another of the same UID: it says
// something else, and the other was not changed later.
func Replaces(came, here *contentline.Part) bool {
	entries := func(c *contentline.Part) *contentline.Part {
		return &contentline.Part{Parts: slices.DeleteFunc(slices.Clone(c.Parts), func(p *contentline.Part) bool { return !IsEntry(p) })}
	}
	last := func(c *contentline.Part) (at string) {
		for _, p := range c.Parts {
			at = max(at, changed(p))
		}
		return at
	}
	came, here = entries(came), entries(here)
	return came.Sum() != here.Sum() && last(came) >= last(here)
}

package ical

import (
	"strings"
	"time"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/feature/organizer/rrule"
)

const day = 24 * time.Hour

// A stamp is a date or a time as a file has it.
type stamp struct {
	wall time.Time // what the clock shows, written as if it were UTC
	zone *zone     // nil: that of whoever looks
	date bool      // a whole day
}

// readStamp reads a date, or a time in a zone unless it says UTC.
func readStamp(text string, in *zone) (stamp, bool) {
	text = strings.ToUpper(strings.TrimSpace(text))
	if t, err := time.Parse("20060102", strings.TrimSuffix(text, "Z")); err == nil {
		return stamp{wall: t, date: true}, true
	}
	text, utc := strings.CutSuffix(text, "Z")
	if utc {
		in = &zone{loc: time.UTC}
	}
	t, err := time.Parse("20060102T150405", text)
	return stamp{wall: t, zone: in}, err == nil
}

// A length is a DURATION: days by the calendar, and then time as it passes.
type length struct {
	days int
	time time.Duration
}

// readLength reads one such as "P1DT2H"; one that goes back is none.
func readLength(text string) (l length, ok bool) {
	text, ok = strings.CutPrefix(strings.TrimPrefix(strings.ToUpper(strings.TrimSpace(text)), "+"), "P")
	n := 0
	for _, c := range text {
		switch i := strings.IndexRune("WDHMS", c); {
		case '0' <= c && c <= '9':
			n = min(n*10+int(c-'0'), 100_000_000)
			continue
		case i == 0 || i == 1:
			l.days = min(l.days+n*[]int{7, 1}[i], maxDays)
		case i > 1:
			l.time = min(l.time+time.Duration(min(int64(n)*[]int64{3600, 60, 1}[i-2], 1e9))*time.Second, 1e9*time.Second)
		case c != 'T':
			return length{}, false
		}
		n = 0
	}
	return l, ok
}

// maxDays is the longest that something lasts.
const maxDays = 10_000 * 366

// rulesOf returns the RRULEs of a part, with their ends on the wall of a zone, which may be nil; false when one cannot be read.
func rulesOf(p *contentline.Part, in *zone) (all []rrule.Rule, ok bool) {
	ok = true
	lines := p.All("RRULE")
	for _, l := range lines[:min(len(lines), maxRules)] {
		r, err := rrule.Parse(l.Value)
		if err != nil {
			ok = ok && l.Text() == ""
			continue
		}
		if r.UTC && in != nil {
			r.Until = r.Until.Add(in.ahead(r.Until, new(rrule.Budget(maxWork/100))))
		}
		all = append(all, r)
	}
	return all, ok
}

// maxRules is how many rules of one part count; RFC 5545 allows one.
const maxRules = 4

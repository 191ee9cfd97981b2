package ical

import (
	"strings"
	"time"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/feature/organizer/rrule"
)

const day = 24 * time.Hour

// A stamp is a date or a time as a file has it.
type dateTime struct {
	wallClock  time.Time // what the clock shows, written as if it were UTC
	tz         *timeZone // nil: that of whoever looks
	isDateOnly bool      // a whole day
}

// parseDateTime reads a date, or a time in a zone unless it says UTC.
func parseDateTime(text string, tz *timeZone) (dateTime, bool) {
	text = strings.ToUpper(strings.TrimSpace(text))
	if t, err := time.Parse("20060102", strings.TrimSuffix(text, "Z")); err == nil {
		return dateTime{wallClock: t, isDateOnly: true}, true
	}
	text, utc := strings.CutSuffix(text, "Z")
	if utc {
		tz = &timeZone{loc: time.UTC}
	}
	t, err := time.Parse("20060102T150405", text)
	return dateTime{wallClock: t, tz: tz}, err == nil
}

// A length is a DURATION: days by the calendar, and then time as it passes.
type eventDuration struct {
	days  int
	exact time.Duration
}

// parseDuration reads one such as "P1DT2H"; one that goes back is none.
func parseDuration(text string) (l eventDuration, ok bool) {
	text, ok = strings.CutPrefix(strings.TrimPrefix(strings.ToUpper(strings.TrimSpace(text)), "+"), "P")
	n := 0
	for _, c := range text {
		switch i := strings.IndexRune("WDHMS", c); {
		case '0' <= c && c <= '9':
			n = min(n*10+int(c-'0'), 100_000_000)
			continue
		case i == 0 || i == 1:
			l.days = min(l.days+n*[]int{7, 1}[i], maxDurationDays)
		case i > 1:
			l.exact = min(l.exact+time.Duration(min(int64(n)*[]int64{3600, 60, 1}[i-2], 1e9))*time.Second, 1e9*time.Second)
		case c != 'T':
			return eventDuration{}, false
		}
		n = 0
	}
	return l, ok
}

// maxDurationDays is the longest that something lasts.
const maxDurationDays = 10_000 * 366

// parseRules returns the RRULEs of a part, with their ends on the wall of a zone, which may be nil; false when one cannot be read.
func parseRules(p *contentline.Component, tz *timeZone) (all []rrule.Rule, ok bool) {
	ok = true
	lines := p.GetAll("RRULE")
	for _, l := range lines[:min(len(lines), maxRules)] {
		r, err := rrule.Parse(l.Value)
		if err != nil {
			ok = ok && l.Text() == ""
			continue
		}
		if r.UntilIsUTC && tz != nil {
			r.Until = r.Until.Add(tz.utcOffset(r.Until, new(rrule.Budget(maxWorkPerEvent/100))))
		}
		all = append(all, r)
	}
	return all, ok
}

// maxRules is how many rules of one part count; RFC 5545 allows one.
const maxRules = 4

package ical

import (
	"errors"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/rrule"
)

const day = 24 * time.Hour

// Layouts of DATE and DATE-TIME values.
const (
	dateLayout     = "20060102"
	dateTimeLayout = "20060102T150405"
)

// dateTime is a DATE or DATE-TIME value as it appears in a file.
type dateTime struct {
	wallClock  time.Time // wall-clock time, expressed as UTC
	tz         *timeZone // nil means the time zone of the user who views the event
	isDateOnly bool      // a date without a time of day
}

// parseDateTime parses a date or a time. A time is in the zone tz unless it is marked as UTC.
func parseDateTime(text string, tz *timeZone) (dateTime, bool) {
	text = strings.ToUpper(strings.TrimSpace(text))
	if t, err := time.Parse(dateLayout, strings.TrimSuffix(text, "Z")); err == nil {
		return dateTime{wallClock: t, isDateOnly: true}, true
	}
	text, utc := strings.CutSuffix(text, "Z")
	if utc {
		tz = &timeZone{loc: time.UTC}
	}
	t, err := time.Parse(dateTimeLayout, text)
	return dateTime{wallClock: t, tz: tz}, err == nil
}

// occurrenceID formats t as an [Occurrence.ID]. A time with a zone is converted to UTC.
func (t dateTime) occurrenceID() string {
	switch {
	case t.isDateOnly:
		return t.wallClock.Format(dateLayout)
	case t.tz == nil:
		return t.wallClock.Format(dateTimeLayout)
	}
	return t.tz.toInstant(t.wallClock, newZoneConversionBudget()).Format(dateTimeLayout) + "Z"
}

// newZoneConversionBudget returns a budget that is enough to convert one time between zones.
func newZoneConversionBudget() *rrule.Budget {
	return new(rrule.Budget(maxExpansionStepsPerEvent / 100))
}

// eventDuration is a DURATION value. It consists of a number of calendar days followed by an exact
// amount of elapsed time.
type eventDuration struct {
	days        int
	elapsedTime time.Duration
}

// parseDuration parses a duration such as "P1DT2H". It rejects negative durations.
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
			l.elapsedTime = min(l.elapsedTime+time.Duration(min(int64(n)*[]int64{3600, 60, 1}[i-2], 1e9))*time.Second, 1e9*time.Second)
		case c != 'T':
			return eventDuration{}, false
		}
		n = 0
	}
	return l, ok
}

// maxDurationDays is the upper limit for the days of a duration.
const maxDurationDays = 10_000 * 366

// parseRecurrenceRules parses RRULE or EXRULE properties. It converts each UNTIL to wall-clock time
// in the zone tz, which may be nil. It returns a doubt for the rules that it leaves out.
func parseRecurrenceRules(lines []contentline.Property, start time.Time, tz *timeZone) (all []rrule.Rule, doubts []Doubt) {
	for i, l := range lines[:min(len(lines), maxRecurrenceRules+1)] {
		if l.Text() == "" {
			continue
		}
		r, err := rrule.Parse(l.Value)
		if err == nil {
			err = r.CheckStart(start)
		}
		if unsupported, ok := errors.AsType[*rrule.UnsupportedScaleError](err); ok {
			doubts = append(doubts, Doubt{DoubtUnsupportedScale, unsupported.Scale})
			continue
		}
		if err != nil || i == maxRecurrenceRules {
			doubts = append(doubts, Doubt{DoubtUnreadableRule, l.Value})
			continue
		}
		if r.UntilIsUTC && tz != nil {
			r.Until = r.Until.Add(tz.utcOffset(r.Until, newZoneConversionBudget()))
		}
		all = append(all, r)
	}
	return all, doubts
}

// maxRecurrenceRules is the maximum number of recurrence rules (RRULE) that are read from one component. RFC
// 5545 allows only one.
const maxRecurrenceRules = 4

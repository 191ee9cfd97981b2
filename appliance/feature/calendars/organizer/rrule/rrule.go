// Package rrule expands recurrence rules (RFC 5545 §3.3.10, RFC 7529) with bounded work.
//
// The package does not handle time zones. All times are wall-clock times expressed as UTC.
//
// It is used instead of github.com/teambition/rrule-go, which always iterates from the first
// occurrence, cannot be stopped, and never returns for FREQ=HOURLY;INTERVAL=2;BYHOUR=1 with a start
// at noon.
package rrule

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ErrInvalidRule means that a text is not a valid recurrence rule.
var ErrInvalidRule = errors.New("rrule: invalid recurrence rule")

// UnsupportedScaleError means that a rule cannot be computed in its calendar system (RFC 7529).
type UnsupportedScaleError struct {
	// Scale is the RSCALE value in upper case.
	Scale string
}

// Error names the calendar system.
func (e *UnsupportedScaleError) Error() string { return "rrule: unsupported RSCALE " + e.Scale }

type frequency int

const (
	secondly frequency = iota + 1
	minutely
	hourly
	daily
	weekly
	monthly
	yearly
)

// Rule is a parsed RRULE.
type Rule struct {
	// Until is the latest time at which the rule may have an occurrence. Zero means no end.
	Until time.Time
	// UntilIsUTC is true if Until is in UTC. The caller, which knows the time zone, must then
	// replace Until with the wall-clock time.
	UntilIsUTC bool

	freq            frequency
	interval, count int
	weekStart       time.Weekday
	weekdays        []nthWeekday
	// The values of the BYxxx parts, sorted. Negative values count from the end.
	seconds, minutes, hours, monthDays, yearDays, weekNumbers, months, setPositions []int

	// The parts of RFC 7529. The scale is nil if the rule can be expanded without one.
	scaleName  string
	scale      *calendarScale
	skip       skipMode
	leapMonths []int // the BYMONTH values with the suffix L
}

// nthWeekday is a BYDAY value: the nth such weekday of its month or year, or every such weekday if
// nth is 0.
type nthWeekday struct {
	day time.Weekday
	nth int
}

// Parse parses an RRULE value. It ignores unknown parts unless they select dates, as BYEASTER does.
// The error is [ErrInvalidRule] or an [UnsupportedScaleError].
func Parse(text string) (Rule, error) {
	r := Rule{interval: 1, weekStart: time.Monday}
	for part := range strings.SplitSeq(strings.ToUpper(strings.NewReplacer(" ", "", `\`, "").Replace(text)), ";") {
		name, value, _ := strings.Cut(part, "=")
		if value != "" && !r.parsePart(name, value) {
			return Rule{}, ErrInvalidRule
		}
	}
	if r.freq == 0 {
		return Rule{}, ErrInvalidRule
	}
	err := r.selectScale()
	return r, err
}

func (r *Rule) parsePart(name, value string) (ok bool) {
	switch name {
	case "FREQ":
		r.freq = frequency(1 + slices.Index(strings.Fields("SECONDLY MINUTELY HOURLY DAILY WEEKLY MONTHLY YEARLY"), value))
	case "INTERVAL", "COUNT":
		n, err := strconv.ParseInt(value, 10, 32)
		if name == "COUNT" {
			r.count = max(int(n), 0)
		} else {
			r.interval = max(int(n), 1)
		}
		return err == nil
	case "RSCALE":
		r.scaleName = value
	case "SKIP":
		r.skip = skipMode(slices.Index([]string{"OMIT", "BACKWARD", "FORWARD"}, value))
		return r.skip >= 0
	case "UNTIL":
		return r.parseUntil(value)
	case "WKST":
		r.weekStart, ok = parseWeekday(value)
		return ok
	case "BYDAY":
		return r.parseByDay(value)
	default:
		return r.parseNumberList(name, value)
	}
	return true
}

func (r *Rule) parseUntil(value string) bool {
	value, r.UntilIsUTC = strings.CutSuffix(strings.NewReplacer("-", "", ":", "").Replace(value), "Z")
	if !strings.Contains(value, "T") {
		value, r.UntilIsUTC = value+"T235959", false
	}
	var err error
	r.Until, err = time.Parse("20060102T150405", value)
	return err == nil
}

func parseWeekday(s string) (time.Weekday, bool) {
	i := slices.Index([]string{"SU", "MO", "TU", "WE", "TH", "FR", "SA"}, s)
	return time.Weekday(i), i >= 0
}

func (r *Rule) parseByDay(value string) bool {
	for s := range strings.SplitSeq(strings.Trim(value, ","), ",") {
		at := max(len(s)-2, 0)
		day, ok := parseWeekday(s[at:])
		nth, err := strconv.Atoi(s[:at])
		if !ok || at > 0 && err != nil || nth < -53 || nth > 53 {
			return false
		}
		if !slices.Contains(r.weekdays, nthWeekday{day, nth}) {
			r.weekdays = append(r.weekdays, nthWeekday{day, nth})
		}
	}
	return true
}

func (r *Rule) parseNumberList(name, value string) bool {
	part, known := map[string]struct {
		to        *[]int
		low, high int
	}{
		"BYSECOND": {&r.seconds, 0, 59}, "BYMINUTE": {&r.minutes, 0, 59}, "BYHOUR": {&r.hours, 0, 23},
		"BYMONTHDAY": {&r.monthDays, -31, 31}, "BYYEARDAY": {&r.yearDays, -366, 366}, "BYWEEKNO": {&r.weekNumbers, -53, 53},
		"BYMONTH": {&r.months, 1, 13}, "BYSETPOS": {&r.setPositions, -366, 366},
	}[name]
	if !known {
		return !strings.HasPrefix(name, "BY")
	}
	for s := range strings.SplitSeq(strings.Trim(value, ","), ",") {
		list := part.to
		if number, isLeap := strings.CutSuffix(s, "L"); isLeap && name == "BYMONTH" {
			s, list = number, &r.leapMonths
		}
		n, err := strconv.Atoi(s)
		if err != nil || n < part.low || n > part.high {
			return false
		}
		if at, found := slices.BinarySearch(*list, n); !found {
			*list = slices.Insert(*list, at, n)
		}
	}
	return true
}

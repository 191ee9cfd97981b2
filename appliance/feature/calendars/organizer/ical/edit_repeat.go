package ical

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/rrule"
)

// Repeat says how an event recurs.
type Repeat string

// The kinds of recurrence. RepeatCustom stands for any other rule. An [Editor] preserves such a
// rule but cannot create it.
const (
	RepeatNever   Repeat = ""
	RepeatDaily   Repeat = "DAILY"
	RepeatWeekly  Repeat = "WEEKLY"
	RepeatMonthly Repeat = "MONTHLY"
	RepeatYearly  Repeat = "YEARLY"
	RepeatCustom  Repeat = "CUSTOM"
)

// repeatInterval is the distance between two occurrences of a recurrence rule that specifies only a
// frequency.
type repeatInterval struct{ months, days int }

var repeatIntervals = map[Repeat]repeatInterval{RepeatDaily: {days: 1}, RepeatWeekly: {days: 7}, RepeatMonthly: {months: 1}, RepeatYearly: {months: 12}}

// ruleParts is an RRULE value that is split at its semicolons.
type ruleParts []string

func splitRule(l contentline.Property) ruleParts {
	return strings.FieldsFunc(strings.ToUpper(l.Text()), func(r rune) bool { return r == ';' })
}

func (r ruleParts) index(prefix string) int {
	return slices.IndexFunc(r, func(part string) bool { return strings.HasPrefix(part, prefix) })
}

func (r ruleParts) frequency() Repeat {
	if i := r.index("FREQ="); i >= 0 {
		return Repeat(strings.TrimPrefix(r[i], "FREQ="))
	}
	return RepeatCustom
}

// withoutDefaults returns the rule without the parts that only restate its start. Many clients
// write such parts, for example the weekday of a weekly event.
func (r ruleParts) withoutDefaults(start time.Time) ruleParts {
	monthDay, month := "BYMONTHDAY="+strconv.Itoa(start.Day()), "BYMONTH="+strconv.Itoa(int(start.Month()))
	defaults := map[Repeat][]string{RepeatWeekly: {"BYDAY=" + weekdayCode(start)}, RepeatMonthly: {monthDay}}[r.frequency()]
	if r.frequency() == RepeatYearly && slices.Contains(r, month) {
		defaults = []string{month, monthDay}
	}
	return slices.DeleteFunc(slices.Clone(r), func(part string) bool { return part == "INTERVAL=1" || slices.Contains(defaults, part) })
}

// readRepeat classifies the recurrence of the main component.
func (e *Editor) readRepeat() Repeat {
	return classifyRepeat(e.main, e.seriesStart().wallClock)
}

// Repeat says how the event recurs.
func (e *Event) Repeat() Repeat {
	if main := e.mainEntry(); main != nil {
		return main.repeat
	}
	return RepeatNever
}

// classifyRepeat classifies the recurrence of a recurring component with the given start.
func classifyRepeat(p *contentline.Component, start time.Time) Repeat {
	rules := p.AllProperties("RRULE")
	if len(rules) != 1 || p.FirstProperty("RDATE").Name != "" {
		return RepeatCustom
	}
	r := slices.DeleteFunc(splitRule(rules[0]).withoutDefaults(start), func(part string) bool { return strings.HasPrefix(part, "WKST=") })
	r = slices.DeleteFunc(r, isRuleEnd)
	if _, known := repeatIntervals[r.frequency()]; !known || len(r) > 1 {
		return RepeatCustom
	}
	return Repeat(strings.Clone(string(r.frequency()))) // a cached event must not keep its file in memory
}

// setRepeat gives p the rule for r, if r is one of the four plain frequencies.
func setRepeat(p *contentline.Component, r Repeat) {
	if _, known := repeatIntervals[r]; known {
		p.SetProperty("RRULE", "FREQ="+string(r))
	}
}

// restartSeries gives a recurring event, whose old rule has already been removed, the frequency
// f.Repeat. The new series has an occurrence at f.Start. Its first occurrence is the earliest one
// that is not before the day on which the old series began, or f.Start if e.beginsAtSelection is set.
// Exceptions for occurrences that no longer exist are removed.
func (e *Editor) restartSeries(f EventFields) {
	old, step, format := e.seriesStart(), repeatIntervals[f.Repeat], e.formatFor(e.main, f)
	through := format.wallClock(f.Start)
	start := through
	for n := 1; step != (repeatInterval{}) && !e.beginsAtSelection; n++ {
		earlier := through.AddDate(0, -n*step.months, -n*step.days)
		if earlier.Before(midnight(old.wallClock)) {
			break
		}
		if step.months == 0 || earlier.Day() == through.Day() { // a month may lack that day
			start = earlier
		}
	}
	e.setTimesAt(e.main, format, start, f.length())
	setRepeat(e.main, f.Repeat)
	rule, err := rrule.Parse(e.main.FirstProperty("RRULE").Value)
	if e.occurrence.entry.changesFuture || e.beginsAtSelection {
		setDetails(e.main, readDetails(e.main), f)
	}
	for _, p := range e.exceptions() {
		p.ReplaceProperty(p.FirstProperty("RECURRENCE-ID").WithoutParams("RANGE")) // it would shift the new series
		at := old.wallClockOf(*e.entryParser.parseTimeProperty(p.FirstProperty("RECURRENCE-ID")))
		if err == nil && !at.Equal(start) && len(slices.Collect(rule.Between(start, at, at, newZoneConversionBudget()))) == 0 {
			e.removeEntry(p)
		}
	}
}

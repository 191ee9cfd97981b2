package ical

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/rrule"
)

// The range that is searched for all occurrences of an event. A rule that ends later counts as endless.
var (
	earliestTime = time.Date(1000, 1, 1, 0, 0, 0, 0, time.UTC)
	latestTime   = time.Date(9000, 1, 1, 0, 0, 0, 0, time.UTC)
)

// CanEditRepeatEnd reports whether [EventFields.RepeatUntil] can be changed. It cannot for a series
// that is a list of dates, or that has several rules or an unreadable one.
func (e *Editor) CanEditRepeatEnd() bool {
	if !e.isRecurring {
		return e.CanEditRecurrence()
	}
	_, ok := e.onlyRule()
	return ok
}

// onlyRule returns the recurrence rule of the series, if it has exactly one.
func (e *Editor) onlyRule() (rrule.Rule, bool) {
	rules := e.entryParser.parseEntry(e.main).recurrenceRules
	if len(rules) != 1 || len(e.main.AllProperties("RRULE")) != 1 {
		return rrule.Rule{}, false
	}
	return rules[0], true
}

// readRepeatUntil returns the value of [EventFields.RepeatUntil]. For a rule with COUNT, that is the
// day of the last occurrence.
func (e *Editor) readRepeatUntil() time.Time {
	rule, ok := e.onlyRule()
	if !ok || rule.IsEndless() {
		return time.Time{}
	}
	series := e.seriesStart()
	last := series.wallClock
	if rule.Count() > 0 {
		budget := rrule.Budget(maxExpansionStepsPerEvent)
		for last = range rule.Between(series.wallClock, series.wallClock, latestTime, &budget) {
		}
		if budget.IsExhausted() {
			return time.Time{}
		}
	} else {
		last = midnight(rule.Until).Add(timeOfDay(series.wallClock))
		if last.After(rule.Until) {
			last = last.Add(-day)
		}
	}
	switch {
	case last.After(latestTime):
		return time.Time{}
	case series.allDay:
		return midnight(last)
	}
	return dateFormat.wallClock(series.format.tz.toInstant(last, newZoneConversionBudget()).In(e.opt.ViewerZone))
}

// setRepeatUntil makes the series end with the day lastDay, or never if that is zero. It removes the
// exceptions and the additional dates that lie beyond the end.
func (e *Editor) setRepeatUntil(lastDay time.Time) error {
	rule := e.main.FirstProperty("RRULE")
	if lastDay.IsZero() {
		e.main.ReplaceProperty(withRuleEnd(rule, ""))
		return nil
	}
	series, end := e.seriesStart(), e.endOfDay(lastDay)
	if !series.wallClock.Before(end) {
		return ErrEndBeforeStart
	}
	e.main.ReplaceProperty(withRuleEnd(rule, series.untilPart(end)))
	isKept := func(slot time.Time) bool { return slot.Before(end) }
	e.keepDates("RDATE", isKept)
	e.keepExceptions(isKept)
	if !e.hasVisibleOccurrence() {
		return ErrEndBeforeStart
	}
	return nil
}

// endOfDay returns the wall-clock time of the series at which a day ends for the viewer.
func (e *Editor) endOfDay(date time.Time) time.Time {
	series, next := e.seriesStart(), date.Add(day)
	if series.allDay {
		return next
	}
	viewer := timeZone{loc: e.opt.ViewerZone}
	return series.format.wallClock(viewer.toInstant(next, newZoneConversionBudget()))
}

// untilPart returns the UNTIL part of a rule whose occurrences start before the wall-clock time end.
// RFC 5545 §3.3.10 requires a date for a series of dates, a floating time for a floating series, and
// otherwise UTC.
func (s seriesStart) untilPart(end time.Time) string {
	last := end.Add(-time.Second)
	if s.format.tzid == "" {
		return "UNTIL=" + s.format.formatValue(last)
	}
	instant := s.format.tz.toInstant(last, newZoneConversionBudget())
	if s.allDay {
		// Programs read the UNTIL of Outlook's all-day series either in its zone or as a plain date. This
		// time is on the last day both in that zone and in UTC.
		offset := last.Sub(instant)
		instant = midnight(last).Add(day/2 - offset/2)
	}
	return "UNTIL=" + formatUTC(instant)
}

func isRuleEnd(part string) bool {
	return strings.HasPrefix(part, "UNTIL=") || strings.HasPrefix(part, "COUNT=")
}

// withRuleEnd returns a rule with another UNTIL or COUNT part. An empty part makes the rule endless.
func withRuleEnd(rule contentline.Property, part string) contentline.Property {
	parts := slices.DeleteFunc(splitRule(rule), isRuleEnd)
	if part != "" {
		parts = append(parts, part)
	}
	rule.Value = strings.Join(parts, ";")
	return rule
}

// keepDates removes the values of the series' RDATE or EXDATE properties for whose wall-clock time
// isKept is false. Values that cannot be read stay.
func (e *Editor) keepDates(name string, isKept func(slot time.Time) bool) {
	series := e.seriesStart()
	var props []contentline.Property
	for _, l := range e.main.Props {
		if l.Name == name {
			tz := e.entryParser.resolveZone(l)
			values := slices.DeleteFunc(strings.Split(l.Value, ","), func(value string) bool {
				start, _, _ := strings.Cut(value, "/")
				t, ok := parseDateTime(start, tz)
				return value == "" || (ok && !isKept(series.wallClockOf(t)))
			})
			if len(values) == 0 {
				continue
			}
			l.Value = strings.Join(values, ",")
		}
		props = append(props, l)
	}
	e.main.Props = props
}

// keepExceptions removes the exceptions for whose original wall-clock time isKept is false.
func (e *Editor) keepExceptions(isKept func(slot time.Time) bool) {
	series := e.seriesStart()
	e.calendar.Children = slices.DeleteFunc(e.calendar.Children, func(p *contentline.Component) bool {
		id := e.entryParser.parseTimeProperty(p.FirstProperty("RECURRENCE-ID"))
		return id != nil && !isKept(series.wallClockOf(*id))
	})
}

// hasVisibleOccurrence reports whether the event, as it is now, may have an occurrence that is not
// cancelled.
func (e *Editor) hasVisibleOccurrence() bool {
	const limit = 100
	found, isComplete := e.occurrencesOf(earliestTime, latestTime, limit, e.calendar)
	return !isComplete || slices.ContainsFunc(found, func(o Occurrence) bool { return !o.Cancelled })
}

// occurrencesOf returns up to limit occurrences of each of the calendars, which may be nil.
func (e *Editor) occurrencesOf(from, to time.Time, limit int, calendars ...*contentline.Component) (all []Occurrence, isComplete bool) {
	isComplete = true
	for _, calendar := range calendars {
		if calendar == nil {
			continue
		}
		event, err := ParseEvent(calendar, e.entryParser.zones)
		if err != nil {
			return nil, false
		}
		found, hasAll := event.Occurrences(from, to, e.opt.ViewerZone, limit)
		all = append(all, found...)
		isComplete = isComplete && hasAll
	}
	return all, isComplete
}

package ical

import (
	"maps"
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

// keepRepeatUntil restores the end of a series that an edit from old to f has moved to other days.
// A move by less than one interval, such as from Tuesday to Wednesday, takes the end along if the
// series would otherwise lose its last occurrence.
func (e *Editor) keepRepeatUntil(rule rrule.Rule, old, f EventFields) error {
	oldDay := dateFormat.wallClock(old.Start.In(e.opt.ViewerZone))
	newDay := dateFormat.wallClock(f.Start.In(e.opt.ViewerZone))
	if f.RepeatUntil.IsZero() || newDay.Equal(oldDay) {
		return nil
	}
	step := repeatIntervals[splitRule(e.main.FirstProperty("RRULE")).frequency()]
	oneIntervalLater := oldDay.AddDate(0, rule.Interval()*step.months, rule.Interval()*step.days)
	switch movedEnd := e.readRepeatUntil(); {
	case movedEnd.Equal(f.RepeatUntil):
		return nil
	case movedEnd.After(f.RepeatUntil) && newDay.Before(oneIntervalLater):
		return nil
	case newDay.After(f.RepeatUntil) && newDay.After(oldDay):
		return ErrEndBeforeStart
	}
	return e.setRepeatUntil(f.RepeatUntil)
}

// setRepeatUntil makes the series end with the day lastDay, or never if that is zero. It removes the
// exceptions and the additional dates that lie beyond the end. An occurrence that has been moved
// across the end, in either direction, stays.
func (e *Editor) setRepeatUntil(lastDay time.Time) error {
	rule := e.main.FirstProperty("RRULE")
	if lastDay.IsZero() {
		e.main.ReplaceProperty(withRuleEnd(rule, ""))
		return nil
	}
	series, end := e.seriesStart(), e.endOfDay(lastDay)
	moved := e.slotsMovedBeforeEnd(lastDay)
	e.main.ReplaceProperty(withRuleEnd(rule, ""))
	end = e.extendEnd(end, moved)
	if !series.wallClock.Before(end) {
		return ErrEndBeforeStart
	}
	e.main.ReplaceProperty(withRuleEnd(rule, series.untilPart(end)))
	e.keepDates("RDATE", func(slot time.Time) bool { return slot.Before(end) })
	e.keepExceptions(func(slot time.Time) bool { return slot.Before(end) || moved[slot.Unix()] })
	for _, unix := range slices.Sorted(maps.Keys(moved)) {
		if slot := time.Unix(unix, 0).UTC(); !slot.Before(end) {
			e.addDate("RDATE", slot) // clients ignore an exception for which the series has no occurrence
		}
	}
	if !e.hasVisibleOccurrence() {
		return ErrEndBeforeStart
	}
	return nil
}

// slotsMovedBeforeEnd finds the occurrences that start on or before lastDay although the series
// gives them a later day. It returns their original wall-clock times, as Unix times.
func (e *Editor) slotsMovedBeforeEnd(lastDay time.Time) map[int64]bool {
	viewer := timeZone{loc: e.opt.ViewerZone}
	endInstant := viewer.toInstant(lastDay.Add(day), newZoneConversionBudget())
	var candidates []Occurrence
	movesFollowing := false
	for _, p := range e.exceptions() {
		n := e.entryParser.parseEntry(p)
		if n.hasStart {
			candidates = append(candidates, e.firstOccurrence(&n))
			movesFollowing = movesFollowing || n.changesFuture
		}
	}
	if movesFollowing {
		lastYear, _ := e.occurrencesOf(endInstant.AddDate(-1, 0, 0), endInstant, maxCountedOccurrences, e.calendar)
		candidates = append(candidates, lastYear...)
	}
	series, end := e.seriesStart(), e.endOfDay(lastDay)
	slots := map[int64]bool{}
	for _, o := range candidates {
		slot := series.wallClockOf(o.originalStart)
		if !o.Cancelled && o.Start.Before(endInstant) && !slot.Before(end) {
			slots[slot.Unix()] = true
		}
	}
	return slots
}

// extendEnd returns the wall-clock time end, extended over the next occurrences of the series for
// as long as they are among slots. The series thus stays a plain rule if its last event was moved.
func (e *Editor) extendEnd(end time.Time, slots map[int64]bool) time.Time {
	rule, ok := e.onlyRule()
	if !ok || len(slots) == 0 {
		return end
	}
	start, budget := e.seriesStart().wallClock, rrule.Budget(maxExpansionStepsPerEvent)
	if slots[start.Unix()] {
		end = start.Add(time.Second)
	}
	for slot := range rule.Between(start, end, latestTime, &budget) {
		if !slots[slot.Unix()] {
			break
		}
		end = slot.Add(time.Second)
	}
	return end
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

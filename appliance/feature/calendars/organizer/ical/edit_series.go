package ical

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/rrule"
)

// updateSeries applies an edit to all occurrences of a recurring event. old and f are the fields of
// the selected occurrence before and after the edit.
func (e *Editor) updateSeries(old, f EventFields) error {
	e.setSeriesDetails(old, f)
	if f.Repeat != old.Repeat {
		e.main.RemoveProperties("RRULE", "RDATE", "EXRULE")
	}
	if !f.hasSameTimes(old) {
		if err := e.moveSeries(old, f); err != nil {
			return err
		}
	}
	if f.Repeat != old.Repeat {
		e.restartSeries(f)
	}
	return nil
}

// setSeriesDetails writes the changed text and reminder to the main component and the selected
// occurrence. Other exceptions keep the values in which they differ from the series.
func (e *Editor) setSeriesDetails(old, f EventFields) {
	series := readDetails(e.main)
	for _, p := range e.eventComponents() {
		own, force := readDetails(p), p == e.source
		next := own
		applySeriesChange(&next.Title, series.Title, old.Title, f.Title, force)
		applySeriesChange(&next.Location, series.Location, old.Location, f.Location, force)
		applySeriesChange(&next.Notes, series.Notes, old.Notes, f.Notes, force)
		applySeriesChange(&next.Reminder, series.Reminder, old.Reminder, f.Reminder, force)
		setDetails(p, own, next)
	}
}

// applySeriesChange sets *value, a field of one component of a recurring event, to next if the user
// changed that field from old to next. Unless force is set, it leaves a value that differs from
// series, the value in the main component.
func applySeriesChange[T comparable](value *T, series, old, next T, force bool) {
	if old != next && (force || *value == series) {
		*value = next
	}
}

// seriesStart is the DTSTART of a series.
type seriesStart struct {
	wallClock time.Time
	format    timeFormat
	allDay    bool // differs from format.isDate in Outlook's all-day events
}

func (e *Editor) seriesStart() seriesStart {
	start := e.entryParser.parseEntry(e.main).start
	return seriesStart{start.wallClock, e.formatOf(e.main.FirstProperty("DTSTART")), start.isDateOnly}
}

// wallClockOf converts a time that names an occurrence to the wall-clock time of the series.
func (s seriesStart) wallClockOf(t dateTime) time.Time {
	switch {
	case t.isDateOnly || s.allDay:
		return intendedDay(t).Add(timeOfDay(s.wallClock))
	case t.tz == nil || t.tz.loc != nil && t.tz.loc == s.format.tz.loc:
		return t.wallClock
	}
	return s.format.wallClock(t.tz.toInstant(t.wallClock, newZoneConversionBudget()))
}

func timeOfDay(wall time.Time) time.Duration { return wall.Sub(midnight(wall)) }

// seriesMove maps the occurrences of a series to their new times.
type seriesMove struct {
	oldStart  seriesStart
	newFormat timeFormat
	// One occurrence moves from oldDay to newDay, and the others move likewise.
	oldDay, newDay time.Time
	newTimeOfDay   time.Duration // the new time of day of the series
	// monthsPerPeriod is the number of months in one period of the rule: 1 for a monthly series, 12
	// for a yearly one, and otherwise 0.
	monthsPerPeriod int
}

func (e *Editor) newSeriesMove(old, f EventFields) seriesMove {
	m := seriesMove{oldStart: e.seriesStart(), newFormat: e.formatFor(e.main, f)}
	shown, wanted := dateFormat.wallClock(old.Start), m.newFormat.wallClock(f.Start)
	if !old.IsAllDay && !m.oldStart.allDay {
		shown = m.oldStart.format.wallClock(old.Start)
	}
	m.oldDay = midnight(m.oldStart.wallClockOf(e.occurrence.originalStart))
	m.newDay, m.newTimeOfDay = m.oldDay.Add(midnight(wanted).Sub(midnight(shown))), timeOfDay(wanted)
	if f.Start.Equal(old.Start) && f.IsAllDay == old.IsAllDay && f.IsAllDay == m.oldStart.allDay { // only the end changes
		m.newTimeOfDay = timeOfDay(m.oldStart.wallClock)
	}
	m.monthsPerPeriod = repeatIntervals[splitRule(e.main.FirstProperty("RRULE")).frequency()].months
	return m
}

func (m seriesMove) changesDay() bool { return !m.newDay.Equal(m.oldDay) }

func (m seriesMove) changesStart() bool {
	return m.changesDay() || m.newTimeOfDay != timeOfDay(m.oldStart.wallClock) || m.newFormat.isDate != m.oldStart.format.isDate
}

// apply returns the new start of the occurrence that started at wall.
func (m seriesMove) apply(wall time.Time) time.Time {
	date := midnight(wall).Add(m.newDay.Sub(m.oldDay))
	if m.changesDay() && m.monthsPerPeriod > 0 && wall.Day() == m.oldDay.Day() {
		month := wall.Month() + m.newDay.Month() - m.oldDay.Month()
		for i := range 9 { // skip the months, or the years, that lack the new day
			date = time.Date(wall.Year()+m.newDay.Year()-m.oldDay.Year(), month+time.Month(i*m.monthsPerPeriod), m.newDay.Day(), 0, 0, 0, 0, time.UTC)
			if date.Day() == m.newDay.Day() {
				break
			}
		}
	}
	if m.newFormat.isDate {
		return date
	}
	return date.Add(timeOfDay(wall) - timeOfDay(m.oldStart.wallClock) + m.newTimeOfDay)
}

// moveSeries moves and resizes all occurrences in the way that the selected one changes from old to
// f. Deleted occurrences stay deleted, and exceptions with times of their own keep them.
func (e *Editor) moveSeries(old, f EventFields) error {
	m, series := e.newSeriesMove(old, f), e.entryParser.parseEntry(e.main)
	length := e.lengthOf(&series)
	for _, p := range e.exceptions() {
		n := e.entryParser.parseEntry(p)
		slot := m.oldStart.wallClockOf(*n.recurrenceID)
		if p == e.selectedComponent {
			e.setTimes(p, f)
		} else if p == e.source { // the selected occurrence follows this exception at a fixed distance
			distance := m.apply(m.oldStart.wallClockOf(e.occurrence.originalStart)).Sub(m.apply(slot))
			e.setTimesAt(p, m.newFormat, m.newFormat.wallClock(f.Start).Add(-distance), f.length())
		} else if n.start.isDateOnly == m.oldStart.allDay && m.oldStart.wallClockOf(n.start).Equal(slot) && e.lengthOf(&n) == length {
			e.setTimesAt(p, m.newFormat, m.apply(slot), f.length())
		}
		if m.changesStart() {
			m.newFormat.setProperty(p, "RECURRENCE-ID", m.apply(slot))
		}
	}
	if m.changesStart() {
		if err := e.moveRecurrence(m); err != nil {
			return err
		}
	}
	e.setTimesAt(e.main, m.newFormat, m.apply(m.oldStart.wallClock), f.length())
	return nil
}

func (e *Editor) lengthOf(n *eventEntry) time.Duration {
	o := e.firstOccurrence(n)
	return EventFields{Start: o.Start, End: o.End, IsAllDay: o.AllDay}.length()
}

// moveRecurrence moves the rules, the additional dates and the excluded dates of the series.
func (e *Editor) moveRecurrence(m seriesMove) (err error) {
	for i, l := range e.main.Props {
		switch l.Name {
		case "RRULE":
			e.main.Props[i].Value, err = m.moveRule(l)
		case "RDATE", "EXDATE":
			e.main.Props[i] = m.moveDates(l, e.entryParser.resolveZone(l))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// moveDates moves a list of dates in the zone tz. It returns any other value, such as a period,
// unchanged.
func (m seriesMove) moveDates(l contentline.Property, tz *timeZone) contentline.Property {
	var values []string
	for text := range strings.SplitSeq(strings.Trim(l.Value, ","), ",") {
		t, ok := parseDateTime(text, tz)
		if !ok {
			return l
		}
		values = append(values, m.newFormat.formatValue(m.apply(m.oldStart.wallClockOf(t))))
	}
	l = m.newFormat.apply(l, time.Time{})
	l.Value = strings.Join(values, ",")
	return l
}

// moveRule returns the RRULE value for the moved series. It changes the rule only where the series
// would otherwise gain or lose occurrences.
func (m seriesMove) moveRule(l contentline.Property) (string, error) {
	parts := splitRule(l)
	if m.changesDay() {
		parts = parts.withoutDefaults(m.oldStart.wallClock)
	}
	_, isDailyOrRarer := repeatIntervals[parts.frequency()]
	rule, err := rrule.Parse(l.Value)
	if err != nil || !isDailyOrRarer || m.changesDay() && max(parts.index("BY"), parts.index("RSCALE")) >= 0 || max(parts.index("BYHOUR"), parts.index("BYMINUTE"), parts.index("BYSECOND")) >= 0 {
		return "", ErrStartFixedByRecurrenceRule
	}
	if i := parts.index("UNTIL="); i >= 0 && !rule.Until.IsZero() {
		if until, changed := m.moveUntil(rule); changed {
			parts[i] = "UNTIL=" + until
		}
	}
	if slices.Equal(parts, splitRule(l)) {
		return l.Value, nil
	}
	return strings.Join(parts, ";"), nil
}

// moveUntil returns the new start of the rule's last occurrence as an UNTIL value. The result
// changed is false if the existing value still fits.
func (m seriesMove) moveUntil(rule rrule.Rule) (until string, changed bool) {
	if rule.UntilIsUTC && !m.oldStart.format.isDate {
		rule.Until = m.oldStart.format.wallClock(rule.Until)
	}
	limit := timeOfDay(rule.Until)
	if !m.changesDay() && m.newFormat.isDate == m.oldStart.format.isDate && (timeOfDay(m.oldStart.wallClock) <= limit) == (m.newTimeOfDay <= limit) {
		return "", false
	}
	last, budget := m.oldStart.wallClock, rrule.Budget(maxExpansionStepsPerEvent)
	for last = range rule.Between(m.oldStart.wallClock, m.oldStart.wallClock, rule.Until, &budget) {
	}
	if last = m.apply(last); budget.IsExhausted() { // the end is centuries away
		last = rule.Until
	}
	if m.newFormat.tzid != "" { // RFC 5545 §3.3.10 requires UTC
		return formatUTC(m.newFormat.tz.toInstant(last, newZoneConversionBudget())), true
	}
	return m.newFormat.formatValue(last), true
}

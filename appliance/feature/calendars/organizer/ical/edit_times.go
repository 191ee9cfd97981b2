package ical

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// timeFormat is one of the ways to write a time: as a date, in UTC, in a named zone, or without a
// zone.
type timeFormat struct {
	isDate, isUTC bool
	tzid          string
	tz            *timeZone // nil for a date
}

var (
	dateFormat = timeFormat{isDate: true}
	utcFormat  = timeFormat{isUTC: true, tz: &timeZone{loc: time.UTC}}
)

// wallClock returns the wall-clock time that represents the instant t in this format. A date is
// taken in t's own location.
func (f timeFormat) wallClock(t time.Time) time.Time {
	if f.isDate {
		return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC)
	}
	return t.UTC().Add(f.tz.utcOffset(t, newZoneConversionBudget()))
}

// formatValue formats a wall-clock time.
func (f timeFormat) formatValue(wall time.Time) string {
	switch {
	case f.isDate:
		return wall.Format(dateLayout)
	case f.isUTC:
		return formatUTC(wall)
	}
	return wall.Format(dateTimeLayout)
}

// apply returns l with the given wall-clock time. It keeps the parameters that do not describe the
// format.
func (f timeFormat) apply(l contentline.Property, wall time.Time) contentline.Property {
	l = l.WithoutParams("VALUE", "TZID")
	switch l.Value = f.formatValue(wall); {
	case f.isDate:
		l.RawParams += ";VALUE=DATE"
	case strings.ContainsAny(f.tzid, ";:,"):
		l.RawParams += `;TZID="` + f.tzid + `"`
	case f.tzid != "":
		l.RawParams += ";TZID=" + f.tzid
	}
	return l
}

// setProperty writes a wall-clock time to the named property of p.
func (f timeFormat) setProperty(p *contentline.Component, name string, wall time.Time) {
	l := p.FirstProperty(name)
	l.Name = name
	p.ReplaceProperty(f.apply(l, wall))
}

func formatUTC(t time.Time) string { return t.UTC().Format(dateTimeLayout) + "Z" }

// formatDuration returns a DURATION value. If inDays is set, multiples of 24 hours are written as
// calendar days.
func formatDuration(d time.Duration, inDays bool) string {
	switch {
	case d < 0:
		return "-" + formatDuration(d.Abs(), inDays)
	case inDays && d > 0 && d%day == 0:
		return fmt.Sprintf("P%dD", d/day)
	case d > 0 && d%time.Hour == 0:
		return fmt.Sprintf("PT%dH", d/time.Hour)
	case d%time.Minute == 0:
		return fmt.Sprintf("PT%dM", d/time.Minute)
	}
	return fmt.Sprintf("PT%dS", d/time.Second)
}

// formatOf returns the format of a property. A property without a valid time counts as a date.
func (e *Editor) formatOf(l contentline.Property) timeFormat {
	switch t := e.entryParser.parseTimeProperty(l); {
	case t == nil || t.isDateOnly:
		return dateFormat
	case strings.HasSuffix(strings.ToUpper(l.Text()), "Z"):
		return utcFormat
	default:
		return timeFormat{tzid: l.ParamValue("TZID"), tz: cmp.Or(t.tz, &timeZone{loc: e.opt.ViewerZone})}
	}
}

// formatFor returns the format in which p stores the start of f. A component keeps its zone. It
// gets the home zone if it had no time of day, or if it is in UTC and starts to repeat, because a
// series in UTC would shift with daylight saving time.
func (e *Editor) formatFor(p *contentline.Component, f EventFields) timeFormat {
	switch format := e.formatOf(p.FirstProperty("DTSTART")); {
	case f.IsAllDay:
		return dateFormat
	case format.isDate, format.isUTC && !e.isRecurring && f.Repeat != RepeatNever:
		return e.useHomeZone(f.Start)
	default:
		return format
	}
}

// useHomeZone returns the format for the home zone, and adds its VTIMEZONE if the file lacks it.
func (e *Editor) useHomeZone(since time.Time) timeFormat {
	loc := e.opt.HomeZone
	if loc.String() == "UTC" {
		return utcFormat
	}
	if zonesByTZID(e.calendar)[loc.String()] == nil {
		e.calendar.Children = slices.Insert(e.calendar.Children, 0, newVTimezone(loc, since))
	}
	return timeFormat{tzid: loc.String(), tz: &timeZone{loc: loc}}
}

// length returns the duration of the event. For an all-day event it is a multiple of 24 hours.
func (f EventFields) length() time.Duration {
	if f.IsAllDay {
		return f.End.Sub(f.Start).Round(day)
	}
	return f.End.Sub(f.Start)
}

// setTimes writes the start and the end of f to p.
func (e *Editor) setTimes(p *contentline.Component, f EventFields) {
	format := e.formatFor(p, f)
	e.setTimesAt(p, format, format.wallClock(f.Start), f.length())
}

// setTimesAt makes p start at a wall-clock time and last for length. A component that has a
// DURATION keeps that form, and an end in a zone of its own keeps that zone.
func (e *Editor) setTimesAt(p *contentline.Component, format timeFormat, start time.Time, length time.Duration) {
	format.setProperty(p, "DTSTART", start)
	if p.FirstProperty("X-MICROSOFT-CDO-ALLDAYEVENT").Name != "" {
		p.SetProperty("X-MICROSOFT-CDO-ALLDAYEVENT", strings.ToUpper(fmt.Sprint(format.isDate)))
	}
	switch end := p.FirstProperty("DTEND"); {
	case end.Name == "" && p.FirstProperty("DURATION").Name != "":
		p.SetProperty("DURATION", formatDuration(length, format.isDate))
	case format.isDate:
		format.setProperty(p, "DTEND", start.Add(length))
	case length == 0: // DTEND must be later than DTSTART
		p.RemoveProperties("DTEND", "DURATION")
	default:
		instant := format.tz.toInstant(start, newZoneConversionBudget()).Add(length)
		if own := e.formatOf(end); own.tzid != "" {
			format = own
		}
		format.setProperty(p, "DTEND", format.wallClock(instant))
	}
}

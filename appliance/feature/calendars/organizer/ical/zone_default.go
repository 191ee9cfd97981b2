package ical

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// ApplyDefaultZone rewrites the calendar of one event so that clients that ignore X-WR-TIMEZONE
// show the intended times. Times without a zone, and series that are written in UTC, get that zone
// as their TZID. The calendar stays unchanged if the zone is unknown.
func ApplyDefaultZone(calendar *contentline.Component, zones *ZoneCache) {
	ep := newEntryParser(calendar, zones)
	id, earliest := ep.applyDefaultZone(calendar)
	if id == "" || ep.embeddedZones[id] != nil {
		return
	}
	if loc := zones.Lookup(id); loc != nil {
		zone := newVTimezone(loc, earliest)
		zone.SetProperty("TZID", contentline.Escape(id))
		calendar.Children = slices.Insert(calendar.Children, 0, zone)
	}
}

// applyDefaultZone adds the TZID parameters for [ApplyDefaultZone]. It returns the TZID and the
// earliest start that it changed, or "" if it changed nothing.
func (ep *entryParser) applyDefaultZone(calendar *contentline.Component) (usedID string, earliest time.Time) {
	id := strings.Join(strings.Fields(strings.ReplaceAll(calendar.FirstProperty("X-WR-TIMEZONE").Text(), `"`, "")), " ")
	if id == "" || len(id) > maxZoneNameBytes {
		return "", earliest
	}
	format := timeFormat{tzid: id, tz: ep.resolveZoneID(id)}
	isKnown := format.tz != nil && !format.tz.isUncertain
	includeUTC := isKnown && isLocalSeriesInUTC(calendar, format)
	for _, p := range calendar.Children {
		l := p.FirstProperty("DTSTART")
		if l.Name == "" {
			l = p.FirstProperty("DUE")
		}
		switch start, ok := parseDateTime(l.Value, nil); {
		case !IsEntry(p) || !ok || start.isDateOnly || l.ParamValue("TZID") != "" || start.tz != nil && !includeUTC:
		case !isKnown:
			ep.addDoubt(DoubtUnknownZone, id)
		default:
			for i, l := range p.Props {
				p.Props[i] = format.addZone(l, includeUTC)
			}
			if usedID == "" || start.wallClock.Before(earliest) {
				usedID, earliest = id, start.wallClock
			}
		}
	}
	return usedID, earliest
}

// isLocalSeriesInUTC reports whether the calendar has a series that is written in UTC but should
// keep its local time of day. A rule or an exception that fits only UTC shows that it should not.
func isLocalSeriesInUTC(calendar *contentline.Component, local timeFormat) bool {
	i := slices.IndexFunc(calendar.Children, func(p *contentline.Component) bool { return IsEntry(p) && p.FirstProperty("RRULE").Value != "" })
	if i < 0 || local.tz.loc == nil || strings.HasSuffix(local.tz.loc.String(), "UTC") {
		return false
	}
	start, ok := parseDateTime(calendar.Children[i].FirstProperty("DTSTART").Value, nil)
	if !ok || start.tz == nil {
		return false
	}
	utc, wall, rule := start.wallClock, local.wallClock(start.wallClock), splitRule(calendar.Children[i].FirstProperty("RRULE"))
	days := rule.index("BYDAY=")
	if rule.index("BYHOUR=") >= 0 || wall.Day() != utc.Day() && rule.index("BY") >= 0 && (days < 0 || strings.Contains(rule[days], weekdayCode(utc))) {
		return false
	}
	for _, p := range calendar.Children {
		for _, l := range append(p.AllProperties("EXDATE"), p.FirstProperty("RECURRENCE-ID")) {
			for text := range strings.SplitSeq(l.Value, ",") {
				if t, ok := parseDateTime(text, nil); ok && t.tz != nil && timeOfDay(t.wallClock) == timeOfDay(utc) && timeOfDay(local.wallClock(t.wallClock)) != timeOfDay(wall) {
					return false
				}
			}
		}
	}
	return true
}

// addZone returns l in the format's zone if l holds times of an event that have no zone or, with
// includeUTC, are in UTC. It returns other properties unchanged.
func (f timeFormat) addZone(l contentline.Property, includeUTC bool) contentline.Property {
	if !slices.Contains([]string{"DTSTART", "DTEND", "DUE", "RECURRENCE-ID", "EXDATE", "RDATE"}, l.Name) || l.ParamValue("TZID") != "" {
		return l
	}
	var values []string
	for text := range strings.SplitSeq(l.Value, ",") {
		t, ok := parseDateTime(text, nil)
		if !ok || t.isDateOnly || t.tz != nil && !includeUTC {
			return l
		}
		if t.tz != nil {
			t.wallClock = f.wallClock(t.wallClock)
		}
		values = append(values, f.formatValue(t.wallClock))
	}
	l = f.apply(l, time.Time{})
	l.Value = strings.Join(values, ",")
	return l
}

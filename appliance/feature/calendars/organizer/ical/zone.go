package ical

import (
	"strings"
	"sync"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/rrule"
)

// maxZoneNameBytes is the length of the longest TZID that is looked up.
const maxZoneNameBytes = 200

// maxCachedZones limits the size of the cache. It exceeds the number of IANA zone names.
const maxCachedZones = 1000

// ZoneCache resolves time zone names and caches the results, so that all events share them. The
// zero value is ready to use.
type ZoneCache struct {
	mu     sync.Mutex // guards byName
	byName map[string]*time.Location
}

// Lookup returns the time zone for a TZID, or nil if it is unknown. It accepts Windows names and
// IANA names, also after a path prefix as in "/mozilla.org/20050126_1/Europe/Berlin". It also accepts
// offsets such as "GMT-0500" and Outlook's display names such as "(UTC+01:00) Amsterdam, Berlin".
func (z *ZoneCache) Lookup(id string) *time.Location {
	z.mu.Lock()
	defer z.mu.Unlock()
	loc, ok := z.byName[id]
	if ok || len(id) > maxZoneNameBytes {
		return loc
	}
	if z.byName == nil || len(z.byName) >= maxCachedZones {
		z.byName = map[string]*time.Location{}
	}
	loc = loadLocation(id)
	z.byName[strings.Clone(id)] = loc
	return loc
}

// timeZone is either a zone that is known by name or a set of rules from the file's VTIMEZONE.
type timeZone struct {
	loc         *time.Location
	observances []observance
	isUncertain bool // the name gives an offset, but leaves daylight saving time open
}

// observance is a STANDARD or DAYLIGHT component of a VTIMEZONE.
type observance struct {
	offsetFrom, offsetTo time.Duration // UTC offsets before and during the observance
	start                time.Time     // wall-clock time, as are the times in onsetDates and rules
	onsetDates           []time.Time
	rules                []rrule.Rule
}

// utcOffset returns the zone's offset from UTC at the instant t.
func (z *timeZone) utcOffset(t time.Time, budget *rrule.Budget) time.Duration {
	if z.loc != nil {
		_, seconds := t.In(z.loc).Zone()
		return time.Duration(seconds) * time.Second
	}
	offset, latest, found := z.observances[0].offsetFrom, time.Time{}, false
	for _, s := range z.observances {
		if !budget.Spend(1 + len(s.onsetDates)) {
			break
		}
		if onset, ok := s.lastOnset(t.UTC().Add(s.offsetFrom), budget); ok && (!found || onset.After(latest)) {
			offset, latest, found = s.offsetTo, onset, true
		}
	}
	return offset
}

// lastOnset returns the latest time, at or before the wall-clock time wall, at which this
// observance (a STANDARD or DAYLIGHT period of a time zone) took effect. The result ok is false if
// it had not taken effect by then.
func (o observance) lastOnset(wall time.Time, budget *rrule.Budget) (last time.Time, ok bool) {
	last = o.start
	for _, t := range o.onsetDates {
		if t.After(last) && !t.After(wall) {
			last = t
		}
	}
	for _, r := range o.rules {
		end := wall
		if !r.Until.IsZero() && r.Until.Before(end) {
			end = r.Until
		}
		for t := range r.Between(o.start, end.AddDate(-1, 0, -14), end, budget) {
			if t.After(last) {
				last = t
			}
		}
	}
	return last, !last.After(wall)
}

// toInstant converts a wall-clock time to an instant. A time that occurs twice refers to its first
// occurrence. A time that the clocks skip is interpreted with the offset before the change (RFC
// 5545 §3.3.5).
func (z *timeZone) toInstant(wall time.Time, budget *rrule.Budget) time.Time {
	before, after := z.utcOffset(wall.Add(-day), budget), z.utcOffset(wall.Add(day), budget)
	if before != after && z.utcOffset(wall.Add(-before), budget) != before && z.utcOffset(wall.Add(-after), budget) == after {
		return wall.Add(-after)
	}
	return wall.Add(-before)
}

// parseObservances parses the STANDARD and DAYLIGHT components of a VTIMEZONE.
func parseObservances(p *contentline.Component) (all []observance) {
	for _, child := range p.Children {
		from, ok1 := parseUTCOffset(child.FirstProperty("TZOFFSETFROM").Text())
		to, ok2 := parseUTCOffset(child.FirstProperty("TZOFFSETTO").Text())
		start, ok3 := parseDateTime(child.FirstProperty("DTSTART").Text(), nil)
		if !ok1 || !ok2 || !ok3 {
			continue
		}
		s := observance{offsetFrom: from, offsetTo: to, start: start.wallClock}
		s.rules, _ = parseRecurrenceRules(child.AllProperties("RRULE"), s.start, &timeZone{loc: time.FixedZone("", int(from.Seconds()))})
		for _, l := range child.AllProperties("RDATE") {
			for text := range strings.SplitSeq(l.Value, ",") {
				if d, ok := parseDateTime(text, nil); ok {
					s.onsetDates = append(s.onsetDates, d.wallClock)
				}
			}
		}
		all = append(all, s)
	}
	return all
}

func parseUTCOffset(text string) (time.Duration, bool) {
	for _, layout := range []string{"-0700", "-070000", "-07:00"} {
		if t, err := time.Parse(layout, text); err == nil {
			_, seconds := t.Zone()
			return time.Duration(seconds) * time.Second, true
		}
	}
	return 0, false
}

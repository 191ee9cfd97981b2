package ical

import (
	_ "embed"
	"strings"
	"sync"
	"time"

	"redhen/appliance/feature/organizer/contentline"
	"redhen/appliance/feature/organizer/rrule"
)

//go:embed windows.txt
var windowsZones string

// maxCachedZones is more than IANA has names.
const maxCachedZones = 1000

// ZoneCache finds time zones by their names, and has all events share them. The zero value is ready.
type ZoneCache struct {
	mu     sync.Mutex // guards known
	byName map[string]*time.Location
}

// Lookup returns the zone that a TZID names, nil when it is unknown. It takes the names of IANA, also
// behind a path as in "/mozilla.org/20050126_1/Europe/Berlin", and those of Windows.
func (z *ZoneCache) Lookup(id string) *time.Location {
	z.mu.Lock()
	defer z.mu.Unlock()
	loc, ok := z.byName[id]
	if ok || len(id) > 200 {
		return loc
	}
	if z.byName == nil || len(z.byName) >= maxCachedZones {
		z.byName = map[string]*time.Location{}
	}
	loc = loadLocation(id)
	z.byName[strings.Clone(id)] = loc
	return loc
}

func loadLocation(id string) *time.Location {
	if _, rest, ok := strings.Cut(windowsZones, "\n"+id+"="); ok {
		id, _, _ = strings.Cut(rest, "\n")
	}
	names := strings.Split(id, "/")
	for n := min(len(names), 3); n >= min(len(names), 2); n-- {
		name := strings.Join(names[len(names)-n:], "/")
		if loc, err := time.LoadLocation(strings.Clone(name)); err == nil && name != "" && name != "Local" {
			return loc
		}
	}
	return nil
}

// A zone is one that is known by name, or else the rules that its file brings.
type timeZone struct {
	loc         *time.Location
	observances []observance
}

// A season is a STANDARD or DAYLIGHT of a VTIMEZONE.
type observance struct {
	offsetFrom, offsetTo time.Duration // ahead of UTC, before and in it
	start                time.Time     // on the wall, as the others
	onsetDates           []time.Time
	rules                []rrule.Rule
}

// utcOffset returns how far the wall is ahead of UTC at a moment.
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

// lastOnset returns when the season last began, at a time on the wall or before.
func (s observance) lastOnset(wall time.Time, budget *rrule.Budget) (last time.Time, ok bool) {
	last = s.start
	for _, t := range s.onsetDates {
		if t.After(last) && !t.After(wall) {
			last = t
		}
	}
	for _, r := range s.rules {
		end := wall
		if !r.Until.IsZero() && r.Until.Before(end) {
			end = r.Until
		}
		for t := range r.Between(s.start, end.AddDate(-1, 0, -14), end, budget) {
			if t.After(last) {
				last = t
			}
		}
	}
	return last, !last.After(wall)
}

// toInstant returns when the wall shows a time. Of one that it shows twice the first is meant, and
// one that it skips is read by the clock before the change (RFC 5545 §3.3.5).
func (z *timeZone) toInstant(wall time.Time, budget *rrule.Budget) time.Time {
	before, after := z.utcOffset(wall.Add(-day), budget), z.utcOffset(wall.Add(day), budget)
	if before != after && z.utcOffset(wall.Add(-before), budget) != before && z.utcOffset(wall.Add(-after), budget) == after {
		return wall.Add(-after)
	}
	return wall.Add(-before)
}

// parseObservances reads a VTIMEZONE.
func parseObservances(p *contentline.Component) (all []observance) {
	for _, child := range p.Children {
		from, ok1 := parseUTCOffset(child.Get("TZOFFSETFROM").Text())
		to, ok2 := parseUTCOffset(child.Get("TZOFFSETTO").Text())
		start, ok3 := parseDateTime(child.Get("DTSTART").Text(), nil)
		if !ok1 || !ok2 || !ok3 {
			continue
		}
		s := observance{offsetFrom: from, offsetTo: to, start: start.wallClock}
		s.rules, _ = parseRules(child, &timeZone{loc: time.FixedZone("", int(from.Seconds()))})
		for _, l := range child.GetAll("RDATE") {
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

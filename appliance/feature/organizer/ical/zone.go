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

// maxZones is more than IANA has names.
const maxZones = 1000

// Zones finds time zones by their names, and has all events share them. The zero value is ready.
type Zones struct {
	mu    sync.Mutex // guards known
	known map[string]*time.Location
}

// Named returns the zone that a TZID names, nil when it is unknown. It takes the names of IANA, also
// behind a path as in "/mozilla.org/20050126_1/Europe/Berlin", and those of Windows.
func (z *Zones) Named(id string) *time.Location {
	z.mu.Lock()
	defer z.mu.Unlock()
	loc, ok := z.known[id]
	if ok || len(id) > 200 {
		return loc
	}
	if z.known == nil || len(z.known) >= maxZones {
		z.known = map[string]*time.Location{}
	}
	loc = load(id)
	z.known[strings.Clone(id)] = loc
	return loc
}

func load(id string) *time.Location {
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
type zone struct {
	loc     *time.Location
	seasons []season
}

// A season is a STANDARD or DAYLIGHT of a VTIMEZONE.
type season struct {
	from, to time.Duration // ahead of UTC, before and in it
	start    time.Time     // on the wall, as the others
	dates    []time.Time
	rules    []rrule.Rule
}

// ahead returns how far the wall is ahead of UTC at a moment.
func (z *zone) ahead(t time.Time, budget *rrule.Budget) time.Duration {
	if z.loc != nil {
		_, seconds := t.In(z.loc).Zone()
		return time.Duration(seconds) * time.Second
	}
	ahead, latest, found := z.seasons[0].from, time.Time{}, false
	for _, s := range z.seasons {
		if !budget.Spend(1 + len(s.dates)) {
			break
		}
		if began, ok := s.lastBegan(t.UTC().Add(s.from), budget); ok && (!found || began.After(latest)) {
			ahead, latest, found = s.to, began, true
		}
	}
	return ahead
}

// lastBegan returns when the season last began, at a time on the wall or before.
func (s season) lastBegan(wall time.Time, budget *rrule.Budget) (last time.Time, ok bool) {
	last = s.start
	for _, t := range s.dates {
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

// moment returns when the wall shows a time. Of one that it shows twice the first is meant, and
// one that it skips is read by the clock before the change (RFC 5545 §3.3.5).
func (z *zone) moment(wall time.Time, budget *rrule.Budget) time.Time {
	before, after := z.ahead(wall.Add(-day), budget), z.ahead(wall.Add(day), budget)
	if before != after && z.ahead(wall.Add(-before), budget) != before && z.ahead(wall.Add(-after), budget) == after {
		return wall.Add(-after)
	}
	return wall.Add(-before)
}

// seasonsOf reads a VTIMEZONE.
func seasonsOf(p *contentline.Part) (all []season) {
	for _, in := range p.Parts {
		from, ok1 := readOffset(in.Get("TZOFFSETFROM").Text())
		to, ok2 := readOffset(in.Get("TZOFFSETTO").Text())
		start, ok3 := readStamp(in.Get("DTSTART").Text(), nil)
		if !ok1 || !ok2 || !ok3 {
			continue
		}
		s := season{from: from, to: to, start: start.wall}
		s.rules, _ = rulesOf(in, &zone{loc: time.FixedZone("", int(from.Seconds()))})
		for _, l := range in.All("RDATE") {
			for text := range strings.SplitSeq(l.Value, ",") {
				if d, ok := readStamp(text, nil); ok {
					s.dates = append(s.dates, d.wall)
				}
			}
		}
		all = append(all, s)
	}
	return all
}

func readOffset(text string) (time.Duration, bool) {
	for _, layout := range []string{"-0700", "-070000", "-07:00"} {
		if t, err := time.Parse(layout, text); err == nil {
			_, seconds := t.Zone()
			return time.Duration(seconds) * time.Second, true
		}
	}
	return 0, false
}

package ical

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// Joiner combines the calendars of single events into one calendar, in which each TZID can have
// only one definition. The caller passes every calendar to [Joiner.Scan], and then again to
// [Joiner.Components]. A Joiner keeps only the time zones in memory.
//
// If events define a TZID differently and it names a region, such as Europe/Berlin, the definition
// is generated from the time zone database. Clients recognize such names, so they must not change.
// Any other TZID gets a number for each further definition, as in "Custom (2)".
type Joiner struct {
	zones      *ZoneCache
	names      map[zoneVariant]string // the TZID in the result
	taken      map[string]bool        // the values of names
	renamed    map[string]int         // how many numbered names have been tried for each TZID
	pending    []*contentline.Component
	memorySize int
}

// zoneVariant is a TZID together with a hash of the rules that an event gives for it.
type zoneVariant struct{ id, rules string }

// NewJoiner returns a Joiner that has seen no calendar.
func NewJoiner(zones *ZoneCache) *Joiner {
	return &Joiner{zones: zones, names: map[zoneVariant]string{}, taken: map[string]bool{}, renamed: map[string]int{}}
}

// MemorySize estimates the number of bytes that the Joiner holds.
func (j *Joiner) MemorySize() int { return j.memorySize }

// Scan records the time zones that a calendar defines.
func (j *Joiner) Scan(calendar *contentline.Component) {
	for _, child := range calendar.Children {
		if child.Name == "VTIMEZONE" {
			j.addZone(child)
		}
	}
}

// Components returns the components to write for a calendar, which it modifies. They start with all
// time zones that no earlier call has returned.
func (j *Joiner) Components(calendar *contentline.Component) []*contentline.Component {
	var entries []*contentline.Component
	names := map[string]string{}
	for _, child := range calendar.Children {
		if child.Name == "VTIMEZONE" {
			names[definedTZID(child)] = j.addZone(child)
		} else {
			entries = append(entries, child)
		}
	}
	replaceTZIDs(entries, names)
	all := append(j.pending, entries...)
	j.pending = nil
	return all
}

// addZone records a VTIMEZONE and returns its TZID in the result.
func (j *Joiner) addZone(zone *contentline.Component) string {
	id := definedTZID(zone)
	variant := zoneVariant{id, (&contentline.Component{Children: zone.Children}).ContentHash()}
	if name, ok := j.names[variant]; ok {
		return name
	}
	name := id
	if loc := j.zones.Lookup(id); j.taken[id] && loc != nil && isRegionName(id, loc) {
		j.useDatabaseRules(id, loc)
	} else {
		for ; j.taken[name]; j.renamed[id]++ {
			name = fmt.Sprintf("%s (%d)", id, j.renamed[id]+2)
		}
		j.addPending(zone, name)
	}
	j.names[variant], j.taken[name] = name, true
	j.memorySize += 200 + 2*len(id)
	return name
}

func (j *Joiner) addPending(zone *contentline.Component, name string) {
	text := zone.Bytes()
	copies, _ := contentline.Parse(text, len(text)) // unlike a clone, this does not keep the event's whole file in memory
	for _, c := range copies {
		if definedTZID(c) != name {
			c.SetProperty("TZID", contentline.Escape(name))
		}
		j.pending = append(j.pending, c)
	}
	j.memorySize += 4 * len(text)
}

// useDatabaseRules replaces the rules of a time zone that has not been written yet by those of loc.
func (j *Joiner) useDatabaseRules(id string, loc *time.Location) {
	if i := slices.IndexFunc(j.pending, func(z *contentline.Component) bool { return definedTZID(z) == id }); i >= 0 {
		j.pending[i].Children = newVTimezone(loc, time.Date(1971, 1, 1, 0, 0, 0, 0, time.UTC)).Children
	}
}

func replaceTZIDs(components []*contentline.Component, names map[string]string) {
	for _, c := range components {
		for i, p := range c.Props {
			if id := p.ParamValue("TZID"); id != "" && names[id] != "" && names[id] != id {
				c.Props[i] = p.WithoutParams("TZID")
				c.Props[i].RawParams += `;TZID="` + names[id] + `"`
			}
		}
		replaceTZIDs(c.Children, names)
	}
}

// definedTZID returns the name of a VTIMEZONE, without the quotes that some programs add.
func definedTZID(zone *contentline.Component) string {
	return strings.Trim(zone.FirstProperty("TZID").Text(), `"`)
}

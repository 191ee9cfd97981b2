package ical

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// zoneTransition is a change of a zone's offset from UTC.
type zoneTransition struct {
	wallClockBefore      time.Time // wall-clock time just before the change, expressed as UTC
	offsetFrom, offsetTo int       // offsets in seconds
	name                 string
	isDaylight           bool
	recurrenceRule       string // the RRULE by which the change repeats, if any
}

// newVTimezone returns a VTIMEZONE component (RFC 5545 §3.6.5) that describes loc from 1 January of
// the year since.Year()-1 onwards. Offset changes that repeat every year become rules without an
// end. Other changes are listed one by one.
func newVTimezone(loc *time.Location, since time.Time) *contentline.Component {
	first := time.Date(since.Year()-1, 1, 1, 0, 0, 0, 0, loc)
	last := time.Date(max(since.Year(), 2040)+28, 1, 1, 0, 0, 0, 0, loc) // weekdays repeat after 28 years
	all := foldYearlyTransitions(listTransitions(first, last), last.Year()-1)
	if len(all) == 0 || all[0].wallClockBefore.Year() >= since.Year() {
		name, offset := first.Zone()
		all = slices.Insert(all, 0, zoneTransition{wallClockBefore: time.Date(min(first.Year(), 1970), 1, 1, 0, 0, 0, 0, time.UTC), offsetFrom: offset, offsetTo: offset, name: name})
	}
	zone := &contentline.Component{Name: "VTIMEZONE"}
	zone.SetProperty("TZID", loc.String())
	for _, t := range all {
		zone.Children = append(zone.Children, t.observance())
	}
	return zone
}

// listTransitions returns the changes of first's zone between first and last.
func listTransitions(first, last time.Time) (all []zoneTransition) {
	for at := first; ; {
		_, end := at.ZoneBounds()
		if end.IsZero() || !end.Before(last) {
			return all
		}
		if !end.After(at) { // ZoneBounds does not advance on the last day of a leap year
			end = at.Add(day)
		}
		_, from := at.Zone()
		if name, to := end.Zone(); to != from {
			all = append(all, zoneTransition{wallClockBefore: end.UTC().Add(time.Duration(from) * time.Second), offsetFrom: from, offsetTo: to, name: name, isDaylight: to > from})
		}
		at = end
	}
}

// foldYearlyTransitions shortens the list all if the zone changes to and from daylight saving time
// every year until lastYear. It keeps only the first instance of each of those two changes and
// gives it a yearly RRULE. If the zone has no such pattern, the list is returned unchanged.
func foldYearlyTransitions(all []zoneTransition, lastYear int) []zoneTransition {
	n := len(all)
	if n < 2 || all[n-2].wallClockBefore.Year() != lastYear {
		return all
	}
	folded := slices.Clone(all)
	for _, last := range []int{n - 1, n - 2} {
		first, low, high := last, all[last].wallClockBefore.Day(), all[last].wallClockBefore.Day()
		for ; first >= 2 && all[first-2].isYearBefore(all[first]); first -= 2 {
			d := all[first-2].wallClockBefore.Day()
			if max(high, d)-min(low, d) > 6 {
				break
			}
			low, high, folded[first] = min(low, d), max(high, d), zoneTransition{}
		}
		if high-low != 6 {
			return all
		}
		folded[first].recurrenceRule = yearlyRule(all[first].wallClockBefore, low)
	}
	return slices.DeleteFunc(folded, func(t zoneTransition) bool { return t.wallClockBefore.IsZero() })
}

// isYearBefore reports whether t is the same change as next, one year earlier.
func (t zoneTransition) isYearBefore(next zoneTransition) bool {
	const pattern = "Jan Mon 15:04:05"
	return t.offsetFrom == next.offsetFrom && t.offsetTo == next.offsetTo && t.wallClockBefore.Year()+1 == next.wallClockBefore.Year() && t.wallClockBefore.Format(pattern) == next.wallClockBefore.Format(pattern)
}

// yearlyRule returns the rule for the weekday of wall that falls on or after firstDay of its month.
func yearlyRule(wall time.Time, firstDay int) string {
	rule := fmt.Sprintf("FREQ=YEARLY;BYMONTH=%d;BYDAY=", wall.Month())
	switch d := firstDay; {
	case d%7 == 1:
		return rule + fmt.Sprint(d/7+1) + weekdayCode(wall)
	case time.Date(wall.Year(), wall.Month(), d+7, 0, 0, 0, 0, time.UTC).Day() == 1:
		return rule + "-1" + weekdayCode(wall)
	default:
		return rule + weekdayCode(wall) + fmt.Sprintf(";BYMONTHDAY=%d,%d,%d,%d,%d,%d,%d", d, d+1, d+2, d+3, d+4, d+5, d+6)
	}
}

func weekdayCode(t time.Time) string { return strings.ToUpper(t.Weekday().String()[:2]) }

func (t zoneTransition) observance() *contentline.Component {
	p := &contentline.Component{Name: "STANDARD"}
	if t.isDaylight {
		p.Name = "DAYLIGHT"
	}
	p.SetProperty("DTSTART", t.wallClockBefore.Format(dateTimeLayout))
	p.SetProperty("TZOFFSETFROM", formatUTCOffset(t.offsetFrom))
	p.SetProperty("TZOFFSETTO", formatUTCOffset(t.offsetTo))
	p.SetProperty("TZNAME", t.name)
	if t.recurrenceRule != "" {
		p.SetProperty("RRULE", t.recurrenceRule)
	}
	return p
}

func formatUTCOffset(seconds int) string {
	return strings.TrimSuffix(time.Unix(0, 0).In(time.FixedZone("", seconds)).Format("-070000"), "00")
}

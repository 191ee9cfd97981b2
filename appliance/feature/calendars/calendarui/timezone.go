package calendarui

import (
	"os"
	"strings"
	"time"

	"redhen/appliance/account/cookie"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/i18n/userinput"
)

// userTimeZone returns the time zone in which the page shows times. That is the zone in the form
// field "zone", so that a form is read in the zone in which it was shown. Without that field it is
// the zone that a script has stored in a cookie, or else that of the box.
func (or *organizerRequest) userTimeZone() *time.Location {
	name := or.R.PostForm.Get("zone")
	if c, err := or.R.Cookie(cookie.TimeZoneName); err == nil && name == "" {
		name = c.Value
	}
	if loc, err := time.LoadLocation(name); err == nil && name != "" {
		return loc
	}
	return or.boxTimeZone()
}

// boxTimeZone returns the time zone of the box, under its IANA name if that can be found.
func (or *organizerRequest) boxTimeZone() *time.Location {
	loc := or.Now().Location()
	if loc.String() != "Local" {
		return loc
	}
	target, _ := os.Readlink("/etc/localtime") // without the link, the zone has no name
	if _, name, ok := strings.Cut(target, "zoneinfo/"); ok {
		if named, err := time.LoadLocation(name); err == nil {
			return named
		}
	}
	return loc
}

// editOptions returns the zones and the time for a change to an event. New times are written in the
// box's zone. A box that runs in UTC or in an unnamed zone has not been told where it is, so the
// user's zone is used instead.
func (or *organizerRequest) editOptions() ical.EditOptions {
	opt := ical.EditOptions{ViewerZone: or.userTimeZone(), HomeZone: or.boxTimeZone(), Now: or.Now()}
	if isUTC(opt.HomeZone) || opt.HomeZone.String() == "Local" {
		opt.HomeZone = opt.ViewerZone
	}
	if isUTC(opt.HomeZone) {
		opt.HomeZone = time.UTC
	}
	return opt
}

// isUTC reports whether loc is UTC under any of its names.
func isUTC(loc *time.Location) bool {
	name, _ := time.Unix(0, 0).In(loc).Zone()
	return name == "UTC"
}

// timeZoneLabel returns the display name of t's time zone: its city, or else its abbreviation.
func timeZoneLabel(t time.Time) string {
	name := t.Location().String()
	if i := strings.LastIndex(name, "/"); i >= 0 && !strings.HasPrefix(name, "Etc/") {
		return strings.ReplaceAll(name[i+1:], "_", " ")
	}
	return t.Format("MST")
}

// startOfDay returns the first moment of the day that is the given number of days after t. Where a
// daylight saving transition skips midnight, [time.Date] may return the previous evening, which
// this function corrects.
func startOfDay(t time.Time, days int) time.Time {
	noon := time.Date(t.Year(), t.Month(), t.Day()+days, 12, 0, 0, 0, t.Location())
	first := time.Date(noon.Year(), noon.Month(), noon.Day(), 0, 0, 0, 0, t.Location())
	if first.Day() != noon.Day() {
		return first.Add(time.Hour)
	}
	return first
}

// startOfWeek returns the first moment of the Monday on or before t.
func startOfWeek(t time.Time) time.Time { return startOfDay(t, -(int(t.Weekday())+6)%7) }

// parseDay returns the first moment of a date such as "2026-03-29" in loc.
func parseDay(text string, loc *time.Location) (day time.Time, ok bool) {
	d, ok := userinput.Date(text)
	return startOfDay(time.Date(d.Year(), d.Month(), d.Day(), 12, 0, 0, 0, loc), 0), ok
}

// requestedDay returns the start of the day in the named query parameter. Without a valid date, it
// returns the start of the day of now.
func (or *organizerRequest) requestedDay(param string, now time.Time) time.Time {
	if day, ok := parseDay(or.query.Get(param), now.Location()); ok {
		return day
	}
	return startOfDay(now, 0)
}

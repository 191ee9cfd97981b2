package rewind

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"redhen/appliance/i18n/userinput"
)

// ErrBadTime means that [ParseTime] does not understand a text.
var ErrBadTime = errors.New(`specify a time such as 2h, "yesterday 14:00", "2026-12-28 14:02" or 2026-12-28T13:02:00Z`)

// ParseTime parses a time as people type it, ignoring case and extra spaces:
//
//   - an age: "2h", "1h30m", "90 minutes ago", "1.5 days";
//   - a day, a time of day, or both: "yesterday 14:00", "monday 2pm", "2026-12-28 14:02", "14:02";
//   - RFC 3339.
//
// Days and times are in the zone of now. A day alone means its start. A time of day or a weekday
// alone means its last occurrence.
func ParseTime(text string, now time.Time) (time.Time, error) {
	text = userinput.Normalize(text)
	if t, err := time.Parse(time.RFC3339, strings.ToUpper(strings.Replace(text, " ", "t", 1))); err == nil {
		return t, nil
	}
	if age, err := userinput.Duration(strings.TrimSuffix(text, " ago")); err == nil && strings.Trim(text, "+-0") != "" {
		return now.Add(-age), nil
	}
	if t, ok := atTimeOfDay(now, 0, text); ok && text != "" {
		if t.After(now) {
			t, _ = atTimeOfDay(now, 1, text)
		}
		return t, nil
	}
	const dateLen = len(time.DateOnly)
	if len(text) > dateLen && text[dateLen] == 't' && text[4] == '-' {
		text = text[:dateLen] + " " + text[dateLen+1:]
	}
	day, clock, _ := strings.Cut(text, " ")
	base, daysBack, ok := parseDay(strings.TrimSuffix(day, ","), now)
	if t, isClock := atTimeOfDay(base, daysBack, strings.TrimPrefix(clock, "at ")); ok && isClock {
		if t.After(now) && isWeekday(day, now.Weekday()) {
			t = t.AddDate(0, 0, -7)
		}
		return t, nil
	}
	return time.Time{}, ErrBadTime
}

// parseDay returns a day as a number of days before the day of base.
func parseDay(text string, now time.Time) (base time.Time, daysBack int, ok bool) {
	for back := range 7 {
		if back == 0 && text == "today" || back == 1 && text == "yesterday" || isWeekday(text, (now.Weekday()+7-time.Weekday(back))%7) {
			return now, back, true
		}
	}
	t, ok := userinput.Date(text)
	return time.Date(t.Year(), t.Month(), t.Day(), 12, 0, 0, 0, now.Location()), 0, ok
}

func isWeekday(text string, d time.Weekday) bool {
	return len(text) >= 3 && strings.HasPrefix(strings.ToLower(d.String()), text)
}

// atTimeOfDay returns the time of day in clock, or midnight if it is empty, on an earlier day.
func atTimeOfDay(base time.Time, daysBack int, clock string) (time.Time, bool) {
	t, ok := userinput.TimeOfDay(cmp.Or(clock, "0:00"))
	return time.Date(base.Year(), base.Month(), base.Day()-daysBack, t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), base.Location()), ok
}

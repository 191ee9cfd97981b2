package rewind

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// ErrBadTime means that [ParseTime] does not understand a text.
var ErrBadTime = errors.New(`specify a time such as 2h, "yesterday 14:00", "2026-12-28 14:02" or 2026-12-28T13:02:00Z`)

// agePart matches the first part of an age such as "1 day 2,5 hours".
var agePart = regexp.MustCompile(`^(\d{1,7}(?:[.,]\d{1,2})?) ?(w|weeks?|d|days?|h|hrs?|hours?|m|mins?|minutes?|s|secs?|seconds?)(?: |$|(\d))`)

// ParseTime parses a time as people type it, ignoring case and extra spaces:
//
//   - an age: "2h", "1h30m", "90 minutes ago", "1.5 days";
//   - a day, a time of day, or both: "yesterday 14:00", "monday 2pm", "2026-12-28 14:02", "14:02";
//   - RFC 3339.
//
// Days and times are in the zone of now. A day alone means its start. A time of day or a weekday
// alone means its last occurrence.
func ParseTime(text string, now time.Time) (time.Time, error) {
	text = strings.ToLower(strings.Join(strings.Fields(text), " "))
	if t, err := time.Parse(time.RFC3339, strings.ToUpper(strings.Replace(text, " ", "t", 1))); err == nil {
		return t, nil
	}
	if age, ok := parseAge(strings.TrimSuffix(text, " ago")); ok {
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

func parseAge(text string) (age time.Duration, ok bool) {
	const day = 24 * time.Hour
	units := map[byte]time.Duration{'w': 7 * day, 'd': day, 'h': time.Hour, 'm': time.Minute, 's': time.Second}
	for text != "" {
		m := agePart.FindStringSubmatch(text)
		if m == nil {
			return 0, false
		}
		n, _ := strconv.ParseFloat(strings.Replace(m[1], ",", ".", 1), 64) // the pattern admits only numbers
		age = time.Duration(min(float64(age)+n*float64(units[m[2][0]]), float64(100*365*day)))
		text, ok = text[len(m[0])-len(m[3]):], true
	}
	return age, ok
}

// parseDay returns a day as a number of days before the day of base.
func parseDay(text string, now time.Time) (base time.Time, daysBack int, ok bool) {
	for back := range 7 {
		if back == 0 && text == "today" || back == 1 && text == "yesterday" || isWeekday(text, (now.Weekday()+7-time.Weekday(back))%7) {
			return now, back, true
		}
	}
	for _, layout := range []string{"2006-1-2", "2.1.2006"} {
		if t, err := time.Parse(layout, text); err == nil {
			return time.Date(t.Year(), t.Month(), t.Day(), 12, 0, 0, 0, now.Location()), 0, true
		}
	}
	return now, 0, false
}

func isWeekday(text string, d time.Weekday) bool {
	return len(text) >= 3 && strings.HasPrefix(strings.ToLower(d.String()), text)
}

// atTimeOfDay returns the time of day in clock, or midnight if it is empty, on an earlier day.
func atTimeOfDay(base time.Time, daysBack int, clock string) (time.Time, bool) {
	for _, layout := range []string{"", "15:04", "15:04:05", "3pm", "3 pm", "3:04pm", "3:04 pm"} {
		if t, err := time.Parse(layout, clock); err == nil {
			return time.Date(base.Year(), base.Month(), base.Day()-daysBack, t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), base.Location()), true
		}
	}
	return time.Time{}, false
}

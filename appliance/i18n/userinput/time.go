package userinput

import (
	"regexp"
	"strings"
	"time"

	"redhen/appliance/i18n"
)

// durationPart matches the first part of a duration such as "1 day, 2,5 hours".
var durationPart = regexp.MustCompile(`^([\d.,' ]*\d) ?(w|weeks?|d|days?|h|hrs?|hours?|m|mins?|minutes?|s|secs?|seconds?)(?:,? |$|(\d))`)

// Duration parses a duration in English, such as "90s", "1h30m", "1,5 hours" or "2 weeks 1 day". It
// accepts every duration that [time.ParseDuration] does, except a negative one.
func Duration(text string) (total time.Duration, err error) {
	const day = 24 * time.Hour
	units := map[byte]time.Duration{'w': 7 * day, 'd': day, 'h': time.Hour, 'm': time.Minute, 's': time.Second}
	rest := Normalize(text)
	if d, err := time.ParseDuration(rest); err == nil && d >= 0 {
		return d, nil
	}
	if strings.HasPrefix(rest, "-") {
		return 0, refuse("input.negative", text)
	}
	for {
		m := durationPart.FindStringSubmatch(rest)
		if m == nil {
			return 0, refuse("input.not-duration", text)
		}
		value, _, err := parseNumber(i18n.English(), m[1])
		if err != nil {
			return 0, err
		}
		part, err := scale(text, value, int64(units[m[2][0]]))
		if total += time.Duration(part); err != nil || total > maxValue {
			return 0, refuse("input.too-large", text)
		}
		if rest = rest[len(m[0])-len(m[3]):]; rest == "" {
			return total, nil
		}
	}
}

// Date parses a date such as "2026-12-28" or "28.12.2026", and returns its start in UTC. It refuses
// "12/11/2026", whose month depends on the country, and the year 0026, which a browser's date field
// sends for "26".
func Date(text string) (time.Time, bool) {
	t, ok := parseLayouts(text, "2006-1-2", "2006/1/2", "2.1.2006", "2. 1. 2006")
	return t, ok && t.Year() >= 1000
}

// TimeOfDay parses a time such as "14:30", "14.30" or "2:30 pm". Only the clock of the result is
// meaningful.
func TimeOfDay(text string) (time.Time, bool) {
	return parseLayouts(text, "15:04", "15:04:05", "15.04", "3pm", "3 pm", "3:04pm", "3:04 pm")
}

func parseLayouts(text string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, Normalize(text)); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

package photometa

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	// datePattern matches the dates of Exif, IPTC and ISO 8601, with the separators and the missing
	// zeros that some writers use. The groups are the six numbers and the remaining text.
	datePattern = regexp.MustCompile(`^(\d{4})(?:[-:/. ]? ?(\d\d?)(?:[-:/. ]? ?(\d\d?)` +
		`(?:[-:_T ]*(\d\d?)[-:. ]? ?(\d\d?)(?:[-:. ]? ?(\d\d?)(?:[.,]\d+)?)?)?)?)?(.*)$`)
	utcOffsetPattern = regexp.MustCompile(`([+-])(\d\d):?(\d\d)$`)
)

// wordDateLayouts are the forms of a date with an English month name. PNG recommends the first two.
var wordDateLayouts = []string{
	"Mon, 2 Jan 2006 15:04:05", "2 Jan 2006 15:04:05", "Mon 2 Jan 2006 3:04:05 PM", "Mon 2 Jan 2006 15:04:05", "Mon Jan 2 15:04:05 2006",
}

// parseDate parses a capture date, which may be as short as a year and may end in a UTC offset. The
// source of the result says how precise the date is. parseDate returns the zero Date if the text is
// invalid or a placeholder.
func parseDate(text string) Date {
	text, offset := cutUTCOffset(rewriteWordDate(strings.TrimSpace(text)))
	match := datePattern.FindStringSubmatch(text)
	if match == nil {
		return Date{}
	}
	var n [6]int
	for i := range n {
		n[i], _ = strconv.Atoi(match[i+1]) // a missing number counts as zero
	}
	year, month, day, hour, minute, second := n[0], n[1], n[2], n[3], n[4], n[5]
	suffix := strings.TrimSpace(match[7])
	d := Date{Source: DateFromCapture}
	switch {
	case month == 0 || day == 0: // IPTC writes an unknown month or day as 00
		if strings.Trim(suffix, ": ") != "" {
			return Date{}
		}
		d.Source, month, day, hour, minute, second = DateFromCaptureYear, max(month, 1), 1, 12, 0, 0
	case match[4] == "" || hour > 24 || minute > 59 || second > 60:
		d.Source, hour, minute, second = DateFromCaptureDay, 12, 0, 0
	default:
		// Some Android phones write the hour after midnight as 24.
		d.UTCOffset, hour = offset, to24Hour(hour%24, suffix)
	}
	t := time.Date(year, time.Month(month), day, hour, minute, min(second, 59), 0, time.UTC)
	// A clock always gives a time of day, so a date such as "1970" is not a placeholder.
	if int(t.Month()) != month || !isPlausibleYear(year) || d.hasTimeOfDay() && !isPlausibleDate(t) {
		return Date{}
	}
	d.Unix = t.Unix()
	return d
}

// rewriteWordDate rewrites a date in one of the wordDateLayouts with numbers only. It returns any
// other text unchanged.
func rewriteWordDate(text string) string {
	words := strings.Fields(text)
	for _, layout := range wordDateLayouts {
		if n := strings.Count(layout, " ") + 1; n <= len(words) {
			if t, err := time.Parse(layout, strings.Join(words[:n], " ")); err == nil {
				return t.Format(time.DateTime) + strings.Join(words[n:], " ")
			}
		}
	}
	return text
}

// to24Hour converts an hour of the 12-hour clock if suffix starts with "AM" or "PM".
func to24Hour(hour int, suffix string) int {
	switch suffix = strings.ToUpper(suffix); {
	case (strings.HasPrefix(suffix, "PM") || strings.HasPrefix(suffix, "P.M")) && 0 < hour && hour < 12:
		return hour + 12
	case (strings.HasPrefix(suffix, "AM") || strings.HasPrefix(suffix, "A.M")) && hour == 12:
		return 0
	}
	return hour
}

// cutUTCOffset removes an offset such as "+02:00", "-0530" or "Z" from the end of text. The offset
// is zero if there is none.
func cutUTCOffset(text string) (rest string, offset UTCOffset) {
	if before, ok := strings.CutSuffix(text, "Z"); ok {
		return before, NewUTCOffset(0)
	}
	match := utcOffsetPattern.FindStringSubmatch(text)
	if match == nil {
		return text, 0
	}
	east, _ := time.ParseDuration(match[1] + match[2] + "h" + match[3] + "m") // always valid
	return strings.TrimSuffix(text, match[0]), NewUTCOffset(east)
}

// parseUTCOffset returns the offset at the end of text, or zero if there is none.
func parseUTCOffset(text string) UTCOffset {
	_, offset := cutUTCOffset(text)
	return offset
}

// androidPlaceholder is the constant that the camera drivers of many Android phones write as a date
// (github.com/mapillary/mapillary_issues/issues/2438).
var androidPlaceholder = time.Date(2002, 12, 8, 12, 0, 0, 0, time.UTC)

// isPlausibleDate reports whether t can be a real capture time. It rejects Android's placeholder,
// and a timestamp of zero under the epochs of Unix, QuickTime and Windows (OLE) in any time zone.
func isPlausibleDate(t time.Time) bool {
	const unixEpoch, quickTimeEpoch, oleEpoch = 0, -2082844800, -2209161600
	for _, epoch := range []int64{unixEpoch, quickTimeEpoch, oleEpoch} {
		if since := t.Sub(time.Unix(epoch, 0)); -12*time.Hour <= since && since < 24*time.Hour {
			return false
		}
	}
	// Converting a zero timestamp between the two epochs once too often gives a time in January 2036.
	if t.Sub(time.Unix(-quickTimeEpoch, 0)).Abs() <= time.Minute {
		return false
	}
	return isPlausibleYear(t.Year()) && !t.Equal(androidPlaceholder)
}

// isPlausibleYear rejects years before the first photograph and in the far future.
func isPlausibleYear(year int) bool { return 1826 <= year && year < 2100 }

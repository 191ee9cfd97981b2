package i18n

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// JoinList joins names as people do: "a, b and c".
func (tr *Translator) JoinList(names []string) string {
	switch last := len(names) - 1; last {
	case -1:
		return tr.Translate("list.none")
	case 0:
		return names[0]
	default:
		return tr.Translate("list.and", "rest", strings.Join(names[:last], tr.Translate("list.comma")+" "), "last", names[last])
	}
}

// Number writes small numbers as words.
func (tr *Translator) Number(n int) string {
	if key := fmt.Sprint("number.", n); tr.HasMessage(key) {
		return tr.Translate(key)
	}
	return fmt.Sprint(n)
}

// FormatCount gives a number its noun, "count.NOUN": "1 house", "3 houses".
func (tr *Translator) FormatCount(n int, noun string) string {
	return tr.Translate("count."+noun, "n", n)
}

// PairingPictureName names one of the pictures that two people compare, by its English name; see
// package pair. Each line "pictures.ROW" has them in the same order.
func (tr *Translator) PairingPictureName(name string) string {
	for row := 1; row <= 16; row++ {
		key := fmt.Sprint("pictures.", row)
		names := strings.Split(English().Translate(key), ", ")
		if at, translated := slices.Index(names, name), strings.Split(tr.Translate(key), ", "); at >= 0 && at < len(translated) {
			return translated[at]
		}
	}
	return name
}

// FormatDuration tells a duration roughly: "5 minutes", "3 hours", "2 days".
func (tr *Translator) FormatDuration(d time.Duration) string {
	d = d.Abs()
	switch {
	case d < time.Minute:
		return tr.Translate("span.short")
	case d < time.Hour:
		return tr.FormatCount(int(d.Minutes()), "minute")
	case d < 48*time.Hour:
		return tr.FormatCount(int(d.Hours()+0.5), "hour")
	}
	return tr.FormatCount(int(d.Hours()/24), "day")
}

// FormatRelativeTime tells a moment as people do: "14:02", "yesterday 14:02", "tomorrow 14:02", "Tuesday 14:02",
// "12 Nov", "12 Nov 2024"; in now's location.
func (tr *Translator) FormatRelativeTime(t, now time.Time) string {
	t = t.In(now.Location())
	clock := t.Format("15:04")
	switch days := daysAgo(t, now); {
	case days == 0:
		return clock
	case days == 1:
		return tr.Translate("when.yesterday", "time", clock)
	case days == -1:
		return tr.Translate("when.tomorrow", "time", clock)
	case days > 1 && days < 7:
		return tr.Translate("when.weekday", "day", tr.weekdayName(t), "time", clock)
	}
	return tr.formatDateWithOptionalYear(t, now)
}

// FormatRelativeDay tells on which day a moment was, as a title: "Today", "Tuesday", "12 Nov".
func (tr *Translator) FormatRelativeDay(t, now time.Time) string {
	t = t.In(now.Location())
	switch days := daysAgo(t, now); {
	case days == 0:
		return tr.Translate("when.day.today")
	case days == 1:
		return tr.Translate("when.day.yesterday")
	case days > 1 && days < 7:
		return Capitalize(tr.weekdayName(t))
	}
	return tr.formatDateWithOptionalYear(t, now)
}

// FormatDate tells a day of this year or the next: "12 November".
func (tr *Translator) FormatDate(t time.Time) string {
	return tr.Translate("when.date", "day", t.Day(), "month", tr.Translate(fmt.Sprint("month.long.", int(t.Month()))))
}

// FormatLongDate is the same with the year.
func (tr *Translator) FormatLongDate(t time.Time) string {
	return tr.Translate("when.date.year", "day", t.Day(), "month", tr.Translate(fmt.Sprint("month.long.", int(t.Month()))), "year", t.Year())
}

// FormatShortDate tells a day of this year: "12 Nov".
func (tr *Translator) FormatShortDate(t time.Time) string {
	return tr.Translate("when.date", "day", t.Day(), "month", tr.shortMonthName(t))
}

func (tr *Translator) formatDateWithOptionalYear(t, now time.Time) string {
	if t.Year() == now.Year() {
		return tr.FormatShortDate(t)
	}
	return tr.Translate("when.date.year", "day", t.Day(), "month", tr.shortMonthName(t), "year", t.Year())
}

func (tr *Translator) shortMonthName(t time.Time) string {
	return tr.Translate(fmt.Sprint("month.", int(t.Month())))
}

func (tr *Translator) weekdayName(t time.Time) string {
	return tr.Translate(fmt.Sprint("weekday.", int(t.Weekday())))
}

func daysAgo(t, now time.Time) int {
	day := func(x time.Time) time.Time { return time.Date(x.Year(), x.Month(), x.Day(), 0, 0, 0, 0, time.UTC) }
	return int(day(now).Sub(day(t)).Hours() / 24)
}

// FormatBytes tells an amount of room: "4.2 GB".
func (tr *Translator) FormatBytes(n int64) string {
	units := []string{"kB", "MB", "GB", "TB", "PB"}
	if n < 1000 {
		return tr.FormatCount(int(n), "byte")
	}
	v, i := float64(n)/1000, 0
	for v >= 999.5 && i < len(units)-1 {
		v, i = v/1000, i+1
	}
	if v < 9.95 {
		return strings.Replace(fmt.Sprintf("%.1f %s", v, units[i]), ".", tr.Translate("number.point"), 1)
	}
	return fmt.Sprintf("%.0f %s", v, units[i])
}

// Capitalize makes the first letter a capital.
func Capitalize(s string) string {
	first, n := utf8.DecodeRuneInString(s)
	if n == 0 {
		return s
	}
	return string(unicode.ToUpper(first)) + s[n:]
}

// EnsureFullStop gives a sentence that has no end a full stop.
func EnsureFullStop(s string) string {
	if strings.HasSuffix(s, ".") || strings.HasSuffix(s, "?") {
		return s
	}
	return s + "."
}

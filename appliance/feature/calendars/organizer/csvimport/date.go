package csvimport

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/provision/text/collation"
)

// DateOrder says how a date such as 3/4/2031 is read.
type DateOrder string

// The date orders. A date that starts with a four-digit year always continues with the month.
const (
	DayFirst   DateOrder = "day-first"
	MonthFirst DateOrder = "month-first"
)

// unknownYear is the year of a date that has none. Apple's address books use the same leap year.
const unknownYear = 1604

const maxDateBytes = 100

var (
	tokenPattern  = regexp.MustCompile(`\d+|[a-z]+`)
	serialPattern = regexp.MustCompile(`^(\d{5}([.,]\d+)?|0[.,]\d+)$`)
	clockPattern  = regexp.MustCompile(`^(\d\d?)(?: ?[:.h]? ?(\d\d)(?:[:.](\d\d)(?:[.,]\d+)?)?)? ?(?:([ap])\.? ?m?\.?|uhr|h)? ?(z|utc|gmt|[+-]\d\d:?\d\d)?$`)
	// clockStartPattern finds the time of day in a cell that may also hold a date.
	clockStartPattern = regexp.MustCompile(`(?:^|[ t])(\d\d?(?::\d\d|h\d*$|(?:\.\d\d)? ?(?:[ap]\.? ?m\b|uhr)))`)
)

// monthPrefixes holds the beginnings of each month's name in the supported languages.
var monthPrefixes = []string{"jan ene gen", "feb fev", "mar mrz maa mrt mae", "apr avr abr", "may mai mei mag", "jun juin giu",
	"jul juil lug", "aug aou ago", "sep set", "oct okt ott", "nov", "dec dez dic"}

func atoi(digits string) int {
	n, _ := strconv.Atoi(digits) // a missing number counts as zero
	return n
}

func fold(text string) string {
	return strings.Join(strings.Fields(collation.FoldForSearch(text[:min(len(text), maxDateBytes)])), " ")
}

// splitDateTime separates a cell into its date and its time of day. Either may be empty.
func splitDateTime(text string) (date, clock string) {
	text = fold(text)
	if serialPattern.MatchString(text) {
		days, fraction, ok := strings.Cut(strings.ReplaceAll(text, ",", "."), ".")
		if ok {
			clock = "0." + fraction + "000"
		}
		return strings.TrimLeft(days, "0"), clock
	}
	if at := clockStartPattern.FindStringSubmatchIndex(text); at != nil {
		return text[:at[0]], text[at[2]:]
	}
	return text, ""
}

// isEmptyDate reports whether text is empty or Outlook's "0/0/00".
func isEmptyDate(text string) bool { return strings.Trim(text, "0/.- ") == "" }

// dateTokens returns the numbers in a date, and the month if it is written as a name. The last name
// counts, because an abbreviated weekday such as "mar." can look like a month.
func dateTokens(text string) (numbers []string, month int) {
	for _, token := range tokenPattern.FindAllString(text, -1) {
		if token[0] <= '9' {
			numbers = append(numbers, token)
			continue
		}
		if slices.Contains([]string{"mardi", "martes", "martedi", "maandag"}, token) {
			continue
		}
		for i, prefixes := range monthPrefixes {
			if slices.ContainsFunc(strings.Fields(prefixes), func(p string) bool { return strings.HasPrefix(token, p) }) {
				month = i + 1
			}
		}
	}
	return numbers, month
}

// parseDateInOrder reads a date from [splitDateTime]. A two-digit year becomes the latest one that
// is not after lastYear.
func parseDateInOrder(text string, order DateOrder, lastYear int) (time.Time, bool) {
	n, month := dateTokens(text)
	var year, day string
	switch count := len(n); {
	case count == 0 || count > 3 || count == 3 && month > 0: // such as the range "3-5 March 2031"
		return time.Time{}, false
	case len(text) == 5 && n[0] == text: // a spreadsheet's serial number
		return time.Date(1899, 12, 30+atoi(text), 0, 0, 0, 0, time.UTC), true
	case count == 1 && len(n[0]) == 8:
		year, month, day = n[0][:4], atoi(n[0][4:6]), n[0][6:]
	case count == 1:
		day = n[0]
	case count == 2 && month > 0 && len(n[0]) == 4:
		year, day = n[0], n[1]
	case count == 2 && month > 0:
		day, year = n[0], n[1]
	case count == 3 && len(n[0]) == 4:
		year, month, day = n[0], atoi(n[1]), n[2]
	case order == MonthFirst || strings.HasPrefix(text, "--"):
		month, day, year = atoi(n[0]), n[1], strings.Join(n[2:], "")
	default:
		day, month, year = n[0], atoi(n[1]), strings.Join(n[2:], "")
	}
	y := cmp.Or(atoi(year), unknownYear)
	if len(year) == 2 {
		y = lastYear - (lastYear-atoi(year))%100
	}
	t := time.Date(y, time.Month(month), atoi(day), 0, 0, 0, 0, time.UTC)
	return t, y >= 1000 && y < 9999 && int(t.Month()) == month && t.Day() == atoi(day)
}

// parseDate reads a date in the table's order, or in the only order in which it is valid.
func (t *Table) parseDate(text string, lastYear int) (time.Time, bool) {
	for _, order := range []DateOrder{t.DateOrder, DayFirst, MonthFirst} {
		if date, ok := parseDateInOrder(text, order, lastYear); ok {
			return date, true
		}
	}
	return time.Time{}, false
}

// parseClock returns the time since midnight. A time with a UTC offset is converted to UTC.
func parseClock(text string) (clock time.Duration, isUTC, ok bool) {
	m := clockPattern.FindStringSubmatch(text)
	if serialPattern.MatchString(text) && text[0] == '0' && (m == nil || text == "0.25" || text == "0.75") { // a fraction of a day
		fraction, err := strconv.ParseFloat(strings.ReplaceAll(text, ",", "."), 64)
		return time.Duration(math.Round(fraction*24*60)) * time.Minute, false, err == nil && fraction < 1
	}
	if m == nil {
		return 0, false, false
	}
	hour, minute, second := atoi(m[1]), atoi(m[2]), atoi(m[3])
	ok = minute < 60 && second < 60 && hour*60+minute <= 24*60
	if m[4] == "p" && hour < 12 {
		hour += 12
	} else if m[4] == "a" && hour == 12 {
		hour = 0
	}
	offset := atoi(strings.ReplaceAll(m[5], ":", ""))
	return time.Duration((hour-offset/100)*3600+(minute-offset%100)*60+second) * time.Second, m[5] != "", ok
}

// dateEvidence collects what the dates of a table reveal about the order of day and month.
type dateEvidence struct {
	dayFirst, monthFirst int    // dates that are valid in only this order
	ambiguous            string // the first date that has two meanings
}

func (e *dateEvidence) observe(c cell) {
	if !strings.HasSuffix(c.field, " date") && c.field != "start" && c.field != "end" && !isContactDate(c.field) {
		return
	}
	text, _ := splitDateTime(c.value)
	a, isDayFirst := parseDateInOrder(text, DayFirst, lastEventYear)
	b, isMonthFirst := parseDateInOrder(text, MonthFirst, lastEventYear)
	switch {
	case isDayFirst && !isMonthFirst:
		e.dayFirst++
	case isMonthFirst && !isDayFirst:
		e.monthFirst++
	case isDayFirst && !a.Equal(b):
		e.ambiguous = cmp.Or(e.ambiguous, text)
	}
}

// decide returns the date order, and an ambiguous date if the order is a guess.
func (e *dateEvidence) decide(looksAmerican bool) (order DateOrder, ambiguous string) {
	switch {
	case e.monthFirst == 0 && (e.dayFirst > 0 || strings.Count(e.ambiguous, ".") >= 2):
		return DayFirst, ""
	case e.dayFirst == 0 && e.monthFirst > 0:
		return MonthFirst, ""
	case e.monthFirst > e.dayFirst, e.monthFirst == e.dayFirst && looksAmerican:
		return MonthFirst, e.ambiguous
	}
	return DayFirst, e.ambiguous
}

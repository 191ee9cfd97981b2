package rrule

import (
	"slices"
	"time"
)

// matchesDay reports whether the day of t satisfies the rule.
func (r *Rule) matchesDay(t time.Time) bool {
	return allowsValue(r.months, int(t.Month())) &&
		(len(r.monthDays) == 0 || allowsPosition(r.monthDays, t.Day(), daysInMonth(t))) &&
		(len(r.yearDays) == 0 || allowsPosition(r.yearDays, t.YearDay(), daysInYear(t))) &&
		(len(r.weekdays) == 0 || r.matchesWeekday(t)) &&
		(len(r.weekNumbers) == 0 || r.matchesWeekNumber(t))
}

func (r *Rule) matchesWeekday(t time.Time) bool {
	n, periodDays := t.Day(), daysInMonth
	if r.freq == yearly && len(r.months) == 0 {
		n, periodDays = t.YearDay(), daysInYear
	}
	return r.allowsWeekday(t.Weekday(), n, periodDays(t))
}

// allowsWeekday reports whether BYDAY selects day n of a month or year that has periodDays days.
func (r *Rule) allowsWeekday(today time.Weekday, n, periodDays int) bool {
	return slices.ContainsFunc(r.weekdays, func(d nthWeekday) bool {
		return d.day == today && (d.nth == 0 || r.freq < monthly || d.nth == (n+6)/7 || d.nth == -((periodDays-n)/7+1))
	})
}

// matchesWeekNumber reports whether t is in one of the rule's weeks. As in ISO 8601, a week belongs
// to the year that contains its fourth day.
func (r *Rule) matchesWeekNumber(t time.Time) bool {
	fourth := t.AddDate(0, 0, 3-int(t.Weekday()-r.weekStart+7)%7)
	week := (fourth.YearDay() + 6) / 7
	return allowsPosition(r.weekNumbers, week, week+(daysInYear(fourth)-fourth.YearDay())/7)
}

// allowsValue reports whether a sorted list contains n. An empty list allows every value.
func allowsValue(list []int, n int) bool {
	_, found := slices.BinarySearch(list, n)
	return found || len(list) == 0
}

// allowsPosition reports whether a list selects position n out of total. Negative values in the
// list count from the end.
func allowsPosition(list []int, n, total int) bool {
	return allowsValue(list, n) || allowsValue(list, n-total-1)
}

func daysInMonth(t time.Time) int {
	return time.Date(t.Year(), t.Month()+1, 0, 0, 0, 0, 0, time.UTC).Day()
}

func daysInYear(t time.Time) int {
	return time.Date(t.Year(), time.December, 31, 0, 0, 0, 0, time.UTC).YearDay()
}

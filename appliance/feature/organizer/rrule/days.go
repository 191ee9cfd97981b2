package rrule

import (
	"slices"
	"time"
)

// onDay reports whether the rule means the day of a time.
func (r *Rule) onDay(t time.Time) bool {
	return has(r.months, int(t.Month())) &&
		(len(r.monthDays) == 0 || hasPlace(r.monthDays, t.Day(), daysOfMonth(t))) &&
		(len(r.yearDays) == 0 || hasPlace(r.yearDays, t.YearDay(), daysOfYear(t))) &&
		(len(r.days) == 0 || r.onWeekday(t)) &&
		(len(r.weeks) == 0 || r.inWeek(t))
}

func (r *Rule) onWeekday(t time.Time) bool {
	n, of := t.Day(), daysOfMonth
	if r.freq == yearly && len(r.months) == 0 {
		n, of = t.YearDay(), daysOfYear
	}
	today := t.Weekday()
	return slices.ContainsFunc(r.days, func(d weekday) bool {
		return d.day == today && (d.nth == 0 || r.freq < monthly || d.nth == (n+6)/7 || d.nth == -((of(t)-n)/7+1))
	})
}

// inWeek counts weeks as ISO 8601 does: each belongs to the year of its fourth day.
func (r *Rule) inWeek(t time.Time) bool {
	fourth := t.AddDate(0, 0, 3-int(t.Weekday()-r.weekStart+7)%7)
	week := (fourth.YearDay() + 6) / 7
	return hasPlace(r.weeks, week, week+(daysOfYear(fourth)-fourth.YearDay())/7)
}

// has reports whether a sorted list allows n; an empty one allows all.
func has(list []int, n int) bool {
	_, there := slices.BinarySearch(list, n)
	return there || len(list) == 0
}

// hasPlace reports whether a list names the nth of so many, from the beginning or from the end.
func hasPlace(list []int, n, of int) bool { return has(list, n) || has(list, n-of-1) }

func daysOfMonth(t time.Time) int {
	return time.Date(t.Year(), t.Month()+1, 0, 0, 0, 0, 0, time.UTC).Day()
}

func daysOfYear(t time.Time) int {
	return time.Date(t.Year(), time.December, 31, 0, 0, 0, 0, time.UTC).YearDay()
}

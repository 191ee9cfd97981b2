package rrule

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"time"
)

// skipMode says what happens to an occurrence whose day or month does not exist (RFC 7529 §4.1).
type skipMode int

const (
	skipOmit skipMode = iota
	skipBackward
	skipForward
)

// selectScale sets r.scale if the rule needs more than the expansion of RFC 5545.
func (r *Rule) selectScale() error {
	scale := scalesByName[cmp.Or(r.scaleName, "GREGORIAN")]
	countsInYear := len(r.yearDays)+len(r.weekNumbers) > 0 ||
		r.freq == yearly && !r.namesMonths() && slices.ContainsFunc(r.weekdays, func(d nthWeekday) bool { return d.nth != 0 })
	switch {
	case scale == gregorianScale && (len(r.leapMonths) > 0 || slices.Contains(r.months, 13)):
		return ErrInvalidRule
	case scale == gregorianScale && (r.skip == skipOmit || r.freq < monthly || countsInYear):
	case scale == nil || countsInYear || r.freq < monthly && (r.namesMonths() || len(r.monthDays) > 0):
		return &UnsupportedScaleError{r.scaleName}
	case r.freq >= monthly:
		r.scale = scale
	}
	return nil
}

// CheckStart returns an [UnsupportedScaleError] if the rule's calendar is not known at start.
func (r Rule) CheckStart(start time.Time) error {
	if r.scale != nil {
		if _, _, ok := r.scale.locate(dayOf(start.Unix())); !ok {
			return &UnsupportedScaleError{r.scaleName}
		}
	}
	return nil
}

func (r *Rule) namesMonths() bool { return len(r.months)+len(r.leapMonths) > 0 }

// scaledOccurrences is like [expander.occurrences] for a monthly or yearly rule with a scale.
func (e expander) scaledOccurrences(from, to int64) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		offsets, previous := e.timeOffsets(), int64(math.MinInt64)
		for days := range e.scaledPeriods(dayOf(from), dayOf(to)) {
			for i := range e.selectedPositions(len(days) * len(offsets)) {
				at := int64(days[i/len(offsets)])*secondsPerDay + offsets[i%len(offsets)]
				if !e.budget.Spend(1) || at > previous && !yield(at) { // SKIP can produce duplicates
					return
				}
				previous = max(previous, at)
			}
		}
	}
}

// maxSkipDays exceeds the distance by which SKIP can move an occurrence out of its period.
const maxSkipDays = 32

// scaledPeriods yields the matching days of each month or year that can reach the given days. It
// exhausts the budget at a year that is unknown, so that the result counts as incomplete.
func (e expander) scaledPeriods(fromDay, toDay int) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		year, index, isKnown := e.scale.locate(dayOf(e.start.Unix()))
		period := 0
		if e.freq == monthly {
			period = -index
		}
		for ; e.budget.Spend(2); year++ {
			months := e.scale.months(year)
			if !isKnown || months == nil {
				*e.budget = -1
				return
			}
			size := 1
			if e.freq == yearly {
				size = len(months)
			}
			for part := range slices.Chunk(months, size) {
				isWanted := period >= 0 && period%e.interval == 0 && part[size-1].endDay()+maxSkipDays >= fromDay
				if part[0].firstDay > toDay+1 || isWanted && !yield(e.scaledDays(year, part)) {
					return
				}
				period++
			}
		}
	}
}

// setScaledDefaults fills in the month and the day of start for a rule that names no day.
func (r *Rule) setScaledDefaults(start time.Time) {
	year, index, ok := r.scale.locate(dayOf(start.Unix()))
	if !ok {
		return
	}
	m := r.scale.months(year)[index]
	r.monthDays = []int{dayOf(start.Unix()) - m.firstDay + 1}
	switch {
	case r.freq != yearly || r.namesMonths():
	case m.isLeap:
		r.leapMonths = []int{m.number}
	default:
		r.months = []int{m.number}
	}
}

// scaledDays returns the sorted days that the rule selects in the months of one period.
func (e expander) scaledDays(year int, months []scaleMonth) (days []int) {
	for i, m := range months {
		namesLeapMonth := slices.Contains(e.leapMonths, m.number)
		if !e.namesMonths() || m.isLeap && namesLeapMonth || !m.isLeap && slices.Contains(e.months, m.number) {
			days = append(days, e.daysOfMonth(m)...)
		}
		if e.freq != yearly || !namesLeapMonth || m.isLeap {
			continue
		}
		switch later := slices.Concat(months[i+1:], e.scale.months(year+1)); {
		case len(later) == 0 || later[0].isLeap:
		case e.skip == skipBackward:
			days = append(days, e.daysOfMonth(m)...)
		case e.skip == skipForward:
			days = append(days, e.daysOfMonth(later[0])...)
		}
	}
	slices.Sort(days)
	return slices.Compact(days)
}

// daysOfMonth applies BYMONTHDAY, SKIP and BYDAY to one month.
func (e expander) daysOfMonth(m scaleMonth) (days []int) {
	e.budget.Spend(m.days)
	for n := range m.days {
		if allowsPosition(e.monthDays, n+1, m.days) {
			days = append(days, m.firstDay+n)
		}
	}
	if e.skip != skipOmit && len(e.monthDays) > 0 {
		step := int(e.skip - skipForward) // -1 for the day before a month boundary, 0 for the day after it
		if slices.Max(e.monthDays) > m.days {
			days = append(days, m.endDay()+step)
		}
		if slices.Min(e.monthDays) < -m.days {
			days = append(days, m.firstDay+step)
		}
	}
	return slices.DeleteFunc(days, func(day int) bool {
		return len(e.weekdays) > 0 && !e.allowsWeekday(wallTimeFromUnix(int64(day)*secondsPerDay).Weekday(), day-m.firstDay+1, m.days)
	})
}

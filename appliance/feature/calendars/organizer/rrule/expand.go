package rrule

import (
	"iter"
	"slices"
	"time"
)

const secondsPerDay = 24 * 60 * 60

// Budget is the amount of work that may still be spent on expanding recurrence rules, measured in
// candidate days and times to examine.
type Budget int

// Spend subtracts n from the budget and reports whether the budget was sufficient.
func (b *Budget) Spend(n int) bool {
	*b -= Budget(n)
	return !b.IsExhausted()
}

// IsExhausted reports whether the budget was exceeded, so that some work was left undone.
func (b *Budget) IsExhausted() bool { return *b < 0 }

// IsEndless reports whether the rule has neither COUNT nor UNTIL.
func (r Rule) IsEndless() bool { return r.count == 0 && r.Until.IsZero() }

// Count returns the rule's COUNT, or 0 if it has none.
func (r Rule) Count() int { return r.count }

// Interval returns the rule's INTERVAL, which is 1 by default.
func (r Rule) Interval() int { return max(r.interval, 1) }

// Between yields, in order, the occurrences in the range [from, to] of a rule that begins at start.
// The start itself is not yielded, although it counts as the first occurrence. The sequence ends
// early if the budget is exhausted.
func (r Rule) Between(start, from, to time.Time, budget *Budget) iter.Seq[time.Time] {
	if !r.Until.IsZero() && r.Until.Before(to) {
		to = r.Until
	}
	return func(yield func(time.Time) bool) {
		if to.Before(from) || !to.After(start) {
			return
		}
		w, begin := expander{r.withDefaults(start), start, budget}, from
		if r.count > 0 || from.Before(start) { // COUNT requires iterating from the start
			begin = start
		}
		n := 1
		for at := range w.occurrences(begin.Unix(), to.Unix()) {
			if at <= start.Unix() {
				continue
			}
			if n++; r.count > 0 && n > r.count || at > to.Unix() || at >= from.Unix() && !yield(wallTimeFromUnix(at)) {
				return
			}
		}
	}
}

func wallTimeFromUnix(seconds int64) time.Time { return time.Unix(seconds, 0).UTC() }

// withDefaults returns the rule with its unspecified parts filled in from start.
func (r Rule) withDefaults(start time.Time) Rule {
	setDefault := func(list *[]int, when bool, n int) {
		if when && len(*list) == 0 {
			*list = []int{n}
		}
	}
	if len(r.weekdays)+len(r.monthDays)+len(r.yearDays) == 0 {
		if r.scale != nil {
			r.setScaledDefaults(start)
		} else if r.freq == weekly || len(r.weekNumbers) > 0 {
			r.weekdays = []nthWeekday{{day: start.Weekday()}}
		} else {
			setDefault(&r.months, r.freq == yearly, int(start.Month()))
			setDefault(&r.monthDays, r.freq >= monthly, start.Day())
		}
	}
	setDefault(&r.hours, r.freq > hourly, start.Hour())
	setDefault(&r.minutes, r.freq > minutely, start.Minute())
	setDefault(&r.seconds, r.freq > secondly, start.Second())
	return r
}

// expander iterates over the periods of a rule, which are years, months and so on down to seconds.
type expander struct {
	Rule
	start  time.Time
	budget *Budget
}

// occurrences yields the occurrences, in Unix seconds, in all periods from the one that contains
// from to the one that contains to.
func (e expander) occurrences(from, to int64) iter.Seq[int64] {
	if e.scale != nil {
		return e.scaledOccurrences(from, to)
	}
	return func(yield func(int64) bool) {
		offsets := e.timeOffsets()
		for n := e.periodIndex(from); e.budget.Spend(1); n++ {
			begin, end := e.periodBounds(n)
			if begin > to {
				return
			}
			if e.freq < daily && !e.matchesDay(wallTimeFromUnix(begin)) {
				n = max(n, e.periodIndex(floorToMultiple(begin, secondsPerDay)+secondsPerDay-1))
				continue
			}
			bases := e.matchingDaysOrPeriodStart(begin, end)
			for i := range e.selectedPositions(len(bases) * len(offsets)) {
				if !e.budget.Spend(1) || !yield(bases[i/len(offsets)]+offsets[i%len(offsets)]) {
					return
				}
			}
		}
	}
}

func floorToMultiple(n, unit int64) int64 { return n - (n%unit+unit)%unit }

// periodLength returns the length of a period, in months for yearly and monthly rules and in
// seconds otherwise.
func (e expander) periodLength() int64 {
	return [...]int64{0, 1, 60, 60 * 60, secondsPerDay, 7 * secondsPerDay, 1, 12}[e.freq]
}

// toPeriodUnits converts a time to a count of months for yearly and monthly rules, and of seconds
// otherwise. The count is zero at the beginning of a period (the year, month, week or shorter unit
// that the rule's FREQ names).
func (e expander) toPeriodUnits(t time.Time) int64 {
	if e.freq >= monthly {
		return int64(t.Year())*12 + int64(t.Month()) - 1
	}
	return t.Unix() - e.weekStartEpoch()
}

// weekStartEpoch returns a Unix time at which a week begins according to the rule's WKST, and
// therefore also a day, an hour and a minute. The calculation relies on Unix time 0 being a
// Thursday.
func (e expander) weekStartEpoch() int64 { return int64(e.weekStart-time.Thursday) * secondsPerDay }

// periodIndex returns the index of the last recurrence period that begins at or before the Unix
// time at. The period that contains e.start has index 0, and periods that the rule's INTERVAL skips
// are not counted.
func (e expander) periodIndex(at int64) int64 {
	return (e.toPeriodUnits(wallTimeFromUnix(at)) - floorToMultiple(e.toPeriodUnits(e.start), e.periodLength())) / (e.periodLength() * int64(e.interval))
}

// periodBounds returns the first second of the rule's recurrence period n, and the first second
// after that period. A period is the year, month or shorter unit that the rule's FREQ names.
func (e expander) periodBounds(n int64) (begin, end int64) {
	at := floorToMultiple(e.toPeriodUnits(e.start), e.periodLength()) + n*e.periodLength()*int64(e.interval)
	if e.freq < monthly {
		return at + e.weekStartEpoch(), at + e.weekStartEpoch() + e.periodLength()
	}
	first := time.Date(int(min(at/12, 10_000)), time.Month(at%12+1), 1, 0, 0, 0, 0, time.UTC)
	return first.Unix(), first.AddDate(0, int(e.periodLength()), 0).Unix()
}

// matchingDaysOrPeriodStart returns the days in a period that match the rule. For a period shorter than a day, it
// returns the start of the period if that matches.
func (e expander) matchingDaysOrPeriodStart(begin, end int64) (all []int64) {
	if e.freq < daily {
		h, m, s := wallTimeFromUnix(begin).Clock()
		if allowsValue(e.hours, h) && (e.freq > minutely || allowsValue(e.minutes, m)) && (e.freq > secondly || allowsValue(e.seconds, s)) {
			return []int64{begin}
		}
		return nil
	}
	for at := begin; at < end && e.budget.Spend(1); at += secondsPerDay {
		if t := wallTimeFromUnix(at); !allowsValue(e.months, int(t.Month())) {
			at += int64(daysInMonth(t)-t.Day()) * secondsPerDay
		} else if e.matchesDay(t) {
			all = append(all, at)
		}
	}
	return all
}

// timeOffsets returns the offsets in seconds at which the rule has an occurrence, according to
// BYHOUR, BYMINUTE and BYSECOND. They are relative to the start of a matching day or, if the rule's
// frequency is shorter than a day, to the start of a matching hour, minute or second.
func (e expander) timeOffsets() []int64 {
	if !e.budget.Spend(max(len(e.hours), 1) * max(len(e.minutes), 1) * max(len(e.seconds), 1)) {
		return nil
	}
	all := []int64{0}
	for i, list := range [][]int{e.hours, e.minutes, e.seconds} {
		if e.freq <= hourly-frequency(i) {
			continue
		}
		var finer []int64
		for _, at := range all {
			for _, n := range list {
				finer = append(finer, at+int64(n)*[...]int64{60 * 60, 60, 1}[i])
			}
		}
		all = finer
	}
	return all
}

// selectedPositions yields the zero-based indexes that BYSETPOS selects among the n occurrences of
// a period.
func (e expander) selectedPositions(n int) iter.Seq[int] {
	if len(e.setPositions) == 0 {
		return func(yield func(int) bool) {
			for i := 0; i < n && yield(i); i++ {
			}
		}
	}
	e.budget.Spend(len(e.setPositions))
	var all []int
	for _, p := range e.setPositions {
		if p > 0 && p <= n {
			all = append(all, p-1)
		} else if p < 0 && -p <= n {
			all = append(all, n+p)
		}
	}
	slices.Sort(all)
	return slices.Values(slices.Compact(all))
}

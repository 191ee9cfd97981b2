package rrule

import (
	"iter"
	"slices"
	"time"
)

const day = 24 * 60 * 60 // in seconds

// Budget is the work that may still be done, in days and times that are looked at.
type Budget int

// Spend takes n from the budget, and reports whether it had so much.
func (b *Budget) Spend(n int) bool {
	*b -= Budget(n)
	return !b.Spent()
}

// Spent reports whether work was left undone.
func (b *Budget) Spent() bool { return *b < 0 }

// Between gives the times of a rule that begins at start, from one time to another, both included, in
// their order. The start is not among them, though it counts as the first. They end early when the budget is spent.
func (r Rule) Between(start, from, to time.Time, budget *Budget) iter.Seq[time.Time] {
	if !r.Until.IsZero() && r.Until.Before(to) {
		to = r.Until
	}
	return func(yield func(time.Time) bool) {
		if to.Before(from) || !to.After(start) {
			return
		}
		w, begin := walk{r.filled(start), start, budget}, from
		if r.count > 0 || from.Before(start) { // what is counted must be walked
			begin = start
		}
		n := 1
		for at := range w.times(begin.Unix(), to.Unix()) {
			if at <= start.Unix() {
				continue
			}
			if n++; r.count > 0 && n > r.count || at > to.Unix() || at >= from.Unix() && !yield(wall(at)) {
				return
			}
		}
	}
}

func wall(seconds int64) time.Time { return time.Unix(seconds, 0).UTC() }

// filled returns the rule with all that it takes from its start.
func (r Rule) filled(start time.Time) Rule {
	fill := func(list *[]int, when bool, n int) {
		if when && len(*list) == 0 {
			*list = []int{n}
		}
	}
	if len(r.days)+len(r.monthDays)+len(r.yearDays) == 0 {
		if r.freq == weekly || len(r.weeks) > 0 {
			r.days = []weekday{{day: start.Weekday()}}
		} else {
			fill(&r.months, r.freq == yearly, int(start.Month()))
			fill(&r.monthDays, r.freq >= monthly, start.Day())
		}
	}
	fill(&r.hours, r.freq > hourly, start.Hour())
	fill(&r.minutes, r.freq > minutely, start.Minute())
	fill(&r.seconds, r.freq > secondly, start.Second())
	return r
}

// A walk goes through the periods of a rule: its years, or months, and so on down to seconds.
type walk struct {
	Rule
	start  time.Time
	budget *Budget
}

// times gives the times of all periods from that of one second to that of another.
func (w walk) times(from, to int64) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		offsets := w.offsets()
		for n := w.periodOf(from); w.budget.Spend(1); n++ {
			begin, end := w.period(n)
			if begin > to {
				return
			}
			if w.freq < daily && !w.onDay(wall(begin)) {
				n = max(n, w.periodOf(floor(begin, day)+day-1))
				continue
			}
			bases := w.bases(begin, end)
			for i := range w.chosen(len(bases) * len(offsets)) {
				if !w.budget.Spend(1) || !yield(bases[i/len(offsets)]+offsets[i%len(offsets)]) {
					return
				}
			}
		}
	}
}

func floor(n, unit int64) int64 { return n - (n%unit+unit)%unit }

// unit returns the length of a period: in months for years and months, else in seconds.
func (w walk) unit() int64 { return [...]int64{0, 1, 60, 60 * 60, day, 7 * day, 1, 12}[w.freq] }

// place returns a time in the measure of unit, counted so that periods begin at its multiples.
func (w walk) place(t time.Time) int64 {
	if w.freq >= monthly {
		return int64(t.Year())*12 + int64(t.Month()) - 1
	}
	return t.Unix() - w.shift()
}

// shift is the second at which a period begins; the second 0 is on a Thursday.
func (w walk) shift() int64 { return int64(w.weekStart-time.Thursday) * day }

// periodOf returns the number of the last period that begins at a second or before it; that of the start is 0.
func (w walk) periodOf(at int64) int64 {
	return (w.place(wall(at)) - floor(w.place(w.start), w.unit())) / (w.unit() * int64(w.interval))
}

// period returns the first second of a period, and the first behind it.
func (w walk) period(n int64) (begin, end int64) {
	at := floor(w.place(w.start), w.unit()) + n*w.unit()*int64(w.interval)
	if w.freq < monthly {
		return at + w.shift(), at + w.shift() + w.unit()
	}
	first := time.Date(int(min(at/12, 10_000)), time.Month(at%12+1), 1, 0, 0, 0, 0, time.UTC)
	return first.Unix(), first.AddDate(0, int(w.unit()), 0).Unix()
}

// bases returns the days of a period that the rule means; of a period shorter than a day, its beginning if that is meant.
func (w walk) bases(begin, end int64) (all []int64) {
	if w.freq < daily {
		h, m, s := wall(begin).Clock()
		if has(w.hours, h) && (w.freq > minutely || has(w.minutes, m)) && (w.freq > secondly || has(w.seconds, s)) {
			return []int64{begin}
		}
		return nil
	}
	for at := begin; at < end && w.budget.Spend(1); at += day {
		if t := wall(at); !has(w.months, int(t.Month())) {
			at += int64(daysOfMonth(t)-t.Day()) * day
		} else if w.onDay(t) {
			all = append(all, at)
		}
	}
	return all
}

// offsets returns how many seconds behind each base the rule has a time.
func (w walk) offsets() []int64 {
	if !w.budget.Spend(max(len(w.hours), 1) * max(len(w.minutes), 1) * max(len(w.seconds), 1)) {
		return nil
	}
	all := []int64{0}
	for i, list := range [][]int{w.hours, w.minutes, w.seconds} {
		if w.freq <= hourly-frequency(i) {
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

// chosen gives those of the n times of a period that BYSETPOS means, counted from 0.
func (w walk) chosen(n int) iter.Seq[int] {
	if len(w.places) == 0 {
		return func(yield func(int) bool) {
			for i := 0; i < n && yield(i); i++ {
			}
		}
	}
	w.budget.Spend(len(w.places))
	var all []int
	for _, p := range w.places {
		if p > 0 && p <= n {
			all = append(all, p-1)
		} else if p < 0 && -p <= n {
			all = append(all, n+p)
		}
	}
	slices.Sort(all)
	return slices.Values(slices.Compact(all))
}

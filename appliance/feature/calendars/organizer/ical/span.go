package ical

import (
	"math"
	"time"

	"redhen/appliance/feature/calendars/organizer/rrule"
)

// maxSpanSteps limits the search for the last occurrence of a rule with COUNT. It is enough for a
// weekly event that lasts five years.
const maxSpanSteps = 5000

// Span is a range of time that contains all occurrences of an event, in every time zone. It may be
// wider than necessary.
type Span struct{ first, last int64 } // in Unix seconds

// AllTime returns the span that overlaps every range.
func AllTime() Span { return Span{math.MinInt64, math.MaxInt64} }

// Overlaps reports whether the range from from to to touches the span. If it does not, the event has
// no occurrence in that range, and matches no query for it.
func (s Span) Overlaps(from, to time.Time) bool { return s.first <= to.Unix() && from.Unix() <= s.last }

// Span returns the span of the event. It is [AllTime] if anything about the event's times is in doubt.
func (e *Event) Span() Span {
	if len(e.Doubts) > 0 || !e.HasStart() {
		return AllTime()
	}
	span := Span{math.MaxInt64, math.MinInt64}
	for i := range e.mainAndExceptions {
		s := e.mainAndExceptions[i].span()
		span.first = min(span.first, s.first)
		span.last = max(span.last, s.last)
	}
	return span
}

func (e *eventEntry) span() Span {
	if e.changesFuture || len(e.extraDates) > 0 { // both can put an occurrence anywhere
		return AllTime()
	}
	// A search for the instant 0 shows how far from a range an occurrence may start.
	search := occurrenceSearch{rangeStart: time.Unix(0, 0), rangeEnd: time.Unix(0, 0)}
	earliest, latest := search.startWindow(e)
	span := Span{e.start.wallClock.Unix() - latest.Unix(), math.MaxInt64}
	if last, ok := e.lastStart(); ok {
		span.last = last.Unix() + max(-earliest.Unix(), 0)
	}
	return span
}

// lastStart returns a wall-clock time after which no occurrence starts, or false if it knows none.
func (e *eventEntry) lastStart() (last time.Time, ok bool) {
	last = e.start.wallClock
	extend := func(t time.Time) {
		if t.After(last) {
			last = t
		}
	}
	budget := rrule.Budget(maxSpanSteps)
	for _, r := range e.recurrenceRules {
		switch {
		case r.IsEndless():
			return last, false
		case !r.Until.IsZero():
			extend(r.Until)
		default:
			for t := range r.Between(e.start.wallClock, e.start.wallClock, time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC), &budget) {
				extend(t)
			}
		}
	}
	return last, !budget.IsExhausted()
}

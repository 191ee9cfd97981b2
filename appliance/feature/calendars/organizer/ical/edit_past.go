package ical

import "redhen/appliance/feature/calendars/organizer/contentline"

// maxCountedOccurrences limits the past occurrences of a series that are counted. It allows for a
// daily event over fifty years.
const maxCountedOccurrences = 20_000

// RemovedPast is the number of occurrences that a change removes although they have already begun.
type RemovedPast struct {
	Count int
	// IsEstimate is true if the series has too many occurrences to count them all.
	IsEstimate bool
}

// PastRemovedByUpdate returns what a change to f would remove from the past of a series. Only a new
// frequency or a new end removes occurrences; new times move them. It must be called before the change.
func (e *Editor) PastRemovedByUpdate(f EventFields, scope EditScope) RemovedPast {
	old := e.EventFields()
	change := old
	change.Repeat = f.Repeat
	change.RepeatUntil = f.RepeatUntil
	if !e.isRecurring || change == old {
		return RemovedPast{}
	}
	trial := e.clone()
	var following *contentline.Component
	var err error
	if scope == ThisAndFollowing && e.OffersScopeChoice() && !e.ChangesOnlyRepeatEnd(change) {
		following, err = trial.UpdateFollowing(change, "trial")
	} else {
		err = trial.Update(change, AllOccurrences)
	}
	if err != nil {
		return RemovedPast{}
	}
	return e.pastMissingFrom(trial.calendar, following)
}

// PastRemovedByDelete is like [Editor.PastRemovedByUpdate] for a deletion. It is zero for a single
// occurrence, which the user has chosen.
func (e *Editor) PastRemovedByDelete(scope EditScope) RemovedPast {
	switch {
	case !e.OffersScopeChoice(), scope == ThisOccurrence:
		return RemovedPast{}
	case scope == AllOccurrences:
		return e.pastMissingFrom()
	}
	earlier, _ := e.earlierPart() // the deletion reports the error
	return e.pastMissingFrom(earlier)
}

// pastMissingFrom counts the past occurrences of the event at whose start none of the calendars has one.
func (e *Editor) pastMissingFrom(calendars ...*contentline.Component) RemovedPast {
	before, hasAllBefore := e.occurrencesOf(earliestTime, e.opt.Now, maxCountedOccurrences, e.calendar)
	after, hasAllAfter := e.occurrencesOf(earliestTime, e.opt.Now, maxCountedOccurrences, calendars...)
	remains := map[int64]bool{}
	for _, o := range after {
		remains[o.Start.Unix()] = true
	}
	removed := RemovedPast{IsEstimate: !hasAllBefore || !hasAllAfter}
	for _, o := range before {
		if !o.Cancelled && !remains[o.Start.Unix()] {
			removed.Count++
		}
	}
	return removed
}

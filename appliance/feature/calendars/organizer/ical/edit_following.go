package ical

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/rrule"
)

// A change to "this and following events" splits a series in two, as calendar apps do: the old
// series ends before the occurrence, and a series with a new UID begins with it. RANGE=THISANDFUTURE
// would need only one file, but many clients ignore it.
//
// An occurrence belongs to a part by its slot, which is the wall-clock time that the series gives it,
// even if an exception has moved it across the split.

// UpdateFollowing changes the occurrence and all later ones to the values in f. It ends the edited
// series before the occurrence, and returns the rest as a new VCALENDAR with the given UID. If there
// is no earlier occurrence, it changes the edited series instead and returns nil.
//
// It requires [Editor.OffersScopeChoice]. The errors are [ErrCannotSplit] and those of [Editor.Update].
func (e *Editor) UpdateFollowing(f EventFields, uid string) (*contentline.Component, error) {
	earlier, err := e.earlierPart()
	if err != nil {
		return nil, err
	}
	later, err := e.laterPart()
	if err != nil {
		return nil, err
	}
	if !e.hasSameOccurrences(earlier, later) {
		return nil, ErrCannotSplit
	}
	if err := e.updateLaterPart(later, f); err != nil {
		return nil, err
	}
	e.inheritPrivacy(later)
	if earlier == nil {
		*e.calendar = *later
		return nil, nil
	}
	for _, p := range entryComponents(later) {
		p.SetProperty("UID", uid)
		p.SetProperty("CREATED", formatUTC(e.opt.Now))
	}
	e.inheritPrivacy(earlier)
	*e.calendar = *earlier
	return later, nil
}

// DeleteFollowing ends the series before the occurrence. The caller must first rule out
// [Editor.DeletesWholeEvent]. The error is [ErrCannotSplit].
func (e *Editor) DeleteFollowing() error {
	earlier, err := e.earlierPart()
	if err != nil || earlier == nil {
		return ErrCannotSplit
	}
	e.inheritPrivacy(earlier)
	*e.calendar = *earlier
	return nil
}

// isFirstOccurrence reports whether no visible occurrence precedes the selected one.
func (e *Editor) isFirstOccurrence() bool {
	earlier, err := e.earlierPart()
	return err == nil && earlier == nil
}

// selectedSlot returns the wall-clock time that the series gives the selected occurrence.
func (e *Editor) selectedSlot() time.Time {
	return e.seriesStart().wallClockOf(e.occurrence.originalStart)
}

// clone returns an editor for the same occurrence in a copy of the calendar.
func (e *Editor) clone() *Editor {
	c := *e
	c.calendar = e.calendar.Clone()
	counterpart := func(p *contentline.Component) *contentline.Component {
		return c.calendar.Children[slices.Index(e.calendar.Children, p)]
	}
	c.main = counterpart(e.main)
	c.selectedComponent = counterpart(e.selectedComponent)
	c.source = counterpart(e.source)
	return &c
}

// earlierPart returns a copy of the calendar with only the occurrences before the selected one, or
// nil if there are none.
func (e *Editor) earlierPart() (*contentline.Component, error) {
	part, split := e.clone(), e.selectedSlot()
	isEarlier := func(slot time.Time) bool { return slot.Before(split) }
	part.keepDates("RDATE", isEarlier)
	part.keepDates("EXDATE", isEarlier)
	part.keepExceptions(isEarlier)
	hasExceptions, hasDates := len(part.exceptions()) > 0, part.main.FirstProperty("RDATE").Name != ""
	if !isEarlier(e.seriesStart().wallClock) {
		if hasExceptions || hasDates { // DTSTART would have to move to one of them
			return nil, ErrCannotSplit
		}
		return nil, nil
	}
	if err := part.endRulesBefore(split); err != nil {
		return nil, err
	}
	if hasExceptions && !hasDates && part.main.FirstProperty("RRULE").Name == "" {
		part.addDate("RDATE", e.seriesStart().wallClock) // clients apply exceptions only to a series
	}
	if !part.hasVisibleOccurrence() {
		return nil, nil
	}
	part.stampRevision(part.main, e.nextSequence())
	return part.calendar, nil
}

// endRulesBefore ends each rule that has an occurrence at or after the wall-clock time split. Where
// possible the rule ends with the previous day, because apps show and edit only the date of UNTIL.
func (e *Editor) endRulesBefore(split time.Time) error {
	series := e.seriesStart()
	return e.replaceRules(split, func(l contentline.Property, around ruleAround) contentline.Property {
		if !around.continues {
			return l
		}
		end := midnight(split)
		if !around.previous.Before(end) {
			end = split
		}
		return withRuleEnd(l, series.untilPart(end))
	})
}

// laterPart returns a copy of the calendar with only the selected occurrence and those after it.
func (e *Editor) laterPart() (*contentline.Component, error) {
	part, split := e.clone(), e.selectedSlot()
	if !split.After(e.seriesStart().wallClock) {
		return part.calendar, nil
	}
	if part.source != part.selectedComponent { // an earlier exception with RANGE=THISANDFUTURE applies
		id := part.occurrenceProperty("RECURRENCE-ID")
		id.RawParams += ";RANGE=THISANDFUTURE"
		part.addException().ReplaceProperty(id)
	}
	isLater := func(slot time.Time) bool { return !slot.Before(split) }
	part.keepDates("RDATE", isLater)
	part.keepDates("EXDATE", isLater)
	part.keepExceptions(isLater)

	// DTSTART must be an occurrence of the rule, which counts its intervals from there. If the selected
	// occurrence is not, the part begins with the rule's previous one, and excludes it.
	start := split
	err := part.replaceRules(split, func(l contentline.Property, around ruleAround) contentline.Property {
		if !around.continues {
			return contentline.Property{}
		}
		dropped := around.earlierCount
		if !around.includesSplit {
			start = around.previous
			dropped--
		}
		if around.count == 0 {
			return l
		}
		return withRuleCount(l, around.count-dropped)
	})
	if err != nil {
		return nil, err
	}
	if !start.Equal(split) {
		part.addDate("EXDATE", start)
	}
	part.startSeriesAt(start)
	part.stampRevision(part.main, e.nextSequence())
	return part.calendar, nil
}

// ruleAround describes the occurrences of a recurrence rule around the time at which it is split.
type ruleAround struct {
	count         int       // the rule's COUNT, or 0
	earlierCount  int       // the number of occurrences before the split, including DTSTART
	previous      time.Time // the last of those
	includesSplit bool      // the rule has an occurrence at the split
	continues     bool      // the rule has an occurrence at or after the split
}

// replaceRules replaces each RRULE of the series with the result of replace, or removes it if that
// is the zero Property. The wall-clock time split must be after the start of the series.
func (e *Editor) replaceRules(split time.Time, replace func(contentline.Property, ruleAround) contentline.Property) error {
	start, budget := e.entryParser.parseEntry(e.main).start, rrule.Budget(maxExpansionStepsPerEvent)
	for i, l := range e.main.Props {
		if l.Name != "RRULE" || l.Text() == "" {
			continue
		}
		rules, _ := parseRecurrenceRules([]contentline.Property{l}, start.wallClock, start.tz)
		if len(rules) == 0 {
			return ErrCannotSplit
		}
		around := ruleAround{count: rules[0].Count(), earlierCount: 1, previous: start.wallClock}
		for slot := range rules[0].Between(start.wallClock, start.wallClock, latestTime, &budget) {
			if !slot.Before(split) {
				around.continues = true
				around.includesSplit = slot.Equal(split)
				break
			}
			around.earlierCount++
			around.previous = slot
		}
		if budget.IsExhausted() {
			return ErrCannotSplit
		}
		e.main.Props[i] = replace(l, around)
	}
	e.main.RemoveProperties("")
	return nil
}

func withRuleCount(rule contentline.Property, count int) contentline.Property {
	return withRuleEnd(rule, "COUNT="+strconv.Itoa(count))
}

// addDate adds an RDATE or EXDATE with a wall-clock time to the series.
func (e *Editor) addDate(name string, slot time.Time) {
	e.main.Props = append(e.main.Props, e.seriesStart().format.apply(contentline.Property{Name: name}, slot))
}

// startSeriesAt moves DTSTART and DTEND to another occurrence, and keeps the way they are written.
func (e *Editor) startSeriesAt(start time.Time) {
	series, n := e.seriesStart(), e.entryParser.parseEntry(e.main)
	series.format.setProperty(e.main, "DTSTART", start)
	if n.end == nil {
		return
	}
	format := e.formatOf(e.main.FirstProperty("DTEND"))
	if n.start.tz == nil || n.end.tz == nil { // dates and floating times have no daylight saving time
		format.setProperty(e.main, "DTEND", start.Add(n.end.wallClock.Sub(series.wallClock)))
		return
	}
	end := n.start.tz.toInstant(start, newZoneConversionBudget()).Add(e.lengthOf(&n))
	format.setProperty(e.main, "DTEND", format.wallClock(end))
}

// hasSameOccurrences reports whether the parts together have the occurrences of the whole series, in
// the years around the split. That is not so for some rare rules, such as an EXRULE whose interval
// counts from the old start.
func (e *Editor) hasSameOccurrences(parts ...*contentline.Component) bool {
	const limit = 5000
	for span := 8 * 366 * day; span > time.Minute; span /= 16 {
		from, to := e.occurrence.Start.Add(-span/4), e.occurrence.Start.Add(span)
		before, hasAllBefore := e.occurrencesOf(from, to, limit, e.calendar)
		after, hasAllAfter := e.occurrencesOf(from, to, limit, parts...)
		if hasAllBefore && hasAllAfter {
			return maps.Equal(countVisible(before), countVisible(after))
		}
	}
	return false
}

// countVisible counts the occurrences that are not cancelled by their times and their title.
func countVisible(all []Occurrence) map[string]int {
	counts := map[string]int{}
	for _, o := range all {
		if !o.Cancelled {
			counts[fmt.Sprintln(o.Start.Unix(), o.End.Unix(), o.AllDay, o.Title)]++
		}
	}
	return counts
}

// updateLaterPart applies to the whole of later what f changes in the selected occurrence.
func (e *Editor) updateLaterPart(later *contentline.Component, f EventFields) error {
	part, err := NewEditor(later, e.occurrence.ID, e.entryParser.zones, e.opt)
	if err != nil {
		return ErrCannotSplit
	}
	// The part may repeat in a simpler way than the whole series, which is no change by the user.
	old, own := e.EventFields(), part.EventFields()
	if f.Repeat == old.Repeat {
		f.Repeat = own.Repeat
		if f.RepeatUntil.Equal(old.RepeatUntil) {
			f.RepeatUntil = own.RepeatUntil
		}
	}
	part.beginsAtSelection = true
	return part.Update(f, AllOccurrences)
}

// inheritPrivacy marks a part of the series as private if the whole series is. One private exception
// hides a series from those who can only view its calendar, and the other part must not reveal it.
func (e *Editor) inheritPrivacy(part *contentline.Component) {
	isPrivate := func(p *contentline.Component) bool { return slices.ContainsFunc(p.Props, IsPrivateClass) }
	if !slices.ContainsFunc(e.eventComponents(), isPrivate) || slices.ContainsFunc(entryComponents(part), isPrivate) {
		return
	}
	for _, p := range entryComponents(part) {
		p.SetProperty("CLASS", "PRIVATE")
	}
}

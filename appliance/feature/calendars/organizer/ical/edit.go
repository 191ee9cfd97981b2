package ical

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// Errors of an [Editor].
var (
	// ErrNoOccurrence means that the file holds no event, or that the event has no occurrence with
	// the requested ID.
	ErrNoOccurrence = errors.New("ical: no such occurrence")
	// ErrSeriesOnly means that a change can only apply to all occurrences of an event.
	ErrSeriesOnly = errors.New("ical: the change applies only to a whole series")
	// ErrStartFixedByRecurrenceRule means that a series cannot be moved, because its recurrence rule names the
	// days or times on which it occurs.
	ErrStartFixedByRecurrenceRule = errors.New("ical: the recurrence rule determines the start")
	// ErrEndBeforeStart means that a series would end before the occurrence that a change applies to.
	ErrEndBeforeStart = errors.New("ical: the series ends before it starts")
	// ErrCannotSplit means that two series cannot have the same occurrences as the one that they
	// would replace.
	ErrCannotSplit = errors.New("ical: the series cannot be split")
)

// EventFields are the parts of an event that an [Editor] reads and writes.
type EventFields struct {
	// EventText holds the event's text fields in full, without the truncation that is applied for
	// display.
	EventText
	// Start, End and AllDay have the same meaning as in an [Occurrence].
	Start, End time.Time
	IsAllDay   bool
	Repeat     Repeat
	// RepeatUntil is the last day on which the series may occur in the viewer's zone, as a midnight
	// in UTC. It is zero if the event repeats for ever or not at all.
	RepeatUntil time.Time
	Reminder    Reminder
}

func (f EventFields) hasSameTimes(other EventFields) bool {
	return f.IsAllDay == other.IsAllDay && f.Start.Equal(other.Start) && f.End.Equal(other.End)
}

// EditScope selects the occurrences of a recurring event to which a change applies.
type EditScope int

// The scopes of a change.
const (
	ThisOccurrence EditScope = iota
	AllOccurrences
	ThisAndFollowing
)

// EditOptions holds the circumstances of an edit. All fields are required.
type EditOptions struct {
	// ViewerZone is the zone in which dates, and times without a zone, are interpreted.
	ViewerZone *time.Location
	// HomeZone is the zone in which new times are written. Existing times keep their zone.
	HomeZone *time.Location
	// Now is recorded as the time of the change.
	Now time.Time
}

// Editor makes one change to an event, starting from one of its occurrences. It rewrites only the
// properties whose fields change, and preserves all others. After an error, the calendar may be
// partly changed and must be discarded.
type Editor struct {
	opt         EditOptions
	calendar    *contentline.Component
	entryParser *entryParser
	main        *contentline.Component // the VEVENT that defines the event or series; nil if the file has only overrides of single occurrences
	// selectedComponent is the component that describes the occurrence being edited: the one that
	// overrides that occurrence, or else main.
	selectedComponent *contentline.Component
	// source supplies the details of the occurrence. It differs from selectedComponent if an earlier
	// exception with RANGE=THISANDFUTURE applies.
	source      *contentline.Component
	original    *Event // the event before the change
	occurrence  Occurrence
	isRecurring bool // the event has a recurrence rule or additional dates
	// beginsAtSelection keeps a new frequency from adding occurrences before the selected one.
	beginsAtSelection bool
}

// NewEvent returns a VCALENDAR with one new event. The error is [ErrEndBeforeStart].
func NewEvent(uid string, f EventFields, zones *ZoneCache, opt EditOptions) (*contentline.Component, error) {
	p := &contentline.Component{Name: "VEVENT"}
	calendar := &contentline.Component{Name: "VCALENDAR", Children: []*contentline.Component{p}}
	calendar.SetProperty("VERSION", "2.0")
	calendar.SetProperty("PRODID", "-//redhen//Calendar//EN")
	p.SetProperty("UID", uid)
	p.SetProperty("CREATED", formatUTC(opt.Now))
	e := &Editor{opt: opt, calendar: calendar, entryParser: newEntryParser(calendar, zones), main: p}
	e.setTimes(p, f)
	setDetails(p, EventFields{}, f)
	setRepeat(p, f.Repeat)
	e.stampRevision(p, 0)
	if f.Repeat == RepeatNever {
		return calendar, nil
	}
	return calendar, e.setRepeatUntil(f.RepeatUntil)
}

// NewEditor returns an editor that modifies calendar in place. The argument id is an
// [Occurrence.ID]. If it is empty, the editor starts from the first occurrence, and every change
// applies to the whole event.
func NewEditor(calendar *contentline.Component, id string, zones *ZoneCache, opt EditOptions) (*Editor, error) {
	ApplyDefaultZone(calendar, zones)
	event, err := ParseEvent(calendar, zones)
	if err != nil || event.ComponentName != "VEVENT" {
		return nil, ErrNoOccurrence
	}
	e := &Editor{opt: opt, calendar: calendar, entryParser: newEntryParser(calendar, zones)}
	for i, p := range e.eventComponents() {
		switch n := &event.mainAndExceptions[i]; {
		case !n.hasStart:
		case n.recurrenceID == nil && e.main == nil:
			if e.main, e.isRecurring = p, n.recurs(); e.selectedComponent == nil && (id == "" || !e.isRecurring) {
				e.selectedComponent, e.occurrence = p, e.firstOccurrence(n)
				e.occurrence.ID = ""
			}
		case n.recurrenceID != nil && n.recurrenceID.occurrenceID() == id:
			e.selectedComponent, e.occurrence = p, e.firstOccurrence(n)
		}
	}
	if e.selectedComponent == nil && !e.selectRegularOccurrence(event, id) {
		return nil, ErrNoOccurrence
	}
	e.original, e.source = event, e.eventComponents()[e.occurrence.entry.index]
	return e, nil
}

// eventComponents returns the main component and the exceptions, in file order.
func (e *Editor) eventComponents() []*contentline.Component {
	return entryComponents(e.calendar)
}

// exceptions returns the components that override single occurrences.
func (e *Editor) exceptions() []*contentline.Component {
	return slices.DeleteFunc(e.eventComponents(), func(p *contentline.Component) bool {
		return e.entryParser.parseTimeProperty(p.FirstProperty("RECURRENCE-ID")) == nil
	})
}

func (e *Editor) firstOccurrence(n *eventEntry) Occurrence {
	s := occurrenceSearch{viewerZone: &timeZone{loc: e.opt.ViewerZone}, budget: maxExpansionStepsPerEvent}
	start := s.toInstant(n.start)
	return s.newOccurrence(n, n.start, n.originalStart(), start, s.occurrenceEnd(n, recurrenceDate{start: n.start}, start))
}

// selectRegularOccurrence selects the occurrence with the given ID among those that no separate
// component overrides, and reports whether the event has one.
func (e *Editor) selectRegularOccurrence(event *Event, id string) bool {
	at, ok := parseDateTime(id, nil)
	if !ok || e.main == nil {
		return false
	}
	s := &occurrenceSearch{viewerZone: &timeZone{loc: e.opt.ViewerZone}, budget: maxExpansionStepsPerEvent}
	series, start := e.entryParser.parseEntry(e.main), s.toInstant(at)
	wall := s.inSeriesZone(&series, at).wallClock
	for _, g := range s.segments(&series, event.mainAndExceptions) {
		if g.entry.changesFuture && !wall.Before(g.first) {
			start = s.toInstant(dateTime{wallClock: wall.Add(g.shift()), tz: g.newStart.tz})
		}
	}
	all, _ := event.Occurrences(start, start.Add(time.Second), e.opt.ViewerZone, maxExpansionStepsPerEvent/100)
	i := slices.IndexFunc(all, func(o Occurrence) bool { return o.ID == id })
	if i >= 0 {
		e.selectedComponent, e.occurrence = e.main, all[i]
	}
	return i >= 0
}

// OffersScopeChoice reports whether a change can apply either to the occurrence or to its whole series.
func (e *Editor) OffersScopeChoice() bool { return e.isRecurring && e.occurrence.ID != "" }

// CanEditRecurrence reports whether the event's recurrence can be changed. It cannot if the file holds an
// occurrence without its series, as after an invitation to a single meeting.
func (e *Editor) CanEditRecurrence() bool { return e.isRecurring || e.selectedComponent == e.main }

// EventFields returns the values of the occurrence.
func (e *Editor) EventFields() EventFields {
	f := readDetails(e.source)
	f.Start, f.End, f.IsAllDay = e.occurrence.Start, e.occurrence.End, e.occurrence.AllDay
	if e.isRecurring {
		f.Repeat = e.readRepeat()
		f.RepeatUntil = e.readRepeatUntil()
	}
	return f
}

// ChangesOnlyRepeatEnd reports whether f differs from the occurrence in nothing but the end of its
// series. Such a change has the same result with every scope.
func (e *Editor) ChangesOnlyRepeatEnd(f EventFields) bool {
	old := e.EventFields()
	isNewEnd := !f.RepeatUntil.Equal(old.RepeatUntil)
	f.RepeatUntil = old.RepeatUntil
	return isNewEnd && f == old
}

// Update changes the occurrence or its series to the values in f, and raises the SEQUENCE of the
// components that change. A new end always applies to the series. For the scope [ThisAndFollowing],
// see [Editor.UpdateFollowing].
//
// The errors are [ErrSeriesOnly], [ErrStartFixedByRecurrenceRule] and [ErrEndBeforeStart].
func (e *Editor) Update(f EventFields, scope EditScope) error {
	old := e.EventFields()
	if !e.OffersScopeChoice() || e.ChangesOnlyRepeatEnd(f) {
		scope = AllOccurrences
	}
	isSeries := e.isRecurring && scope == AllOccurrences
	if f.Repeat != old.Repeat && !isSeries && (e.isRecurring || !e.CanEditRecurrence()) {
		return ErrSeriesOnly
	}
	setsEnd := f.Repeat != old.Repeat || !f.RepeatUntil.Equal(old.RepeatUntil)
	return e.stampChanges(func() error {
		if err := e.updateFields(old, f, isSeries); err != nil {
			return err
		}
		if f.Repeat == RepeatNever || (!setsEnd && !isSeries) {
			return nil
		}
		rule, ok := e.onlyRule()
		if !ok {
			return nil
		}
		if !setsEnd {
			return e.keepRepeatUntil(rule, old, f)
		}
		if err := e.setRepeatUntil(f.RepeatUntil); err != nil {
			return err
		}
		if !slices.Contains(e.calendar.Children, e.selectedComponent) && !isSeries { // the end has removed the edit
			return ErrEndBeforeStart
		}
		return nil
	})
}

// updateFields is [Editor.Update] without the end of the series.
func (e *Editor) updateFields(old, f EventFields, isSeries bool) error {
	switch {
	case isSeries && f.Repeat != RepeatNever:
		return e.updateSeries(old, f)
	case isSeries:
		e.keepOnlySelectedOccurrence()
	case e.isRecurring && e.selectedComponent == e.main:
		e.selectedComponent = e.addException()
	default:
		e.detachFromFuture()
	}
	setDetails(e.selectedComponent, old, f)
	startsRepeating := !e.isRecurring && f.Repeat != RepeatNever
	if startsRepeating {
		setRepeat(e.selectedComponent, f.Repeat)
	}
	if startsRepeating || !f.hasSameTimes(old) {
		e.setTimes(e.selectedComponent, f)
	}
	return nil
}

// copyOccurrence returns a copy of the source component that describes only the occurrence.
func (e *Editor) copyOccurrence() *contentline.Component {
	p := e.source.Clone()
	p.RemoveProperties("RRULE", "RDATE", "EXRULE", "EXDATE")
	e.setTimes(p, e.EventFields())
	return p
}

// addException adds a component that overrides the selected occurrence, initially with the same
// values, and returns it.
func (e *Editor) addException() *contentline.Component {
	p := e.copyOccurrence()
	p.ReplaceProperty(e.occurrenceProperty("RECURRENCE-ID"))
	e.calendar.Children = append(e.calendar.Children, p)
	return p
}

// keepOnlySelectedOccurrence replaces the recurring event with a single event at the selected
// occurrence.
func (e *Editor) keepOnlySelectedOccurrence() {
	if e.selectedComponent == e.main {
		e.selectedComponent = e.copyOccurrence()
	}
	e.selectedComponent.RemoveProperties("RECURRENCE-ID")
	e.calendar.Children = append(slices.DeleteFunc(e.calendar.Children, IsEntry), e.selectedComponent)
}

// occurrenceProperty returns an EXDATE or RECURRENCE-ID property that names the occurrence. It has
// the value type and the zone of the series' DTSTART, as RFC 5545 §3.8.4.4 requires.
func (e *Editor) occurrenceProperty(name string) contentline.Property {
	s := e.seriesStart()
	return s.format.apply(contentline.Property{Name: name}, s.wallClockOf(e.occurrence.originalStart))
}

// DeletesWholeEvent reports whether a deletion with the given scope leaves nothing of the event, so that
// the caller must delete its file instead of calling [Editor.DeleteOccurrence] or [Editor.DeleteFollowing].
func (e *Editor) DeletesWholeEvent(scope EditScope) bool {
	if scope == ThisAndFollowing && e.OffersScopeChoice() {
		return e.isFirstOccurrence()
	}
	return e.occurrence.ID == "" || e.isRecurring && scope == AllOccurrences || e.main == nil && len(e.eventComponents()) == 1
}

// DeleteOccurrence excludes the occurrence from its series and removes its exception, if any.
func (e *Editor) DeleteOccurrence() {
	sequence := e.nextSequence()
	e.detachFromFuture()
	if e.selectedComponent != e.main {
		e.removeEntry(e.selectedComponent)
	}
	if e.main != nil {
		e.main.Props = append(e.main.Props, e.occurrenceProperty("EXDATE"))
		e.stampRevision(e.main, sequence)
	}
}

// RestoreOccurrence undoes [Editor.DeleteOccurrence]. The editor holds the version from before the
// deletion. The occurrence is restored in current, whose other changes are preserved. It returns
// [ErrNoOccurrence] if current has changed so much that the occurrence has no place in it.
func (e *Editor) RestoreOccurrence(current *contentline.Component) error {
	target := &Editor{opt: e.opt, calendar: current}
	sequence := target.nextSequence()
	if e.main != nil {
		exclusion, found := e.occurrenceProperty("EXDATE"), false
		for _, p := range target.eventComponents() {
			if i := slices.Index(p.Props, exclusion); i >= 0 {
				p.Props, found = slices.Delete(p.Props, i, i+1), true
				target.stampRevision(p, sequence)
			}
		}
		if !found {
			return ErrNoOccurrence
		}
	}
	if e.selectedComponent != e.main {
		current.Children = append(current.Children, e.selectedComponent)
		target.stampRevision(e.selectedComponent, sequence)
	}
	return nil
}

func (e *Editor) removeEntry(entry *contentline.Component) {
	e.calendar.Children = slices.DeleteFunc(e.calendar.Children, func(p *contentline.Component) bool { return p == entry })
}

// stampChanges calls change, and then updates the SEQUENCE and the modification time of each
// component that change has added or modified.
func (e *Editor) stampChanges(change func() error) error {
	sequence, before := e.nextSequence(), map[*contentline.Component]string{}
	for _, p := range e.eventComponents() {
		before[p] = p.ContentHash()
	}
	if err := change(); err != nil {
		return err
	}
	for _, p := range e.eventComponents() {
		if before[p] != p.ContentHash() {
			e.stampRevision(p, sequence)
		}
	}
	return nil
}

// nextSequence returns a SEQUENCE that exceeds those of all components of the event.
func (e *Editor) nextSequence() int64 {
	var highest int64
	for _, p := range e.eventComponents() {
		highest = max(highest, sequenceOf(p))
	}
	return highest + 1
}

// stampRevision records the revision of a component and the time of the change.
func (e *Editor) stampRevision(p *contentline.Component, sequence int64) {
	p.SetProperty("SEQUENCE", strconv.FormatInt(sequence, 10))
	p.SetProperty("DTSTAMP", formatUTC(e.opt.Now))
	p.SetProperty("LAST-MODIFIED", formatUTC(e.opt.Now))
}

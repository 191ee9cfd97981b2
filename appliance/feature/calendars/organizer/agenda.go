package organizer

import (
	"redhen/appliance/feature/calendars/organizer/ical"

	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/text/collation"
)

// Limits on the number of occurrences in an agenda, per event and in total.
const (
	maxOccurrencesPerEvent = 500
	maxAgendaOccurrences   = 10_000
)

// Occurrence is a single instance of an event.
type Occurrence struct {
	// Title may be empty. Notes is plain text with line breaks. After 4,000 bytes it is truncated
	// and ends with "…".
	Title, Location, Notes string
	// Start and End are in the requested time zone and may lie outside the requested range. End is
	// exclusive. For an all-day event it is the midnight after the last day, and for an event
	// without a duration it equals Start.
	Start, End time.Time
	IsAllDay   bool
	// CalendarTitle is the title of the event's calendar. Colour is that calendar's colour, as
	// "#RRGGBB".
	CalendarTitle, CalendarColour string
	// FilePath is the path of the event's file. It is empty if another user owns the calendar.
	FilePath string
	// Ref identifies the occurrence for [Organizer.OpenEvent].
	Ref EventRef
	// CanEdit is true if the user may change the event.
	CanEdit bool
	// Repeat says how the series recurs to which the occurrence belongs.
	Repeat   ical.Repeat
	Reminder ical.Reminder
}

// Agenda lists the events in a time range.
type Agenda struct {
	// Occurrences are sorted by start time, with all-day events first. An occurrence that lasts
	// several days appears once.
	Occurrences []Occurrence
	// IsIncomplete is true if occurrences may be missing, because there are too many or because no
	// reachable box has the content of an event.
	IsIncomplete bool
	// DoubtfulCount is the number of events whose times in the range may be wrong or missing.
	// DoubtfulEvents holds the first maxDoubtfulEvents of them.
	DoubtfulCount  int
	DoubtfulEvents []DoubtfulEvent
}

const maxDoubtfulEvents = 20

// DoubtfulEvent is an event that could not be interpreted completely.
type DoubtfulEvent struct {
	Title, CalendarTitle string
	Doubts               []ical.Doubt
}

// addDoubts records an event if its doubts concern the agenda's range. An event whose start or
// recurrence rule is not understood may belong in any range.
func (a *Agenda) addDoubts(c Collection, e *ical.Event, occursInRange bool) {
	concernsRange := func(d ical.Doubt) bool {
		return occursInRange || !e.HasStart() || d.Cause == ical.DoubtUnreadableRule || d.Cause == ical.DoubtUnsupportedScale
	}
	if !slices.ContainsFunc(e.Doubts, concernsRange) {
		return
	}
	if a.DoubtfulCount++; a.DoubtfulCount <= maxDoubtfulEvents {
		a.DoubtfulEvents = append(a.DoubtfulEvents, DoubtfulEvent{e.Title(), c.Title, e.Doubts})
	}
}

// add records the occurrences of an event.
func (a *Agenda) add(c Collection, it Item, times []ical.Occurrence) {
	a.addDoubts(c, it.summary.event, len(times) > 0)
	repeat := it.summary.event.Repeat()
	for _, t := range times {
		if !t.Cancelled {
			a.Occurrences = append(a.Occurrences, Occurrence{
				Title: t.Title, Location: t.Location, Notes: t.Notes,
				Start: t.Start, End: t.End, IsAllDay: t.AllDay,
				CalendarTitle: c.Title, CalendarColour: c.Colour,
				FilePath: c.pathInOwnSpace(it), Ref: EventRef{c.Name, it.Name, t.ID}, CanEdit: c.CanEdit(),
				Repeat: repeat, Reminder: t.Reminder(),
			})
		}
	}
}

// MayHaveEvents reports whether a calendar has an event, or content that cannot be read at the
// moment. To-dos do not count.
func (o *Organizer) MayHaveEvents(ctx context.Context, c Collection) bool {
	if c.IsUnavailable {
		return true
	}
	view, err := o.loadView(ctx, c.Files, c)
	if err != nil || view.isIncomplete {
		return true
	}
	return slices.ContainsFunc(view.items, func(it *indexedItem) bool { return it.ComponentName() == "VEVENT" })
}

// Agenda returns the events of all calendars that overlap the range [from, to), as seen in the time
// zone loc. It omits to-dos and cancelled events.
func (o *Organizer) Agenda(ctx context.Context, files *space.FS, from, to time.Time, loc *time.Location) (Agenda, error) {
	var a Agenda
	var work ical.ExpansionBudget
	skipped, err := o.forEachView(ctx, files, KindCalendar, func(c Collection, view *folderView) {
		for _, it := range view.items {
			if it.span.Overlaps(from, to) && it.ComponentName() == "VEVENT" && ctx.Err() == nil {
				limit := min(maxOccurrencesPerEvent, maxAgendaOccurrences-len(a.Occurrences))
				times, complete := work.Occurrences(it.summary.event, from, to, loc, limit)
				a.IsIncomplete = a.IsIncomplete || !complete
				a.add(c, it.Item, times)
			}
		}
	})
	a.IsIncomplete = a.IsIncomplete || skipped
	collation.Sort(a.Occurrences, func(x Occurrence) string { return x.Title })
	rank := map[bool]int{true: -1}
	slices.SortStableFunc(a.Occurrences, func(x, y Occurrence) int {
		return cmp.Or(x.Start.Compare(y.Start), rank[x.IsAllDay]-rank[y.IsAllDay])
	})
	return a, err
}

// pathInOwnSpace returns the path of an item, or "" if it is in the space of another user.
func (c Collection) pathInOwnSpace(it Item) string {
	if !c.IsOwn() {
		return ""
	}
	return it.Path
}

// forEachView calls fn for every collection of the given kind. It reports whether it skipped a shared
// collection, or the content of an item, that cannot be read at the moment.
func (o *Organizer) forEachView(ctx context.Context, files *space.FS, kind CollectionKind, fn func(Collection, *folderView)) (skipped bool, err error) {
	all, err := o.ListCollections(ctx, files, kind)
	if err != nil {
		return false, err
	}
	for _, c := range all {
		if c.IsUnavailable {
			skipped = true
			continue
		}
		view, err := o.loadView(ctx, c.Files, c)
		switch {
		case err == nil:
			skipped = skipped || view.isIncomplete
			fn(c, view)
		case errors.Is(err, space.ErrNotFound): // the collection has just been deleted
		case c.IsOwn():
			return false, err
		default:
			skipped = true
		}
	}
	return skipped, ctx.Err()
}

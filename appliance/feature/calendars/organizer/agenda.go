package organizer

import (
	"redhen/appliance/feature/calendars/organizer/ical"

	"cmp"
	"context"
	"slices"
	"time"

	"redhen/appliance/feature/calendars/organizer/vcard"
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

// Agenda returns the events of all calendars that overlap the range [from, to), as seen in the time
// zone loc. It omits to-dos and cancelled events.
func (o *Organizer) Agenda(ctx context.Context, files *space.FS, from, to time.Time, loc *time.Location) (Agenda, error) {
	var a Agenda
	var work ical.ExpansionBudget
	skipped, err := o.forEachItem(ctx, files, KindCalendar, func(c Collection, it Item) {
		if a.IsIncomplete = a.IsIncomplete || it.summary == nil; it.ComponentName() != "VEVENT" {
			return
		}
		times, complete := work.Occurrences(it.summary.event, from, to, loc, min(maxOccurrencesPerEvent, maxAgendaOccurrences-len(a.Occurrences)))
		a.IsIncomplete = a.IsIncomplete || !complete
		a.addDoubts(c, it.summary.event, len(times) > 0)
		for _, t := range times {
			if !t.Cancelled {
				a.Occurrences = append(a.Occurrences, Occurrence{t.Title, t.Location, t.Notes, t.Start, t.End, t.AllDay, c.Title, c.Colour, c.pathInOwnSpace(it), EventRef{c.Name, it.Name, t.ID}, c.CanEdit()})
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

// forEachItem calls fn for each item of every collection of the given kind. It reports whether it
// skipped a shared collection that cannot be read at the moment.
func (o *Organizer) forEachItem(ctx context.Context, files *space.FS, kind CollectionKind, fn func(Collection, Item)) (skipped bool, err error) {
	all, err := o.ListCollections(ctx, files, kind)
	if err != nil {
		return false, err
	}
	for _, c := range all {
		if c.IsUnavailable {
			skipped = true
			continue
		}
		items, err := o.Items(ctx, c.Files, c)
		if err = ignoreError(err, space.ErrNotFound); err != nil && c.IsOwn() {
			return false, err
		}
		skipped = skipped || err != nil
		for _, it := range items {
			if err := ctx.Err(); err != nil {
				return false, err
			}
			fn(c, it)
		}
	}
	return skipped, nil
}

// Contact is a vCard in an address book. Its slices are shared and must not be modified.
type Contact struct {
	vcard.Card
	// AddressBookTitle is the title of the contact's address book.
	AddressBookTitle string
	// FilePath is the path of the contact's file. It is empty if another user owns the address book.
	FilePath string
}

// Contacts returns the contacts of all address books, sorted by name. It omits groups. The result
// partial is true if no reachable box has the content of some contacts.
func (o *Organizer) Contacts(ctx context.Context, files *space.FS) (all []Contact, partial bool, err error) {
	skipped, err := o.forEachItem(ctx, files, KindAddressBook, func(c Collection, it Item) {
		if partial = partial || it.summary == nil; it.summary != nil && !it.summary.card.IsGroup {
			all = append(all, Contact{*it.summary.card, c.Title, c.pathInOwnSpace(it)})
		}
	})
	collation.Sort(all, func(c Contact) string { return c.Name })
	return all, partial || skipped, err
}

package organizer

import (
	"redhen/appliance/feature/organizer/ical"

	"cmp"
	"context"
	"slices"
	"time"

	"redhen/appliance/feature/organizer/vcard"
	"redhen/appliance/files/space"
	"redhen/provision/text/collation"
)

// The most times in an agenda, of one event and of all.
const (
	maxOccurrencesPerEvent = 500
	maxAgendaOccurrences   = 10_000
)

// Occurrence is one time at which an event takes place.
type Occurrence struct {
	// Title may be empty. Notes are plain text with line ends; they end with "…" after 4,000 bytes.
	Title, Location, Notes string
	// Start and End are in the zone that was asked for, and may lie outside of the span. End is the first moment
	// behind the event: for one of whole days the midnight after its last day, for one without a length its Start.
	Start, End time.Time
	AllDay     bool
	// CalendarTitle is the title of its calendar, Colour that calendar's "#RRGGBB".
	CalendarTitle, Colour string
	// Path is that of its file.
	Path string
}

// Agenda is what takes place in a span of time.
type Agenda struct {
	// Occurrences are in the order of their starts, whole days first. One that lasts several days is there once.
	Occurrences []Occurrence
	// Incomplete says that some may be missing: they are too many, or their bytes are at no box in reach.
	Incomplete bool
}

// Agenda returns the events of all calendars that touch the span from one moment up to another, as they are
// seen in loc. To-dos and what is cancelled are not among them.
func (o *Organizer) Agenda(ctx context.Context, files *space.FS, from, to time.Time, loc *time.Location) (Agenda, error) {
	var a Agenda
	var work ical.ExpansionBudget
	err := o.forEachItem(ctx, files, KindCalendar, func(c Collection, it Item) {
		if a.Incomplete = a.Incomplete || it.summary == nil; it.ComponentName() != "VEVENT" {
			return
		}
		times, complete := work.Occurrences(it.summary.event, from, to, loc, min(maxOccurrencesPerEvent, maxAgendaOccurrences-len(a.Occurrences)))
		a.Incomplete = a.Incomplete || !complete
		for _, t := range times {
			if !t.Cancelled {
				a.Occurrences = append(a.Occurrences, Occurrence{t.Title, t.Location, t.Notes, t.Start, t.End, t.AllDay, c.Title, c.Colour, it.Path})
			}
		}
	})
	collation.Sort(a.Occurrences, func(x Occurrence) string { return x.Title })
	rank := map[bool]int{true: -1}
	slices.SortStableFunc(a.Occurrences, func(x, y Occurrence) int {
		return cmp.Or(x.Start.Compare(y.Start), rank[x.AllDay]-rank[y.AllDay])
	})
	return a, err
}

// forEachItem calls fn with the items of all collections of a kind.
func (o *Organizer) forEachItem(ctx context.Context, files *space.FS, kind CollectionKind, fn func(Collection, Item)) error {
	all, err := o.Collections(ctx, files, kind)
	if err != nil {
		return err
	}
	for _, c := range all {
		items, err := o.Items(ctx, files, c)
		if ignoreError(err, space.ErrNotFound) != nil {
			return err
		}
		for _, it := range items {
			if err := ctx.Err(); err != nil {
				return err
			}
			fn(c, it)
		}
	}
	return nil
}

// Contact is a card of an address book. Its slices are shared, and must not be changed.
type Contact struct {
	vcard.Card
	// AddressBookTitle is the title of its address book.
	AddressBookTitle string
	// Path is that of its file.
	Path string
}

// Contacts returns the cards of all address books in the order of their names; groups are not among them.
// partial says that the bytes of some are at no box in reach.
func (o *Organizer) Contacts(ctx context.Context, files *space.FS) (all []Contact, partial bool, err error) {
	err = o.forEachItem(ctx, files, KindAddressBook, func(c Collection, it Item) {
		if partial = partial || it.summary == nil; it.summary != nil && !it.summary.card.IsGroup {
			all = append(all, Contact{*it.summary.card, c.Title, it.Path})
		}
	})
	collation.Sort(all, func(c Contact) string { return c.Name })
	return all, partial, err
}

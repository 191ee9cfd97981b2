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
	maxTimes  = 500
	maxAgenda = 10_000
)

// Occurrence is one time at which an event takes place.
type Occurrence struct {
	// Title may be empty. Notes are plain text with line ends; they end with "…" after 4,000 bytes.
	Title, Place, Notes string
	// Start and End are in the zone that was asked for, and may lie outside of the span. End is the first moment
	// behind the event: for one of whole days the midnight after its last day, for one without a length its Start.
	Start, End time.Time
	AllDay     bool
	// Calendar is the title of its calendar, Colour that calendar's "#RRGGBB".
	Calendar, Colour string
	// Path is that of its file.
	Path string
}

// Agenda is what takes place in a span of time.
type Agenda struct {
	// Occurrences are in the order of their starts, whole days first. One that lasts several days is there once.
	Occurrences []Occurrence
	// Partial says that some may be missing: they are too many, or their bytes are at no box in reach.
	Partial bool
}

// Agenda returns the events of all calendars that touch the span from one moment up to another, as they are
// seen in loc. To-dos and what is cancelled are not among them.
func (o *Organizer) Agenda(ctx context.Context, files *space.FS, from, to time.Time, loc *time.Location) (Agenda, error) {
	var a Agenda
	var work ical.Work
	err := o.each(ctx, files, Calendar, func(c Collection, it Item) {
		if a.Partial = a.Partial || it.gist == nil; it.Component() != "VEVENT" {
			return
		}
		times, all := work.Times(it.gist.event, from, to, loc, min(maxTimes, maxAgenda-len(a.Occurrences)))
		a.Partial = a.Partial || !all
		for _, t := range times {
			if !t.Cancelled {
				a.Occurrences = append(a.Occurrences, Occurrence{t.Title, t.Place, t.Notes, t.Start, t.End, t.AllDay, c.Title, c.Colour, it.Path})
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

// each calls fn with the items of all collections of a kind.
func (o *Organizer) each(ctx context.Context, files *space.FS, kind Kind, fn func(Collection, Item)) error {
	all, err := o.Collections(ctx, files, kind)
	if err != nil {
		return err
	}
	for _, c := range all {
		items, err := o.Items(ctx, files, c)
		if unless(err, space.ErrNotFound) != nil {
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
	// Book is the title of its address book.
	Book string
	// Path is that of its file.
	Path string
}

// Contacts returns the cards of all address books in the order of their names; groups are not among them.
// partial says that the bytes of some are at no box in reach.
func (o *Organizer) Contacts(ctx context.Context, files *space.FS) (all []Contact, partial bool, err error) {
	err = o.each(ctx, files, Book, func(c Collection, it Item) {
		if partial = partial || it.gist == nil; it.gist != nil && !it.gist.card.Group {
			all = append(all, Contact{*it.gist.card, c.Title, it.Path})
		}
	})
	collation.Sort(all, func(c Contact) string { return c.Name })
	return all, partial, err
}

package calendarui

import (
	"context"
	"time"

	"redhen/appliance/feature/calendars/organizer"
)

const (
	// birthdayColour is the colour of birthdays, which no calendar has by default.
	birthdayColour = "#D9A21B"
	// birthdayTimeout limits how long the calendar waits for address books.
	birthdayTimeout = 3 * time.Second
)

// agendaEntry is an occurrence of an event, or a birthday that is shown like one.
type agendaEntry struct {
	organizer.Occurrence
	contactURL string // empty for an event
}

// loadBirthdays returns the birthdays in the range [from, to). If some cannot be read, it records
// that in b, because the calendar is still useful without them.
func (or *organizerRequest) loadBirthdays(b *calendarBody, from, to time.Time) (entries []agendaEntry) {
	ctx, cancel := context.WithTimeout(or.R.Context(), birthdayTimeout)
	defer cancel()
	all, isPartial, err := or.Organizer.Birthdays(ctx, or.userFiles, from, to)
	b.IsIncomplete = b.IsIncomplete || isPartial || err != nil
	for _, birthday := range all {
		date := birthday.Date
		start := startOfDay(time.Date(date.Year(), date.Month(), date.Day(), 12, 0, 0, 0, from.Location()), 0)
		o := organizer.Occurrence{
			Title:          or.Translate("birthday.title", "name", or.contactName(birthday.Contact)),
			Start:          start,
			End:            startOfDay(start, 1),
			IsAllDay:       true,
			CalendarTitle:  or.Translate("birthday.calendar"),
			CalendarColour: birthdayColour,
		}
		if birthday.Age > 0 {
			o.Title = or.Translate("birthday.title.age", "name", or.contactName(birthday.Contact), "age", birthday.Age)
		}
		entries = append(entries, agendaEntry{o, contactURL("/contacts", birthday.Contact.Ref())})
	}
	return entries
}

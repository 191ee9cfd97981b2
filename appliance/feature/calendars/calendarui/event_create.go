package calendarui

import (
	"crypto/rand"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// handleNewEventPage shows the form for an event of one hour on the selected day. It starts at
// 09:00, or today at the next full hour.
func (or *organizerRequest) handleNewEventPage() error {
	now := or.Now().In(or.userTimeZone())
	day, hour := or.shownDay(now), 9
	if day.Equal(startOfDay(now, 0)) {
		hour = min(now.Hour()+1, 22)
	}
	start := time.Date(day.Year(), day.Month(), day.Day(), hour, 0, 0, 0, day.Location())
	v := newEventValues(ical.EventFields{Start: start, End: start.Add(time.Hour)}, organizer.LastUsedCalendar(or.R.Context(), or.userFiles))
	v["id"] = rand.Text()
	return or.renderEventForm(or.NewFormWithValues(v), nil)
}

func (or *organizerRequest) handleCreateEvent(form *page.Form) error {
	opt := or.editOptions()
	f := readEventForm(form, ical.EventFields{}, eventValues{}, opt.ViewerZone)
	if f.Title == "" {
		form.AddError("title", "event.error.title")
	}
	if err := or.checkCalendarChoice(form, ""); err != nil {
		return err
	}
	if form.Failed() {
		return or.renderEventForm(form, nil)
	}
	c, err := or.ensureCollection(organizer.KindCalendar, form.Values["calendar"])
	if err == nil {
		err = or.Organizer.CreateEvent(or.R.Context(), c, newEventUID(form), f, opt)
	}
	if err != nil {
		or.addSaveError(form, err)
		return or.renderEventForm(form, nil)
	}
	if err := organizer.RememberCalendar(or.R.Context(), or.userFiles, c.Name); err != nil {
		or.Logger.Warn("cannot remember the calendar of a new event", "err", err)
	}
	return or.RedirectWithMessage(or.calendarURL(f.Start), or.Translate("event.added"))
}

// newEventUID derives a UID from the form's random ID and its values. Submitting the form again
// therefore names the same event, while going back and typing something else adds another event.
func newEventUID(form *page.Form) string {
	return contentline.HashLines(append(eventValues(form.Values).partHashes(), form.Get("id"))...)
}

// checkCalendarChoice adds an error to the form if it names a calendar that the form does not
// offer. The calendar named current, which holds the event now, is always offered.
func (or *organizerRequest) checkCalendarChoice(form *page.Form, current string) error {
	options, err := or.destinationOptions(organizer.KindCalendar, current)
	if err == nil && !hasOption(options, form.Values["calendar"]) {
		form.AddError("calendar", "event.error.calendar")
	}
	return err
}

// ensureCollection returns the named calendar or address book. It creates the default one if necessary.
func (or *organizerRequest) ensureCollection(kind organizer.CollectionKind, name string) (organizer.Collection, error) {
	if name == organizer.DefaultCollectionName {
		if _, err := or.userFiles.EnsureFolder(or.R.Context(), space.Join("/"+string(kind), name)); err != nil {
			return organizer.Collection{}, err
		}
	}
	return or.Organizer.Collection(or.R.Context(), or.userFiles, kind, name)
}

package calendarui

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
)

const timeLayout = "15:04"

// calendarBody is the template data of the calendar page, which shows either a month or a week.
type calendarBody struct {
	Title string
	// PreviousURL, TodayURL and NextURL lead to other months or weeks. MonthURL and WeekURL switch
	// between the two views.
	PreviousURL, TodayURL, NextURL, MonthURL, WeekURL, NewEventURL string
	Month                                                          *monthView // nil in the week view
	Days                                                           []dayView  // the days of the week, or the month's selected day
	Calendars                                                      collectionList
	HasEvents                                                      bool   // some calendar has an event, on any day
	TimeZone, TimeZoneLabel                                        string // the IANA name of the time zone, and its display name
	IsIncomplete                                                   bool
	DoubtfulCount                                                  int
	DoubtfulEvents                                                 []doubtfulEventView // may be fewer than DoubtfulCount
	NoEventsThisWeek                                               bool
}

type dayView struct {
	Date, Weekday string
	DayOfMonth    int
	IsToday       bool
	Events        []eventView
}

type calendarLabel struct{ Title, Colour string }

// eventView is an occurrence of an event as it is shown on one of its days.
type eventView struct {
	calendarLabel
	Name, Location, Notes string
	FileURL               string // empty in another user's calendar
	EditURL               string // empty if the user can only view the event
	ContactURL            string // set only for a birthday
	ShowsCalendar         bool   // the summary line names the calendar
	TimeText              string // the time on this day
	DateRangeText         string // the full date range, if the event spans several days
	RepeatText            string // empty if the event does not repeat
	ReminderText          string // empty if the event has no reminder
	AllDay                bool   // the event fills the whole day
}

// isWeekView reports whether the request comes from the week view or asks for it. The query
// parameter "day" selects a week, and "date" selects a month and one of its days.
func (or *organizerRequest) isWeekView() bool { return or.query.Has("day") }

func monthURL(day time.Time) string { return "/calendar?date=" + day.Format(time.DateOnly) }

func weekURL(day time.Time) string { return "/calendar?day=" + day.Format(time.DateOnly) }

// calendarURL returns the URL of a day in the view that the user is using.
func (or *organizerRequest) calendarURL(day time.Time) string {
	if or.isWeekView() {
		return weekURL(day)
	}
	return monthURL(day)
}

// shownDay returns the day that the user has selected in the month or week view.
func (or *organizerRequest) shownDay(now time.Time) time.Time {
	if or.isWeekView() {
		return or.requestedDay("day", now)
	}
	return or.requestedDay("date", now)
}

func (or *organizerRequest) handleCalendarPage() error {
	now := or.Now().In(or.userTimeZone())
	day := or.shownDay(now)
	b := &calendarBody{
		MonthURL: monthURL(day), WeekURL: weekURL(day), NewEventURL: or.eventURL("/calendar/new", organizer.EventRef{}),
		TimeZone: now.Location().String(), TimeZoneLabel: timeZoneLabel(now),
	}
	calendars, err := or.listCollections(organizer.KindCalendar)
	if err != nil {
		return err
	}
	b.Calendars, b.HasEvents = or.newCollectionList(calendarSection, calendars), slices.ContainsFunc(calendars, or.mayHaveEvents)
	or.hasSeveralCalendars = len(calendars) > 1
	fill := or.fillMonth
	if or.isWeekView() {
		fill = or.fillWeek
	}
	if err := fill(b, day, now); err != nil {
		return err
	}
	return or.Render("calendar", page.Page{Title: or.Translate("agenda.title"), ActiveTab: "more", ExtraStylesheet: stylesheet, IsWide: true, Body: b})
}

// loadOccurrences returns the birthdays and the occurrences in the range [from, to), and records in b
// whether some may be missing or wrong.
func (or *organizerRequest) loadOccurrences(b *calendarBody, from, to time.Time) ([]agendaEntry, error) {
	entries := or.loadBirthdays(b, from, to)
	if !b.HasEvents {
		b.HasEvents = len(entries) > 0
		return entries, nil
	}
	all, err := or.Organizer.Agenda(or.R.Context(), or.userFiles, from, to, from.Location())
	b.IsIncomplete = b.IsIncomplete || all.IsIncomplete
	b.DoubtfulCount, b.DoubtfulEvents = all.DoubtfulCount, or.newDoubtfulEventViews(all.DoubtfulEvents)
	for _, o := range all.Occurrences {
		entries = append(entries, agendaEntry{Occurrence: o})
	}
	return entries, err
}

func (or *organizerRequest) mayHaveEvents(c organizer.Collection) bool {
	return or.Organizer.MayHaveEvents(or.R.Context(), c)
}

// occurrencesOn returns the occurrences that overlap the day that begins at start. Those that fill
// the whole day come first.
func occurrencesOn(start time.Time, all []agendaEntry) []agendaEntry {
	end := startOfDay(start, 1)
	var whole, timed []agendaEntry
	for _, o := range all {
		switch {
		case !o.Start.Before(end) || !o.End.After(start) && o.Start.Before(start):
		case fillsDay(o, start, end):
			whole = append(whole, o)
		default:
			timed = append(timed, o)
		}
	}
	return slices.Concat(whole, timed)
}

func fillsDay(o agendaEntry, start, end time.Time) bool {
	return o.IsAllDay || o.Start.Before(start) && !o.End.Before(end)
}

// newDayView returns the day that begins at start, with the given occurrences.
func (or *organizerRequest) newDayView(start, now time.Time, occurrences []agendaEntry) dayView {
	d := dayView{Date: start.Format(time.DateOnly), DayOfMonth: start.Day(), Weekday: i18n.Capitalize(or.Translate(fmt.Sprint("weekday.", int(start.Weekday()))))}
	d.IsToday = d.Date == now.Format(time.DateOnly)
	for _, o := range occurrences {
		d.Events = append(d.Events, or.newEventView(o, start, startOfDay(start, 1)))
	}
	return d
}

func (or *organizerRequest) newEventView(o agendaEntry, start, end time.Time) eventView {
	e := eventView{
		calendarLabel: calendarLabel{or.displayTitle(o.CalendarTitle), o.CalendarColour},
		Name:          cmp.Or(o.Title, or.Translate("agenda.untitled")), Location: o.Location, Notes: o.Notes, FileURL: or.filePageURL(o.FilePath),
		ShowsCalendar: or.hasSeveralCalendars && o.contactURL == "",
		ContactURL:    o.contactURL,
	}
	if o.CanEdit {
		e.EditURL = or.eventURL("/calendar/event", o.Ref)
	}
	if o.Repeat != ical.RepeatNever {
		e.RepeatText = or.Translate(repeatLabelKeys[o.Repeat])
	}
	if o.Reminder.IsSet {
		e.ReminderText = or.formatReminder(int(o.Reminder.BeforeStart.Minutes()), o.IsAllDay)
	}
	before, after := o.Start.Before(start), o.End.After(end)
	switch {
	case fillsDay(o, start, end):
		e.TimeText, e.AllDay = or.Translate("agenda.all-day"), true
	case before:
		e.TimeText = or.Translate("agenda.until", "time", o.End.Format(timeLayout))
	case after:
		e.TimeText = or.Translate("agenda.from", "time", o.Start.Format(timeLayout))
	case o.End.Equal(o.Start):
		e.TimeText = o.Start.Format(timeLayout)
	default:
		e.TimeText = o.Start.Format(timeLayout) + "–" + o.End.Format(timeLayout)
	}
	if before || after {
		e.DateRangeText = or.Translate("agenda.span", "from", or.Translator.FormatShortDate(o.Start), "to", or.Translator.FormatShortDate(o.End.Add(-time.Second)))
	}
	return e
}

package calendarui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account/cookie"
	"redhen/appliance/feature/organizer"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
)

// timeZoneCookie has the time zone of the browser, which a script tells.
const timeZoneCookie = cookie.TimeZoneName

// weekBody is seven days from a Monday.
type weekBody struct {
	Title                          string
	PreviousWeekDate, NextWeekDate string // days in those weeks
	IsCurrentWeek                  bool   // today is in it
	Days                           []dayView
	Calendars                      []calendarLabel // which colour is whose, if there are several
	TimeZone, TimeZoneLabel        string          // the time zone, and what people call it
	Partial                        bool
	NoEventsThisWeek               bool // nothing takes place
	NoEventsAtAll                  bool // in no week
}

type dayView struct {
	Date, Weekday string
	DayOfMonth    int
	IsToday       bool
	Events        []eventView
}

type calendarLabel struct{ Title, Colour string }

// eventView is an occurrence as one of its days shows it.
type eventView struct {
	calendarLabel
	Name, Location, Notes, FileURL string
	TimeText                       string // on this day
	DateRangeText                  string // the whole, if that is more than this day
	allDay                         bool   // it fills the day
}

// userTimeZone is the reader's: that of their browser, else that of the house.
func (q *organizerRequest) userTimeZone() *time.Location {
	if c, err := q.R.Cookie(timeZoneCookie); err == nil && c.Value != "" {
		if loc, err := time.LoadLocation(c.Value); err == nil {
			return loc
		}
	}
	return q.Now().Location()
}

// timeZoneLabel names a zone by its town, or else by its letters.
func timeZoneLabel(t time.Time) string {
	name := t.Location().String()
	if i := strings.LastIndex(name, "/"); i >= 0 && !strings.HasPrefix(name, "Etc/") {
		return strings.ReplaceAll(name[i+1:], "_", " ")
	}
	return t.Format("MST")
}

// startOfDay is the first moment of the day that is so many after t's. Where clocks skip
// midnight, time.Date may answer with the evening before.
func startOfDay(t time.Time, days int) time.Time {
	noon := time.Date(t.Year(), t.Month(), t.Day()+days, 12, 0, 0, 0, t.Location())
	first := time.Date(noon.Year(), noon.Month(), noon.Day(), 0, 0, 0, 0, t.Location())
	if first.Day() != noon.Day() {
		return first.Add(time.Hour)
	}
	return first
}

// startOfRequestedWeek begins the week of the day that is asked for, or else of today.
func (q *organizerRequest) startOfRequestedWeek(now time.Time) time.Time {
	at := now
	if d, err := time.Parse(time.DateOnly, q.R.URL.Query().Get("day")); err == nil && d.Year() > 1 {
		at = time.Date(d.Year(), d.Month(), d.Day(), 12, 0, 0, 0, now.Location())
	}
	return startOfDay(at, -(int(at.Weekday())+6)%7)
}

func (q *organizerRequest) handleWeekPage() error {
	now := q.Now().In(q.userTimeZone())
	from := q.startOfRequestedWeek(now)
	w := weekBody{
		Title: q.formatWeekTitle(from, startOfDay(from, 6), now), TimeZone: now.Location().String(), TimeZoneLabel: timeZoneLabel(now),
		PreviousWeekDate: startOfDay(from, -7).Format(time.DateOnly), NextWeekDate: startOfDay(from, 7).Format(time.DateOnly),
	}
	var err error
	if w.Calendars, err = q.nonEmptyCalendars(); err != nil {
		return err
	}
	var all organizer.Agenda
	if w.NoEventsAtAll = len(w.Calendars) == 0; !w.NoEventsAtAll {
		if all, err = q.Organizer.Agenda(q.R.Context(), q.userFiles, from, startOfDay(from, 7), now.Location()); err != nil {
			return err
		}
	}
	w.Partial, w.NoEventsThisWeek = all.Incomplete, len(all.Occurrences) == 0 && !all.Incomplete
	for i := range 7 {
		d := q.newDayView(startOfDay(from, i), all.Occurrences)
		d.IsToday = d.Date == now.Format(time.DateOnly)
		w.Days, w.IsCurrentWeek = append(w.Days, d), w.IsCurrentWeek || d.IsToday
	}
	return q.Render("week", page.Page{Title: q.Translate("agenda.title"), ActiveTab: "files", ExtraStylesheet: stylesheet, Wide: true, Body: w})
}

// nonEmptyCalendars are those that have something in them.
func (q *organizerRequest) nonEmptyCalendars() (list []calendarLabel, err error) {
	all, err := q.listCollections(organizer.KindCalendar)
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		items, err := q.Organizer.Items(q.R.Context(), q.userFiles, c)
		if err != nil {
			return nil, err
		}
		if len(items) > 0 {
			list = append(list, calendarLabel{q.displayTitle(c.Title), c.Colour})
		}
	}
	return list, nil
}

// formatWeekTitle says each month and year once, and no year that is this one.
func (q *organizerRequest) formatWeekTitle(first, last, now time.Time) string {
	from, to := q.Translator.FormatDate(first), q.Translator.FormatDate(last)
	if first.Year() != now.Year() || last.Year() != now.Year() {
		to = q.Translator.FormatLongDate(last)
	}
	if first.Month() == last.Month() {
		from = q.Translate("agenda.day", "day", first.Day())
	}
	return q.Translate("agenda.span", "from", from, "to", to)
}

// newDayView lists what touches the day that begins at start; what fills it comes first.
func (q *organizerRequest) newDayView(start time.Time, all []organizer.Occurrence) dayView {
	end := startOfDay(start, 1)
	d := dayView{Date: start.Format(time.DateOnly), DayOfMonth: start.Day(), Weekday: i18n.Capitalize(q.Translate(fmt.Sprint("weekday.", int(start.Weekday()))))}
	for _, o := range all {
		if o.Start.Before(end) && (o.End.After(start) || !o.Start.Before(start)) {
			d.Events = append(d.Events, q.newEventView(o, start, end))
		}
	}
	rank := map[bool]int{true: -1}
	slices.SortStableFunc(d.Events, func(a, b eventView) int { return rank[a.allDay] - rank[b.allDay] })
	return d
}

func (q *organizerRequest) newEventView(o organizer.Occurrence, start, end time.Time) eventView {
	const timeLayout = "15:04"
	e := eventView{
		calendarLabel: calendarLabel{q.displayTitle(o.CalendarTitle), o.Colour},
		Name:          cmp.Or(o.Title, q.Translate("agenda.untitled")), Location: o.Location, Notes: o.Notes, FileURL: q.filePageURL(o.Path),
	}
	before, after := o.Start.Before(start), o.End.After(end)
	switch {
	case o.AllDay || before && !o.End.Before(end):
		e.TimeText, e.allDay = q.Translate("agenda.all-day"), true
	case before:
		e.TimeText = q.Translate("agenda.until", "time", o.End.Format(timeLayout))
	case after:
		e.TimeText = q.Translate("agenda.from", "time", o.Start.Format(timeLayout))
	case o.End.Equal(o.Start):
		e.TimeText = o.Start.Format(timeLayout)
	default:
		e.TimeText = o.Start.Format(timeLayout) + "–" + o.End.Format(timeLayout)
	}
	if before || after {
		e.DateRangeText = q.Translate("agenda.span", "from", q.Translator.FormatShortDate(o.Start), "to", q.Translator.FormatShortDate(o.End.Add(-time.Second)))
	}
	return e
}

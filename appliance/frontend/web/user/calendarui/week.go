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

// zoneCookie has the time zone of the browser, which a script tells.
const zoneCookie = cookie.Zone

// week is seven days from a Monday.
type week struct {
	Title          string
	Previous, Next string // days in those weeks
	This           bool   // today is in it
	Days           []day
	Calendars      []calendar // which colour is whose, if there are several
	Zone, Clocks   string     // the time zone, and what people call it
	Partial        bool
	Quiet          bool // nothing takes place
	Empty          bool // in no week
}

type day struct {
	Date, Weekday string
	Number        int
	Today         bool
	Events        []event
}

type calendar struct{ Title, Colour string }

// event is an occurrence as one of its days shows it.
type event struct {
	calendar
	Name, Place, Notes, File string
	Time                     string // on this day
	Span                     string // the whole, if that is more than this day
	whole                    bool   // it fills the day
}

// zone is the reader's: that of their browser, else that of the house.
func (q *request) zone() *time.Location {
	if c, err := q.R.Cookie(zoneCookie); err == nil && c.Value != "" {
		if loc, err := time.LoadLocation(c.Value); err == nil {
			return loc
		}
	}
	return q.Now().Location()
}

// clocks names a zone by its town, or else by its letters.
func clocks(t time.Time) string {
	name := t.Location().String()
	if i := strings.LastIndex(name, "/"); i >= 0 && !strings.HasPrefix(name, "Etc/") {
		return strings.ReplaceAll(name[i+1:], "_", " ")
	}
	return t.Format("MST")
}

// midnight is the first moment of the day that is so many after t's. Where clocks skip
// midnight, time.Date may answer with the evening before.
func midnight(t time.Time, days int) time.Time {
	noon := time.Date(t.Year(), t.Month(), t.Day()+days, 12, 0, 0, 0, t.Location())
	first := time.Date(noon.Year(), noon.Month(), noon.Day(), 0, 0, 0, 0, t.Location())
	if first.Day() != noon.Day() {
		return first.Add(time.Hour)
	}
	return first
}

// monday begins the week of the day that is asked for, or else of today.
func (q *request) monday(now time.Time) time.Time {
	at := now
	if d, err := time.Parse(time.DateOnly, q.R.URL.Query().Get("day")); err == nil && d.Year() > 1 {
		at = time.Date(d.Year(), d.Month(), d.Day(), 12, 0, 0, 0, now.Location())
	}
	return midnight(at, -(int(at.Weekday())+6)%7)
}

func (q *request) weekPage() error {
	now := q.Now().In(q.zone())
	from := q.monday(now)
	w := week{
		Title: q.weekTitle(from, midnight(from, 6), now), Zone: now.Location().String(), Clocks: clocks(now),
		Previous: midnight(from, -7).Format(time.DateOnly), Next: midnight(from, 7).Format(time.DateOnly),
	}
	var err error
	if w.Calendars, err = q.calendars(); err != nil {
		return err
	}
	var all organizer.Agenda
	if w.Empty = len(w.Calendars) == 0; !w.Empty {
		if all, err = q.Organizer.Agenda(q.R.Context(), q.files, from, midnight(from, 7), now.Location()); err != nil {
			return err
		}
	}
	w.Partial, w.Quiet = all.Partial, len(all.Occurrences) == 0 && !all.Partial
	for i := range 7 {
		d := q.day(midnight(from, i), all.Occurrences)
		d.Today = d.Date == now.Format(time.DateOnly)
		w.Days, w.This = append(w.Days, d), w.This || d.Today
	}
	return q.Show("week", page.Page{Title: q.Say("agenda.title"), Tab: "files", Style: style, Wide: true, Body: w})
}

// calendars are those that have something in them.
func (q *request) calendars() (list []calendar, err error) {
	all, err := q.collections(organizer.Calendar)
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		items, err := q.Organizer.Items(q.R.Context(), q.files, c)
		if err != nil {
			return nil, err
		}
		if len(items) > 0 {
			list = append(list, calendar{q.called(c.Title), c.Colour})
		}
	}
	return list, nil
}

// weekTitle says each month and year once, and no year that is this one.
func (q *request) weekTitle(first, last, now time.Time) string {
	from, to := q.Words.Date(first), q.Words.Date(last)
	if first.Year() != now.Year() || last.Year() != now.Year() {
		to = q.Words.LongDate(last)
	}
	if first.Month() == last.Month() {
		from = q.Say("agenda.day", "day", first.Day())
	}
	return q.Say("agenda.span", "from", from, "to", to)
}

// day lists what touches the day that begins at start; what fills it comes first.
func (q *request) day(start time.Time, all []organizer.Occurrence) day {
	end := midnight(start, 1)
	d := day{Date: start.Format(time.DateOnly), Number: start.Day(), Weekday: i18n.Capital(q.Say(fmt.Sprint("weekday.", int(start.Weekday()))))}
	for _, o := range all {
		if o.Start.Before(end) && (o.End.After(start) || !o.Start.Before(start)) {
			d.Events = append(d.Events, q.event(o, start, end))
		}
	}
	rank := map[bool]int{true: -1}
	slices.SortStableFunc(d.Events, func(a, b event) int { return rank[a.whole] - rank[b.whole] })
	return d
}

func (q *request) event(o organizer.Occurrence, start, end time.Time) event {
	const clock = "15:04"
	e := event{
		calendar: calendar{q.called(o.Calendar), o.Colour},
		Name:     cmp.Or(o.Title, q.Say("agenda.untitled")), Place: o.Place, Notes: o.Notes, File: q.fileURL(o.Path),
	}
	before, after := o.Start.Before(start), o.End.After(end)
	switch {
	case o.AllDay || before && !o.End.Before(end):
		e.Time, e.whole = q.Say("agenda.all-day"), true
	case before:
		e.Time = q.Say("agenda.until", "time", o.End.Format(clock))
	case after:
		e.Time = q.Say("agenda.from", "time", o.Start.Format(clock))
	case o.End.Equal(o.Start):
		e.Time = o.Start.Format(clock)
	default:
		e.Time = o.Start.Format(clock) + "–" + o.End.Format(clock)
	}
	if before || after {
		e.Span = q.Say("agenda.span", "from", q.Words.ShortDate(o.Start), "to", q.Words.ShortDate(o.End.Add(-time.Second)))
	}
	return e
}

package calendarui

import (
	"fmt"
	"time"

	"redhen/appliance/i18n"
)

// maxEventsPerCell is the number of dots or titles that fit into a day of the month grid.
const maxEventsPerCell = 3

// monthView is a grid of whole weeks that start on a Monday.
type monthView struct {
	Weeks [][]monthCell
	// SelectedDayTitle is the heading of the selected day's list.
	SelectedDayTitle string
}

// monthCell is a day in the grid. Its Events are only the first few.
type monthCell struct {
	dayView
	URL, Label               string // Label names the day and its number of events for screen readers
	ShortWeekday             string
	HiddenEventCount         int // the number of events that do not fit
	IsSelected, IsOtherMonth bool
}

// fillMonth fills b with the month of the selected day, and with that day's events.
func (or *organizerRequest) fillMonth(b *calendarBody, selected, now time.Time) error {
	first, next := startOfMonth(selected, 0), startOfMonth(selected, 1)
	from, to := startOfWeek(first), startOfWeek(startOfDay(next, 6))
	all, err := or.loadOccurrences(b, from, to)
	if err != nil {
		return err
	}
	b.Title = fmt.Sprint(i18n.Capitalize(or.Translator.MonthName(first.Month())), " ", first.Year())
	b.PreviousURL, b.TodayURL, b.NextURL = adjacentMonthURL(startOfMonth(selected, -1), now), "/calendar", adjacentMonthURL(next, now)
	b.Days = []dayView{or.newDayView(selected, now, occurrencesOn(selected, all))}
	b.Month = &monthView{SelectedDayTitle: or.formatDay(selected)}
	for monday := from; monday.Before(to); monday = startOfDay(monday, 7) {
		var week []monthCell
		for i := range 7 {
			week = append(week, or.newMonthCell(startOfDay(monday, i), selected, now, all))
		}
		b.Month.Weeks = append(b.Month.Weeks, week)
	}
	return nil
}

// startOfMonth returns the first moment of the month that is the given number of months after t.
func startOfMonth(t time.Time, months int) time.Time {
	return startOfDay(time.Date(t.Year(), t.Month()+time.Month(months), 1, 12, 0, 0, 0, t.Location()), 0)
}

// adjacentMonthURL returns the URL of the month that begins at first. It selects today if today is
// in that month.
func adjacentMonthURL(first, now time.Time) string {
	if first.Equal(startOfMonth(now, 0)) {
		return monthURL(now)
	}
	return monthURL(first)
}

// formatDay returns a day's weekday and date, such as "Sunday 29 March".
func (or *organizerRequest) formatDay(day time.Time) string {
	return or.Translate("calendar.day", "weekday", i18n.Capitalize(or.Translate(fmt.Sprint("weekday.", int(day.Weekday())))), "date", or.Translator.FormatDate(day))
}

func (or *organizerRequest) newMonthCell(day, selected, now time.Time, all []agendaEntry) monthCell {
	events := occurrencesOn(day, all)
	shown := events[:min(len(events), maxEventsPerCell)]
	c := monthCell{
		dayView: or.newDayView(day, now, shown), URL: monthURL(day), Label: or.formatDay(day), HiddenEventCount: len(events) - len(shown),
		ShortWeekday: or.Translate(fmt.Sprint("weekday.short.", int(day.Weekday()))),
		IsSelected:   day.Equal(selected), IsOtherMonth: day.Month() != selected.Month(),
	}
	if len(events) > 0 {
		c.Label = or.Translate("calendar.day.events", "n", len(events), "day", c.Label)
	}
	return c
}

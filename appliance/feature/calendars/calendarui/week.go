package calendarui

import "time"

// fillWeek fills b with the seven days, starting on a Monday, that include day.
func (or *organizerRequest) fillWeek(b *calendarBody, day, now time.Time) error {
	from := startOfWeek(day)
	all, err := or.loadOccurrences(b, from, startOfDay(from, 7))
	if err != nil {
		return err
	}
	b.Title, b.NoEventsThisWeek = or.formatWeekTitle(from, startOfDay(from, 6), now), len(all) == 0
	b.PreviousURL, b.TodayURL, b.NextURL = weekURL(startOfDay(from, -7)), weekURL(now), weekURL(startOfDay(from, 7))
	for i := range 7 {
		start := startOfDay(from, i)
		b.Days = append(b.Days, or.newDayView(start, now, occurrencesOn(start, all)))
	}
	return nil
}

// formatWeekTitle formats the date range of a week. It gives each month and year once, and omits
// the current year.
func (or *organizerRequest) formatWeekTitle(first, last, now time.Time) string {
	from, to := or.Translator.FormatDate(first), or.Translator.FormatDate(last)
	if first.Year() != now.Year() || last.Year() != now.Year() {
		to = or.Translator.FormatLongDate(last)
	}
	if first.Month() == last.Month() {
		from = or.Translate("agenda.day", "day", first.Day())
	}
	return or.Translate("agenda.span", "from", from, "to", to)
}

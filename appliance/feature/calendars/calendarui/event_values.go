package calendarui

import (
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n/userinput"
)

// Limits on what the event form accepts. Longer text that an app has written is preserved.
const (
	maxEventLineChars  = 250 // title and location
	maxEventNotesChars = 4000
	minEventYear       = 1900
	maxEventYear       = 2150
)

// eventValues holds the inputs of the event form by name.
type eventValues map[string]string

// eventPart is a group of inputs that changes as a unit. Only the parts that the user has changed
// are written to an event.
type eventPart struct {
	labelKey   string
	inputNames []string // the first one names the part
}

var eventParts = []eventPart{
	{"event.title", []string{"title"}},
	{"event.time", []string{"start-date", "start-time", "end-date", "end-time", "all-day"}},
	{"event.repeat", []string{"repeat"}},
	{"event.reminder", []string{"reminder", "day-reminder"}},
	{"event.calendar", []string{"calendar"}},
	{"event.location", []string{"location"}},
	{"event.notes", []string{"notes"}},
	{"event.repeat-end", []string{"repeat-end", "repeat-until"}},
}

// repeatEndsOnDate is the choice of "End repeat" for which the input "repeat-until" applies.
const repeatEndsOnDate = "date"

// The reminders that the form offers, in minutes before the start. An all-day event starts at
// midnight, and its reminders are at 09:00.
var (
	timedReminders  = []int{0, 5, 10, 15, 30, 60, 120, minutesPerDay, 2 * minutesPerDay, 7 * minutesPerDay}
	allDayReminders = []int{-9 * 60, minutesPerDay - 9*60, 2*minutesPerDay - 9*60, 7*minutesPerDay - 9*60}
)

const minutesPerDay = 24 * 60

// newEventValues returns the inputs that show f. It omits notes that are too long for the form.
func newEventValues(f ical.EventFields, calendar string) eventValues {
	v := eventValues{
		"title": strings.ReplaceAll(f.Title, "\n", " "), "location": strings.ReplaceAll(f.Location, "\n", ", "),
		"start-date": f.Start.Format(time.DateOnly), "start-time": f.Start.Format(timeLayout),
		"end-date": f.End.Format(time.DateOnly), "end-time": f.End.Format(timeLayout),
		"repeat": strings.ToLower(string(f.Repeat)), "calendar": calendar,
	}
	if utf8.RuneCountInString(f.Notes) <= maxEventNotesChars {
		v["notes"] = f.Notes
	}
	if f.IsAllDay { // the form shows the last day, and times in case the user turns "all day" off
		v["all-day"], v["end-date"], v["start-time"], v["end-time"] = "yes", startOfDay(f.End, -1).Format(time.DateOnly), "09:00", "10:00"
	}
	if !f.RepeatUntil.IsZero() {
		v["repeat-end"] = repeatEndsOnDate
		v["repeat-until"] = f.RepeatUntil.Format(time.DateOnly)
	}
	if f.Reminder.IsSet {
		v["reminder"], v["day-reminder"] = "15", strconv.Itoa(allDayReminders[1])
		v[v.reminderInputName()] = strconv.Itoa(int(f.Reminder.BeforeStart.Minutes()))
	}
	return v
}

func (v eventValues) isAllDay() bool { return v["all-day"] != "" }

// reminderInputName returns the name of the reminder input that applies.
func (v eventValues) reminderInputName() string {
	if v.isAllDay() {
		return "day-reminder"
	}
	return "reminder"
}

// normalizedValue returns the value of a part in a form that can be compared. It ignores the inputs that do
// not apply, and the way in which browsers send line breaks.
func (v eventValues) normalizedValue(part string) string {
	switch {
	case part == "start-date" && v.isAllDay():
		return v["start-date"] + " – " + v["end-date"]
	case part == "start-date":
		return v["start-date"] + " " + v["start-time"] + " – " + v["end-date"] + " " + v["end-time"]
	case part == "reminder":
		return v[v.reminderInputName()]
	case part == "repeat-end" && (v["repeat"] == "" || v["repeat-end"] == ""):
		return ""
	case part == "repeat-end":
		return v["repeat-end"] + " " + v["repeat-until"]
	}
	return strings.TrimSpace(strings.ToValidUTF8(strings.ReplaceAll(v[part], "\r\n", "\n"), ""))
}

// partHashes returns a short hash of each of the eventParts. The form carries the hashes of the values
// that it first showed, which tell later what the user has changed.
func (v eventValues) partHashes() (all []string) {
	for _, p := range eventParts {
		all = append(all, contentline.HashLines(v.normalizedValue(p.inputNames[0]))[:12])
	}
	return all
}

// readEventForm applies the submitted form to old, the event's fields before the edit, and returns
// the result. It changes only the fields whose inputs differ from shown, the values that the form
// was rendered with. Times are read in loc. It adds an error to the form for each invalid input.
func readEventForm(form *page.Form, old ical.EventFields, shown eventValues, loc *time.Location) ical.EventFields {
	v, f := eventValues(form.Values), old
	v.keepRepeatEnd(shown)
	changed := func(part string) bool { return v.normalizedValue(part) != shown.normalizedValue(part) }
	for _, t := range []struct {
		name  string
		field *string
		limit int
	}{{"title", &f.Title, maxEventLineChars}, {"location", &f.Location, maxEventLineChars}, {"notes", &f.Notes, maxEventNotesChars}} {
		if !changed(t.name) {
			continue
		}
		if *t.field = v.normalizedValue(t.name); utf8.RuneCountInString(*t.field) > t.limit {
			form.AddError(t.name, "event.error.long", "max", t.limit)
		}
	}
	if changed("start-date") || old.Start.IsZero() {
		f.IsAllDay = v.isAllDay()
		f.Start, f.End = readTimes(form, loc)
	}
	if changed("repeat") {
		if f.Repeat = ical.Repeat(strings.ToUpper(v["repeat"])); !slices.Contains(repeatChoices, f.Repeat) {
			form.AddError("repeat", "event.error.choice")
		}
	}
	if changed("repeat-end") {
		f.RepeatUntil = readRepeatUntil(form)
	}
	if changed("reminder") {
		f.Reminder = readReminder(form)
	}
	return f
}

// keepRepeatEnd completes a form without "End repeat", so that the series keeps its end. The form of
// an earlier release has none, and shows a series that ends as a custom one.
func (v eventValues) keepRepeatEnd(shown eventValues) {
	if _, isSent := v["repeat-end"]; isSent || shown["repeat-end"] == "" {
		return
	}
	if v["repeat"] == strings.ToLower(string(ical.RepeatCustom)) {
		v["repeat"] = shown["repeat"]
	}
	if v["repeat"] == shown["repeat"] {
		v["repeat-end"] = shown["repeat-end"]
		v["repeat-until"] = shown["repeat-until"]
	}
}

// readRepeatUntil returns the value for [ical.EventFields.RepeatUntil].
func readRepeatUntil(form *page.Form) time.Time {
	if eventValues(form.Values).normalizedValue("repeat-end") == "" {
		return time.Time{}
	}
	day, ok := parseDay(form.Get("repeat-until"), time.UTC)
	if !ok || day.Year() < minEventYear || day.Year() > maxEventYear {
		form.AddError("repeat-until", "event.error.date", "min", strconv.Itoa(minEventYear), "max", strconv.Itoa(maxEventYear))
	}
	return day
}

var repeatChoices = []ical.Repeat{ical.RepeatNever, ical.RepeatDaily, ical.RepeatWeekly, ical.RepeatMonthly, ical.RepeatYearly}

// readTimes returns the start and the exclusive end that the form names.
func readTimes(form *page.Form, loc *time.Location) (start, end time.Time) {
	start, startOK := readTime(form, "start", loc)
	end, endOK := readTime(form, "end", loc)
	if startOK && endOK && end.Before(start) {
		form.AddError("end-date", "event.error.order")
	}
	if eventValues(form.Values).isAllDay() {
		end = startOfDay(end, 1)
	}
	return start, end
}

// readTime reads the date and time inputs whose names begin with prefix.
func readTime(form *page.Form, prefix string, loc *time.Location) (t time.Time, ok bool) {
	day, ok := parseDay(form.Get(prefix+"-date"), loc)
	if !ok || day.Year() < minEventYear || day.Year() > maxEventYear {
		form.AddError(prefix+"-date", "event.error.date", "min", strconv.Itoa(minEventYear), "max", strconv.Itoa(maxEventYear))
		return day, false
	}
	if eventValues(form.Values).isAllDay() {
		return day, true
	}
	clock, ok := userinput.TimeOfDay(form.Get(prefix + "-time"))
	if !ok {
		form.AddError(prefix+"-time", "event.error.time")
		return day, false
	}
	t = time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), 0, 0, loc)
	if t.Format(timeLayout) != clock.Format(timeLayout) {
		form.AddError(prefix+"-time", "event.error.skipped")
		return t, false
	}
	return t, true
}

func readReminder(form *page.Form) ical.Reminder {
	name := eventValues(form.Values).reminderInputName()
	if form.Get(name) == "" {
		return ical.Reminder{}
	}
	minutes, err := strconv.ParseInt(form.Get(name), 10, 21) // up to two years
	if err != nil {
		form.AddError(name, "event.error.choice")
	}
	return ical.Reminder{IsSet: true, BeforeStart: time.Duration(minutes) * time.Minute}
}

package calendarui

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/frontend/page"
)

// eventFormBody is the template data of the form that adds or edits an event.
type eventFormBody struct {
	selectBuilder
	Action, CancelURL    string
	DeleteURL            string // empty for a new event
	TimeZone             string
	TimeZoneLabel        string
	AsksWhichOccurrences bool   // the user chooses to which events of a series a change applies
	LongNotesPreview     string // the beginning of notes that are too long to edit here
	// Conflicts are the values that an app has saved for parts that the user has changed too.
	Conflicts []option
	// Doubts says which parts of the event could not be interpreted.
	Doubts []string
	// Repeats is empty if the event cannot repeat.
	Calendars, RepeatOptions, ReminderOptions, AllDayReminderOptions []option
	// RepeatEndOptions is empty if the end of the series cannot be changed.
	RepeatEndOptions []option
}

// option is an entry of a select element.
type option struct{ Value, Label string }

// eventSelect is the template data of a select element.
type eventSelect struct {
	page.Field
	Options []option
}

// selectBuilder gives the template data of a form the method Select.
type selectBuilder struct{}

// Select combines a field with its options for the template.
func (selectBuilder) Select(f page.Field, options []option) eventSelect {
	return eventSelect{f, options}
}

// eventURL returns the URL of a page or action for an event. The URL keeps the view and the day
// that the user has come from.
func (or *organizerRequest) eventURL(path string, ref organizer.EventRef) string {
	query := url.Values{}
	for name, value := range map[string]string{"in": ref.CalendarName, "item": ref.ItemName, "at": ref.OccurrenceID} {
		if value != "" {
			query.Set(name, value)
		}
	}
	for _, name := range []string{"day", "date"} {
		if value, ok := or.query[name]; ok {
			query.Set(name, value[0][:min(len(value[0]), len(time.DateOnly))])
		}
	}
	return (&url.URL{Path: path, RawQuery: query.Encode()}).String()
}

// requestedEvent returns the event that the URL names. See [organizerRequest.eventURL].
func (or *organizerRequest) requestedEvent() organizer.EventRef {
	return organizer.EventRef{CalendarName: or.query.Get("in"), ItemName: or.query.Get("item"), OccurrenceID: or.query.Get("at")}
}

// returnURL returns the URL of the view and the day that the user has come from.
func (or *organizerRequest) returnURL() string {
	return or.calendarURL(or.shownDay(or.Now().In(or.userTimeZone())))
}

// renderEventForm renders the form for the event e, or for a new event if e is nil.
func (or *organizerRequest) renderEventForm(form *page.Form, e *organizer.EditableEvent, conflicts ...option) (err error) {
	now, title := or.Now().In(or.userTimeZone()), or.Translate("event.new")
	b := eventFormBody{
		Action: or.eventURL("/calendar/new", organizer.EventRef{}), CancelURL: or.returnURL(), Conflicts: conflicts,
		TimeZone: now.Location().String(), TimeZoneLabel: timeZoneLabel(now),
		ReminderOptions:       or.reminderOptions(timedReminders, form.Get("reminder"), false),
		AllDayReminderOptions: or.reminderOptions(allDayReminders, form.Get("day-reminder"), true),
	}
	var stored ical.EventFields
	var calendar string
	if e != nil {
		title, stored, calendar = or.Translate("event.edit"), e.EventFields(), e.Ref.CalendarName
		b.Action, b.DeleteURL, b.AsksWhichOccurrences = or.eventURL("/calendar/event", e.Ref), or.eventURL("/calendar/delete", e.Ref), e.OffersScopeChoice()
		b.Doubts = or.describeDoubts(e.Doubts())
	}
	if notes := []rune(stored.Notes); len(notes) > maxEventNotesChars {
		b.LongNotesPreview = string(notes[:maxEventNotesChars]) + "…"
	}
	if e == nil || e.CanEditRecurrence() {
		b.RepeatOptions = or.repeatOptions(stored.Repeat)
	}
	if e == nil || e.CanEditRepeatEnd() {
		b.RepeatEndOptions = []option{{"", or.Translate("event.repeat.never")}, {repeatEndsOnDate, or.Translate("event.repeat-end.date")}}
	}
	if b.Calendars, err = or.destinationOptions(organizer.KindCalendar, calendar); err != nil {
		return err
	}
	return or.Render("event", page.Page{Title: title, ActiveTab: "more", ExtraStylesheet: stylesheet, Form: form, Body: b})
}

// destinationOptions returns the collections to which the user can add events or contacts, and the one
// named current. Private ones come first, and the others are marked as shared. If there is no private
// one, it offers the default collection, which the first item creates.
func (or *organizerRequest) destinationOptions(kind organizer.CollectionKind, current string) ([]option, error) {
	all, err := or.listCollections(kind)
	var private, shared []option
	for _, c := range all {
		switch title := or.displayTitle(c.Title); {
		case !c.CanEdit(), c.Name != current && !slices.Contains(c.SupportedComponents(), "VEVENT"):
		case c.IsShared() || or.hasLink(c):
			shared = append(shared, option{c.Name, or.Translate("event.calendar.shared", "title", title)})
		default:
			private = append(private, option{c.Name, title})
		}
	}
	if len(private) == 0 && !hasOption(shared, organizer.DefaultCollectionName) {
		private = []option{{organizer.DefaultCollectionName, or.displayTitle(organizer.DefaultCollectionName)}}
	}
	return append(private, shared...), err
}

// hasOption reports whether one of the options has the value.
func hasOption(options []option, value string) bool {
	return slices.ContainsFunc(options, func(o option) bool { return o.Value == value })
}

var repeatLabelKeys = map[ical.Repeat]string{
	ical.RepeatNever: "event.repeat.never", ical.RepeatDaily: "event.repeat.daily", ical.RepeatWeekly: "event.repeat.weekly",
	ical.RepeatMonthly: "event.repeat.monthly", ical.RepeatYearly: "event.repeat.yearly", ical.RepeatCustom: "event.repeat.custom",
}

// repeatOptions returns the choices for "Repeat". They include a custom rule only if the event has
// one.
func (or *organizerRequest) repeatOptions(stored ical.Repeat) (list []option) {
	for _, r := range append(slices.Clone(repeatChoices), ical.RepeatCustom) {
		if r != ical.RepeatCustom || r == stored {
			list = append(list, option{strings.ToLower(string(r)), or.Translate(repeatLabelKeys[r])})
		}
	}
	return list
}

// reminderOptions returns the usual reminders, and the current one if it is not among them.
func (or *organizerRequest) reminderOptions(usual []int, current string, allDay bool) []option {
	if minutes, err := strconv.Atoi(current); err == nil && !slices.Contains(usual, minutes) {
		usual = slices.Sorted(slices.Values(append(slices.Clone(usual), minutes)))
	}
	list := []option{{"", or.Translate("event.reminder.none")}}
	for _, minutes := range usual {
		list = append(list, option{strconv.Itoa(minutes), or.formatReminder(minutes, allDay)})
	}
	return list
}

// formatReminder describes a reminder that is the given number of minutes before the start.
func (or *organizerRequest) formatReminder(minutes int, allDay bool) string {
	days, clock := (minutes+minutesPerDay-1)/minutesPerDay, time.Time{}.Add(-time.Duration(minutes)*time.Minute).Format(timeLayout)
	switch {
	case allDay && minutes > 0:
		return or.Translate("event.reminder.days-before", "n", days, "time", clock)
	case allDay && minutes > -minutesPerDay:
		return or.Translate("event.reminder.on-day", "time", clock)
	case minutes == 0:
		return or.Translate("event.reminder.at-start")
	case minutes < 0:
		return or.Translate("event.reminder.after", "span", or.formatMinutes(-minutes))
	}
	return or.Translate("event.reminder.before", "span", or.formatMinutes(minutes))
}

// formatMinutes formats a duration in the largest unit that expresses it exactly.
func (or *organizerRequest) formatMinutes(n int) string {
	switch {
	case n%minutesPerDay == 0:
		return or.Translator.FormatCount(n/minutesPerDay, "day")
	case n%60 == 0:
		return or.Translator.FormatCount(n/60, "hour")
	}
	return or.Translator.FormatCount(n, "minute")
}

// describePart returns the value of one of the eventParts as text for the user.
func (or *organizerRequest) describePart(v eventValues, part string) string {
	text := v.normalizedValue(part)
	switch minutes, err := strconv.Atoi(text); {
	case part == "repeat":
		return or.Translate(repeatLabelKeys[ical.Repeat(strings.ToUpper(text))])
	case part == "repeat-end" && text == "":
		return or.Translate("event.repeat.never")
	case part == "repeat-end":
		day, _ := parseDay(v["repeat-until"], time.UTC) // the value comes from a stored event
		return or.Translator.FormatLongDate(day)
	case part == "reminder" && err == nil:
		return or.formatReminder(minutes, v.isAllDay())
	case part == "start-date":
		return or.Translate("agenda.span", "from", or.describeTime(v, "start"), "to", or.describeTime(v, "end"))
	}
	return cmp.Or(text, "–")
}

func (or *organizerRequest) describeTime(v eventValues, prefix string) string {
	day, _ := parseDay(v[prefix+"-date"], time.UTC) // the values come from a stored event
	if v.isAllDay() {
		return or.Translator.FormatShortDate(day)
	}
	return or.Translator.FormatShortDate(day) + " " + v[prefix+"-time"]
}

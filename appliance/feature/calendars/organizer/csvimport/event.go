package csvimport

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

// lastEventYear is the latest year that two digits can mean in an event, as in POSIX strptime.
const lastEventYear = 2068

// dateTime is the content of a date column and its time column.
type dateTime struct {
	wallClock                time.Time // expressed as UTC; zero if the cells are empty or unreadable
	hasDate, hasClock, isUTC bool
}

// readDateTime reads the columns of "start", "end", "reminder", "due" or "completed". A time
// without a date is on the day of defaultDay. It adds unreadable cells to row.BadDates.
func (t *Table) readDateTime(r record, name string, defaultDay time.Time, row *Row) dateTime {
	date, clock := splitDateTime(r.text(name + " date"))
	if otherDate, otherClock := splitDateTime(r.text(name)); date == "" {
		date, clock = otherDate, otherClock
	} else {
		clock = cmp.Or(otherClock, otherDate, clock)
	}
	clock = cmp.Or(fold(r.text(name+" time")), clock)
	if day, rest := splitDateTime(clock); day != "" && rest != "" { // spreadsheets add a date to a time
		clock = rest
	}
	d := dateTime{hasDate: !isEmptyDate(date), hasClock: clock != ""}
	if !d.hasDate && !d.hasClock {
		return d
	}
	day, isDay := defaultDay.Truncate(24*time.Hour), !defaultDay.IsZero()
	if d.hasDate {
		day, isDay = t.parseDate(date, lastEventYear)
	}
	sinceMidnight, isUTC, isClock := parseClock(cmp.Or(clock, "0:00"))
	if !isDay || !isClock || day.Year() == unknownYear {
		row.BadDates = append(row.BadDates, contentline.JoinNonEmpty(" ", r.text(name+" date"), r.text(name), r.text(name+" time")))
		return dateTime{}
	}
	d.wallClock, d.isUTC = day.Add(sinceMidnight), isUTC
	return d
}

func (d dateTime) isMidnight() bool { return d.wallClock.Truncate(24 * time.Hour).Equal(d.wallClock) }

func (t *Table) setDateTime(c *contentline.Component, name string, d dateTime) {
	p := contentline.Property{Name: name, Value: d.wallClock.Format("20060102T150405")}
	switch {
	case d.wallClock.IsZero():
		return
	case !d.hasClock:
		p.RawParams, p.Value = ";VALUE=DATE", d.wallClock.Format("20060102")
	case d.isUTC:
		p.Value += "Z"
	case t.options.Zone != "":
		p.RawParams = ";TZID=" + t.options.Zone
	}
	c.ReplaceProperty(p)
}

var timeRangePattern = regexp.MustCompile(`^((?:.* )?(\d\d?:\d\d)) ?(?:-|–|bis|to) ?(\d\d?:\d\d)(?: uhr)?$`)

// splitTimeRange moves the end of a range such as "10:00-12:00" to a cell of its own, so that it is
// not read as a UTC offset. After a date, an end before the start and after 2:59 is an offset.
func splitTimeRange(r record) record {
	for i, c := range r {
		if c.field != "start time" && c.field != "start" && c.field != "start date" {
			continue
		}
		m := timeRangePattern.FindStringSubmatch(fold(c.value))
		if m == nil || m[1] != m[2] && fmt.Sprintf("%05s", m[3]) < fmt.Sprintf("%05s", m[2]) && atoi(m[3][:len(m[3])-3]) > 2 {
			continue
		}
		if r[i].value = m[1]; r.text("end time")+r.text("end") == "" {
			r = append(r, cell{column{field: "end time"}, m[3]})
		}
		break
	}
	return r
}

func (t *Table) convertEvent(r record, row *Row) {
	row.Title, r = r.text("SUMMARY"), splitTimeRange(r)
	c := &contentline.Component{Name: "VEVENT"}
	copyText(c, r, "SUMMARY", "LOCATION", "DESCRIPTION")
	copyCategories(c, r)
	if r.isTrue("private") || slices.Contains([]string{"private", "privat", "confidential", "vertraulich"}, normalize(r.text("sensitivity"))) {
		c.SetProperty("CLASS", "PRIVATE")
	}
	start := t.readDateTime(r, "start", time.Time{}, row)
	if t.header.has("due date") {
		t.convertTodo(c, start, r, row)
		return
	}
	end := t.readDateTime(r, "end", start.wallClock, row)
	if start.wallClock.IsZero() || len(row.BadDates) > 0 {
		row.BadDates = append(row.BadDates, "")[:1]
		return
	}
	if end.hasDate && end.wallClock.Before(start.wallClock.Truncate(24*time.Hour)) {
		row.BadDates, end = append(row.BadDates, cmp.Or(r.text("end date"), r.text("end"))), dateTime{}
	}
	start, end = eventSpan(start, end, r.isTrue("all day"))
	t.setDateTime(c, "DTSTART", start)
	t.setDateTime(c, "DTEND", end)
	if r.isTrue("has reminder") {
		addReminder(c, start, t.readDateTime(r, "reminder", start.wallClock, row))
	}
	row.Component = c
}

// eventSpan returns the start and the exclusive end of an event. Outlook ends an all-day event at
// midnight of the next day, whereas an end date without a time is the event's last day.
func eventSpan(start, end dateTime, isAllDay bool) (_, _ dateTime) {
	const day = 24 * time.Hour
	if isAllDay || !start.hasClock {
		first, last := start.wallClock.Truncate(day), end.wallClock.Truncate(day)
		if !last.After(first) {
			last = first.Add(day)
		} else if !end.hasClock || !end.isMidnight() {
			last = last.Add(day)
		}
		return dateTime{wallClock: first}, dateTime{wallClock: last}
	}
	switch {
	case !end.hasClock && !end.wallClock.After(start.wallClock), end.wallClock.Equal(start.wallClock):
		return start, dateTime{}
	case !end.hasClock, end.wallClock.Before(start.wallClock): // the event lasts until midnight or beyond
		end.wallClock, end.hasClock = end.wallClock.Add(day), true
	}
	return start, end
}

func addReminder(c *contentline.Component, start, reminder dateTime) {
	if reminder.wallClock.IsZero() {
		return
	}
	sign, offset := "", reminder.wallClock.Sub(start.wallClock)
	if offset < 0 {
		sign = "-"
	}
	alarm := &contentline.Component{Name: "VALARM"}
	alarm.SetProperty("ACTION", "DISPLAY")
	alarm.SetProperty("DESCRIPTION", "Reminder")
	alarm.SetProperty("TRIGGER", fmt.Sprintf("%sPT%dM", sign, offset.Abs()/time.Minute))
	c.Children = append(c.Children, alarm)
}

func (t *Table) convertTodo(c *contentline.Component, start dateTime, r record, row *Row) {
	c.Name, row.Component = "VTODO", c
	due := t.readDateTime(r, "due", time.Time{}, row)
	start.hasClock = due.hasClock // RFC 5545 §3.8.2.3 requires the same value type
	t.setDateTime(c, "DTSTART", start)
	t.setDateTime(c, "DUE", due)
	if done := t.readDateTime(r, "completed", time.Time{}, row); done.hasDate {
		c.SetProperty("STATUS", "COMPLETED")
		c.SetProperty("COMPLETED", done.wallClock.Format("20060102")+"T120000Z")
	}
}

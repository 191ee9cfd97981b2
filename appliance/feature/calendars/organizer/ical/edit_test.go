package ical

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/rrule"
)

// weeklyChoir is on Tuesdays from 17 March 2026. Daylight saving time starts on 29 March.
const weeklyChoir = "SUMMARY:Choir DTSTART;TZID=Europe/Berlin:20260317T190000 DTEND;TZID=Europe/Berlin:20260317T200000 RRULE:FREQ=WEEKLY"

var testZones ZoneCache

func berlinOptions() EditOptions {
	berlin := testZones.Lookup("Europe/Berlin")
	return EditOptions{ViewerZone: berlin, HomeZone: berlin, Now: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
}

// reparse returns the calendar as a client would read it.
func reparse(t *testing.T, calendar *contentline.Component) (*contentline.Component, *Event) {
	t.Helper()
	parts, _ := contentline.Parse(calendar.Bytes(), 1_000_000)
	e, err := ParseEvent(parts[0], &testZones)
	if err != nil {
		t.Fatalf("%v:\n%s", err, calendar.Bytes())
	}
	return parts[0], e
}

// firstOccurrences formats the first four occurrences from March 2026 on, in Berlin.
func firstOccurrences(t *testing.T, calendar *contentline.Component) string {
	t.Helper()
	_, e := reparse(t, calendar)
	from := time.Date(2026, 3, 1, 0, 0, 0, 0, berlinOptions().ViewerZone)
	all, _ := e.Occurrences(from, from.AddDate(1, 0, 0), from.Location(), 1000)
	slices.SortFunc(all, func(a, b Occurrence) int { return a.Start.Compare(b.Start) })
	var got []string
	for _, o := range all[:min(len(all), 4)] {
		if o.AllDay {
			got = append(got, o.Start.Format("2.1.")+"-"+o.End.Format("2.1. ")+o.Title)
		} else {
			got = append(got, o.Start.Format("2.1. 15")+"-"+o.End.Format("15 ")+o.Title)
		}
	}
	return strings.Join(got, ", ")
}

func mustEdit(t *testing.T, calendar *contentline.Component, id string) *Editor {
	t.Helper()
	e, err := NewEditor(calendar, id, &testZones, berlinOptions())
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// assertLines checks that the file has each of the space-separated texts, and none of those that
// begin with "!".
func assertLines(t *testing.T, calendar *contentline.Component, lines string) {
	t.Helper()
	file := strings.ReplaceAll(string(calendar.Bytes()), "\r\n ", "")
	for line := range strings.FieldsSeq(lines) {
		if text, absent := strings.CutPrefix(line, "!"); strings.Contains(file, text) == absent {
			t.Errorf("want %s in:\n%s", line, file)
		}
	}
}

func shift(days, hours int) func(*EventFields) {
	return func(f *EventFields) {
		f.Start, f.End = f.Start.AddDate(0, 0, days).Add(time.Duration(hours)*time.Hour), f.End.AddDate(0, 0, days).Add(time.Duration(hours)*time.Hour)
	}
}

func repeat(r Repeat) func(*EventFields) { return func(f *EventFields) { f.Repeat = r } }

func rename(f *EventFields) { f.Title = "New" }

func makeAllDay(f *EventFields) {
	f.IsAllDay, f.Start = true, time.Date(f.Start.Year(), f.Start.Month(), f.Start.Day(), 0, 0, 0, 0, f.Start.Location())
	f.End = f.Start.AddDate(0, 0, 1)
}

const (
	secondChoir = "20260324T180000Z"
	// withExceptions deletes the third week, and renames and moves the fourth.
	withExceptions = " EXDATE:20260331T170000Z | RECURRENCE-ID:20260407T170000Z DTSTART:20260409T100000Z DURATION:PT1H SUMMARY:Own"
)

var updateCases = []struct {
	name, event, id string
	scope           EditScope
	change          func(*EventFields)
	want, lines     string
	err             error
}{
	{name: "one occurrence gets an exception", event: weeklyChoir + " SEQUENCE:4", id: secondChoir, change: shift(1, 1),
		want: "17.3. 19-20 Choir, 25.3. 20-21 Choir, 31.3. 19-20 Choir, 7.4. 19-20 Choir", lines: "RECURRENCE-ID;TZID=Europe/Berlin:20260324T190000 SEQUENCE:4 SEQUENCE:5"},
	{name: "an exception is edited in place", event: weeklyChoir + withExceptions, id: "20260407T170000Z", change: rename,
		want: "17.3. 19-20 Choir, 24.3. 19-20 Choir, 9.4. 12-13 New, 14.4. 19-20 Choir", lines: "!Own"},
	{name: "renaming a series spares own titles", event: weeklyChoir + withExceptions + " | RECURRENCE-ID:20260414T170000Z DTSTART:20260415T170000Z SUMMARY:Choir", id: secondChoir, scope: AllOccurrences, change: rename,
		want: "17.3. 19-20 New, 24.3. 19-20 New, 9.4. 12-13 Own, 15.4. 19-19 New"},
	{name: "moving a series moves its deletions and exceptions", event: weeklyChoir + ";BYDAY=TU" + withExceptions, id: secondChoir, scope: AllOccurrences, change: shift(1, 1),
		want: "18.3. 20-21 Choir, 25.3. 20-21 Choir, 9.4. 12-13 Own, 15.4. 20-21 Choir", lines: "EXDATE;TZID=Europe/Berlin:20260401T200000"},
	{name: "an exception at the usual time follows", event: weeklyChoir + " | RECURRENCE-ID:20260331T170000Z DTSTART:20260331T170000Z DURATION:PT1H SUMMARY:Own", id: secondChoir, scope: AllOccurrences, change: shift(0, 1),
		want: "17.3. 20-21 Choir, 24.3. 20-21 Choir, 31.3. 20-21 Own, 7.4. 20-21 Choir"},
	{name: "the last occurrence survives a move", event: weeklyChoir + ";UNTIL=20260331T170000Z", id: secondChoir, scope: AllOccurrences, change: shift(0, 2),
		want: "17.3. 21-22 Choir, 24.3. 21-22 Choir, 31.3. 21-22 Choir", lines: "UNTIL=20260331T190000Z"},
	{name: "a custom rule survives a new time", event: weeklyChoir + ";BYDAY=TU,TH;UNTIL=20260324T225959Z", id: secondChoir, scope: AllOccurrences, change: shift(0, 2),
		want: "17.3. 21-22 Choir, 19.3. 21-22 Choir, 24.3. 21-22 Choir", lines: "RRULE:FREQ=WEEKLY;BYDAY=TU,TH;UNTIL=20260324T225959Z"},
	{name: "a custom rule fixes the days", event: weeklyChoir + ";BYDAY=TU,TH", id: secondChoir, scope: AllOccurrences, change: shift(1, 0), err: ErrStartFixedByRecurrenceRule},
	{name: "a series becomes all-day", event: weeklyChoir + ";UNTIL=20260414T170000Z" + withExceptions, id: secondChoir, scope: AllOccurrences, change: makeAllDay,
		want: "17.3.-18.3. Choir, 24.3.-25.3. Choir, 9.4. 12-13 Own, 14.4.-15.4. Choir", lines: "EXDATE;VALUE=DATE:20260331 RECURRENCE-ID;VALUE=DATE:20260407 !UNTIL=20260414T"},
	{name: "a monthly series moves to a day of the month", event: "DTSTART:20260201 RRULE:FREQ=MONTHLY", id: "20260501", scope: AllOccurrences, change: shift(-1, 0),
		want: "30.3.-31.3. , 30.4.-1.5. , 30.5.-31.5. , 30.6.-1.7. "},
	{name: "a new frequency includes the shown day", event: weeklyChoir + withExceptions, id: "20260421T170000Z", scope: AllOccurrences, change: repeat(RepeatMonthly),
		want: "21.3. 19-20 Choir, 21.4. 19-20 Choir, 21.5. 19-20 Choir, 21.6. 19-20 Choir"},
	{name: "never keeps only the shown day", event: weeklyChoir + withExceptions, id: secondChoir, scope: AllOccurrences, change: repeat(RepeatNever),
		want: "24.3. 19-20 Choir", lines: "!RRULE !EXDATE !RECURRENCE-ID"},
	{name: "one occurrence has no frequency", event: weeklyChoir, id: secondChoir, change: repeat(RepeatDaily), err: ErrSeriesOnly},
	{name: "a time in UTC repeats in the home zone", event: "DTSTART:20260324T180000Z DTEND:20260324T190000Z", change: repeat(RepeatWeekly),
		want: "24.3. 19-20 , 31.3. 19-20 , 7.4. 19-20 , 14.4. 19-20 ", lines: "BEGIN:VTIMEZONE"},
	{name: "a flight keeps both zones", event: "DTSTART;TZID=Asia/Tokyo:20260324T180000 DTEND;TZID=America/New_York:20260324T180000", change: shift(1, 0),
		want: "25.3. 10-23 ", lines: "DTSTART;TZID=Asia/Tokyo:20260325T180000 DTEND;TZID=America/New_York:20260325T180000 !VTIMEZONE"},
	{name: "a floating time and a duration stay", event: "DTSTART:20260324T180000 DURATION:PT2H", change: shift(0, 1),
		want: "24.3. 19-21 ", lines: "DTSTART:20260324T190000 DURATION:PT2H !DTEND"},
	{name: "an occurrence in a skipped hour is named by its rule", event: "DTSTART;TZID=Europe/Berlin:20260328T023000 RRULE:FREQ=DAILY;COUNT=2", id: "20260329T013000Z", change: rename,
		want: "28.3. 02-02 , 29.3. 03-03 New", lines: "RECURRENCE-ID;TZID=Europe/Berlin:20260329T023000"},
	{name: "Outlook's all-day series", event: "DTSTART;TZID=Asia/Tokyo:20260327T000000 DTEND;TZID=Asia/Tokyo:20260328T000000 X-MICROSOFT-CDO-ALLDAYEVENT:TRUE RRULE:FREQ=DAILY;COUNT=2", id: "20260328", change: rename,
		want: "27.3.-28.3. , 28.3.-29.3. New", lines: "RECURRENCE-ID;TZID=Asia/Tokyo:20260328T000000"},
	{name: "an invitation to one occurrence", event: "RECURRENCE-ID:20260324T180000Z DTSTART:20260324T180000Z", id: secondChoir, change: rename, want: "24.3. 19-19 New"},
}

func TestEditor_Update(t *testing.T) {
	for _, c := range updateCases {
		t.Run(c.name, func(t *testing.T) {
			calendar := parseCompactCalendar(c.event)
			e := mustEdit(t, calendar, c.id)
			f := e.EventFields()
			c.change(&f)
			if err := e.Update(f, c.scope); !errors.Is(err, c.err) {
				t.Fatalf("got %v, want %v", err, c.err)
			}
			if got := firstOccurrences(t, calendar); c.err == nil && got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
			assertLines(t, calendar, c.lines)
		})
	}
}

func TestEditor_PreservesWhatItDoesNotShow(t *testing.T) {
	const kept = `ATTENDEE;CN="A;B":mailto:a@example.org X-THING;X-P=1:a\,b RRULE:FREQ=MONTHLY;BYDAY=TU;BYSETPOS=3 DTSTART;TZID="Own":20260317T190000 DESCRIPTION:a\Nb X-ALT-DESC:html ` +
		`BEGIN:VALARM ACTION:EMAIL TRIGGER:-P1D END:VALARM BEGIN:VALARM ACTION:AUDIO X-SOUND:bell `
	calendar := parseCompactCalendar("SEQUENCE:7 SUMMARY;LANGUAGE=de:Chor LOCATION:Hall X-APPLE-STRUCTURED-LOCATION:geo:1,2 " + kept + "TRIGGER:-PT20M END:VALARM")
	e := mustEdit(t, calendar, "")
	f := e.EventFields()
	if f.Repeat != RepeatCustom || f.Reminder != (Reminder{true, 20 * time.Minute}) {
		t.Errorf("fields: %+v", f)
	}
	f.Title, f.Location, f.Reminder.BeforeStart = "a;b\r\nEND:VEVENT", "", time.Hour
	if err := e.Update(f, AllOccurrences); err != nil {
		t.Fatal(err)
	}
	assertLines(t, calendar, kept+`SEQUENCE:8 SUMMARY;LANGUAGE=de:a\;b\nEND:VEVENT TRIGGER:-PT1H !PT20M !LOCATION LAST-MODIFIED:20260301T120000Z`)
}

func TestEditor_DeletesAndRestoresOccurrence(t *testing.T) {
	for id, want := range map[string]string{
		secondChoir:        "17.3. 19-20 Choir, 9.4. 12-13 Own, 14.4. 19-20 Choir, 21.4. 19-20 Choir",
		"20260407T170000Z": "17.3. 19-20 Choir, 24.3. 19-20 Choir, 14.4. 19-20 Choir, 21.4. 19-20 Choir",
	} {
		before, calendar := parseCompactCalendar(weeklyChoir+withExceptions), parseCompactCalendar(weeklyChoir+withExceptions)
		original := firstOccurrences(t, before)
		mustEdit(t, calendar, id).DeleteOccurrence()
		if got := firstOccurrences(t, calendar); got != want {
			t.Errorf("%s: got %s", id, got)
		}
		if _, err := NewEditor(calendar, id, &testZones, berlinOptions()); !errors.Is(err, ErrNoOccurrence) {
			t.Errorf("%s: editing a deleted occurrence: %v", id, err)
		}
		calendar, _ = reparse(t, calendar)
		if err := mustEdit(t, before, id).RestoreOccurrence(calendar); err != nil || firstOccurrences(t, calendar) != original {
			t.Errorf("%s: restored %s, %v", id, firstOccurrences(t, calendar), err)
		}
		assertLines(t, calendar, "SEQUENCE:2")
	}
}

func TestVTimezone_MatchesZoneDatabase(t *testing.T) {
	for name, lines := range map[string]string{
		"Europe/Berlin":    "RRULE:FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU RRULE:FREQ=YEARLY;BYMONTH=10;BYDAY=-1SU TZOFFSETTO:+0200",
		"America/New_York": "RRULE:FREQ=YEARLY;BYMONTH=3;BYDAY=2SU RRULE:FREQ=YEARLY;BYMONTH=11;BYDAY=1SU",
		"Asia/Kolkata":     "TZOFFSETTO:+0530 !DAYLIGHT", "Asia/Jerusalem": "BYMONTHDAY=23,", "Europe/Dublin": "", "Australia/Lord_Howe": "",
		"America/Santiago": "", "America/Sao_Paulo": "!RRULE", "Africa/Casablanca": "", "Africa/Cairo": "",
	} {
		loc := testZones.Lookup(name)
		for _, year := range []int{2005, 2026} {
			since := time.Date(year, 1, 1, 0, 0, 0, 0, loc)
			zone := newVTimezone(loc, since)
			assertLines(t, zone, lines)
			described := timeZone{observances: parseObservances(zone)}
			instants := []time.Time{since}
			for _, change := range listTransitions(since, since.AddDate(35, 0, 0)) {
				at := change.wallClockBefore.Add(-time.Duration(change.offsetFrom) * time.Second)
				instants = append(instants, at.Add(-time.Second), at, at.AddDate(0, 1, 0))
			}
			for _, at := range instants {
				if _, want := at.In(loc).Zone(); described.utcOffset(at, new(rrule.Budget(1e6))) != time.Duration(want)*time.Second {
					t.Fatalf("%s has the wrong offset at %s:\n%s", name, at, zone.Bytes())
				}
			}
		}
	}
}

// FuzzEditor checks that no edit of any event panics or leaves a file that is not an event.
func FuzzEditor(f *testing.F) {
	for i, c := range updateCases {
		f.Add(c.event, c.id, uint8(i), int8(i-5))
	}
	f.Fuzz(func(t *testing.T, event, id string, action uint8, n int8) {
		calendar := parseCompactCalendar(event)
		e, err := NewEditor(calendar, id, &testZones, berlinOptions())
		if err != nil {
			return
		}
		fields, scope := e.EventFields(), EditScope(action&1)
		[]func(*EventFields){shift(int(n), 1), makeAllDay, rename, repeat(RepeatNever), repeat(RepeatMonthly)}[action/2%5](&fields)
		if action >= 16 && !e.DeletesWholeEvent(scope) {
			e.DeleteOccurrence()
		} else if e.Update(fields, scope) != nil {
			return
		}
		if _, err := ParseEvent(calendar, &testZones); err != nil {
			t.Errorf("%v:\n%s", err, calendar.Bytes())
		}
	})
}

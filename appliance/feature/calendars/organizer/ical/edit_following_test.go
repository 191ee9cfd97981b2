package ical

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

const thirdChoir = "20260331T170000Z"

func until(month time.Month, day int) func(*EventFields) {
	return func(f *EventFields) { f.RepeatUntil = time.Date(2026, month, day, 0, 0, 0, 0, time.UTC) }
}

var followingCases = []struct {
	name, event, id          string
	change                   func(*EventFields)
	earlier, later           string // the first occurrences of each part
	earlierLines, laterLines string
	err                      error
}{
	{name: "the time of day survives a clock change", event: weeklyChoir, id: thirdChoir, change: rename,
		earlier: "17.3. 19-20 Choir, 24.3. 19-20 Choir", earlierLines: "RRULE:FREQ=WEEKLY;UNTIL=20260330T215959Z SEQUENCE:1 UID:1",
		later:      "31.3. 19-20 New, 7.4. 19-20 New, 14.4. 19-20 New, 21.4. 19-20 New",
		laterLines: "UID:later DTSTART;TZID=Europe/Berlin:20260331T190000 DTEND;TZID=Europe/Berlin:20260331T200000 !UNTIL"},
	{name: "COUNT includes deleted occurrences", event: weeklyChoir + ";COUNT=4 EXDATE:20260324T180000Z", id: thirdChoir, change: shift(1, 1),
		earlier: "17.3. 19-20 Choir", earlierLines: "!COUNT", later: "1.4. 20-21 Choir, 8.4. 20-21 Choir", laterLines: "COUNT=2 !EXDATE"},
	{name: "exceptions go with their slot", id: secondChoir, change: rename,
		event:   weeklyChoir + withExceptions + " | RECURRENCE-ID:20260317T180000Z DTSTART:20260501T100000Z SUMMARY:Late",
		earlier: "1.5. 12-12 Late", earlierLines: "!EXDATE !Own", later: "24.3. 19-20 New, 9.4. 12-13 Own, 14.4. 19-20 New, 21.4. 19-20 New", laterLines: "!Late !UID:1"},
	{name: "an exception begins the later part", event: weeklyChoir + withExceptions, id: "20260407T170000Z", change: rename,
		earlier: "17.3. 19-20 Choir, 24.3. 19-20 Choir", later: "9.4. 12-13 New, 14.4. 19-20 New, 21.4. 19-20 New, 28.4. 19-20 New"},
	{name: "a custom rule keeps its weeks", event: weeklyChoir + ";INTERVAL=2;BYDAY=TU,TH;COUNT=5", id: "20260319T180000Z", change: rename,
		earlier: "17.3. 19-20 Choir", later: "19.3. 19-20 New, 31.3. 19-20 New, 2.4. 19-20 New, 14.4. 19-20 New", laterLines: "COUNT=4"},
	{name: "an additional date begins the later part", event: weeklyChoir + ";COUNT=3 RDATE:20260318T180000Z,20260326T180000Z", id: "20260326T180000Z", change: rename,
		earlier: "17.3. 19-20 Choir, 18.3. 19-20 Choir, 24.3. 19-20 Choir", later: "26.3. 19-20 New, 31.3. 19-20 New", laterLines: "COUNT=2 !20260318"},
	{name: "the later part has no additional date", event: weeklyChoir + ";COUNT=3 RDATE:20260318T180000Z", id: secondChoir, change: rename,
		earlier: "17.3. 19-20 Choir, 18.3. 19-20 Choir", later: "24.3. 19-20 New, 31.3. 19-20 New"},
	{name: "a list of dates", event: "DTSTART:20260317 RDATE;VALUE=DATE:20260320,20260325", id: "20260320", change: rename,
		earlier: "17.3.-18.3. ", earlierLines: "!RDATE", later: "20.3.-21.3. New, 25.3.-26.3. New"},
	{name: "an all-day series ends with a date", event: "DTSTART;VALUE=DATE:20260328 DTEND;VALUE=DATE:20260329 RRULE:FREQ=DAILY;UNTIL=20260330", id: "20260329", change: rename,
		earlier: "28.3.-29.3. ", earlierLines: "UNTIL=20260328 !UNTIL=20260328T", later: "29.3.-30.3. New, 30.3.-31.3. New"},
	{name: "a floating series stays floating", event: "DTSTART:20260328T090000 DURATION:PT1H RRULE:FREQ=DAILY;COUNT=3", id: "20260330T090000", change: rename,
		earlier: "28.3. 09-10 , 29.3. 09-10 ", earlierLines: "UNTIL=20260329T235959 !235959Z", later: "30.3. 09-10 New", laterLines: "!TZID DURATION:PT1H"},
	{name: "Outlook's all-day series", id: "20260328", change: rename,
		event: "DTSTART;TZID=America/New_York:20260327T000000 DTEND;TZID=America/New_York:20260328T000000 " +
			"X-MICROSOFT-CDO-ALLDAYEVENT:TRUE RRULE:FREQ=DAILY;COUNT=2",
		earlier: "27.3.-28.3. ", later: "28.3.-29.3. New", laterLines: "ALLDAYEVENT:TRUE"},
	{name: "several occurrences on a day", event: "DTSTART:20260317T080000Z RRULE:FREQ=HOURLY;COUNT=3", id: "20260317T100000Z", change: rename,
		earlier: "17.3. 09-09 , 17.3. 10-10 ", later: "17.3. 11-11 New"},
	{name: "never ends the series with this event", event: weeklyChoir + withExceptions, id: secondChoir, change: repeat(RepeatNever),
		earlier: "17.3. 19-20 Choir", later: "24.3. 19-20 Choir", laterLines: "!RRULE"},
	{name: "a new frequency keeps the end", event: weeklyChoir + ";UNTIL=20260326T225959Z", id: secondChoir, change: repeat(RepeatDaily),
		earlier: "17.3. 19-20 Choir", later: "24.3. 19-20 Choir, 25.3. 19-20 Choir, 26.3. 19-20 Choir"},
	{name: "the first occurrence splits nothing", event: weeklyChoir + ";COUNT=2", id: "20260317T180000Z", change: rename,
		earlier: "17.3. 19-20 New, 24.3. 19-20 New", earlierLines: "UID:1"},
	{name: "nor does the first that is left", event: weeklyChoir + " EXDATE:20260317T180000Z", id: secondChoir, change: repeat(RepeatDaily),
		earlier: "24.3. 19-20 Choir, 25.3. 19-20 Choir, 26.3. 19-20 Choir, 27.3. 19-20 Choir", earlierLines: "UID:1"},
	{name: "an earlier THISANDFUTURE still applies", event: movedChoir, id: thirdChoir, change: rename,
		earlier: "17.3. 19-20 Choir, 28.3. 10-12 Band", later: "4.4. 10-12 New, 11.4. 10-12 New, 18.4. 10-12 New, 25.4. 10-12 New"},
	{name: "both parts keep what the form does not show", id: secondChoir, change: rename,
		event:   weeklyChoir + ";COUNT=2 ATTENDEE;CN=A:mailto:a@example.org X-THING;X-P=1:a BEGIN:VALARM ACTION:EMAIL TRIGGER:-P1D END:VALARM",
		earlier: "17.3. 19-20 Choir", earlierLines: "ATTENDEE;CN=A X-THING;X-P=1:a TRIGGER:-P1D",
		later: "24.3. 19-20 New", laterLines: "ATTENDEE;CN=A X-THING;X-P=1:a TRIGGER:-P1D"},
	{name: "both parts stay private", event: weeklyChoir + ";COUNT=2 | RECURRENCE-ID:20260317T180000Z DTSTART:20260317T180000Z CLASS:PRIVATE", id: secondChoir, change: rename,
		earlier: "17.3. 19-19 ", later: "24.3. 19-20 New", laterLines: "CLASS:PRIVATE"},
	{name: "an EXRULE would exclude other weeks", event: weeklyChoir + " EXRULE:FREQ=WEEKLY;INTERVAL=3", id: secondChoir, change: rename, err: ErrCannotSplit},
	{name: "the later part cannot end before it starts", event: weeklyChoir, id: thirdChoir, change: until(3, 30), err: ErrEndBeforeStart},
}

func TestEditor_UpdateFollowing(t *testing.T) {
	for _, c := range followingCases {
		t.Run(c.name, func(t *testing.T) {
			calendar := parseCompactCalendar(c.event)
			e := mustEdit(t, calendar, c.id)
			f := e.EventFields()
			c.change(&f)
			later, err := e.UpdateFollowing(f, "later")
			if !errors.Is(err, c.err) || (later == nil) != (c.later == "") {
				t.Fatalf("got %v and a later part: %v", err, later != nil)
			}
			if got := firstOccurrences(t, calendar); err == nil && got != c.earlier {
				t.Errorf("earlier part: %s", got)
			}
			assertLines(t, calendar, c.earlierLines)
			if later == nil {
				return
			}
			if got := firstOccurrences(t, later); got != c.later {
				t.Errorf("later part: %s", got)
			}
			assertLines(t, later, c.laterLines)
		})
	}
}

func TestEditor_DeleteFollowing(t *testing.T) {
	for _, c := range followingCases {
		calendar := parseCompactCalendar(c.event)
		e := mustEdit(t, calendar, c.id)
		if c.err != nil {
			continue
		}
		if isWhole := e.DeletesWholeEvent(ThisAndFollowing); isWhole != (c.later == "") {
			t.Errorf("%s: deletes the whole event: %v", c.name, isWhole)
		} else if !isWhole && (e.DeleteFollowing() != nil || firstOccurrences(t, calendar) != c.earlier) {
			t.Errorf("%s: %s", c.name, firstOccurrences(t, calendar))
		}
	}
}

func TestEditor_RepeatUntil(t *testing.T) {
	const lateCall = "DTSTART;TZID=America/New_York:20260317T200000 RRULE:FREQ=DAILY" // 01:00 on the next day in Berlin
	for _, c := range []struct {
		event, id, shown string
		change           func(*EventFields)
		want, lines      string
	}{
		{weeklyChoir + withExceptions, secondChoir, "", until(4, 6), "17.3. 19-20 Choir, 24.3. 19-20 Choir", "UNTIL=20260406T215959Z !RECURRENCE-ID"},
		{weeklyChoir + ";COUNT=3", thirdChoir, "31.3.", until(3, 24), "17.3. 19-20 Choir, 24.3. 19-20 Choir", "!COUNT !RECURRENCE-ID"},
		{weeklyChoir + ";UNTIL=20260324T175959Z", "", "23.3.", func(f *EventFields) { f.RepeatUntil = time.Time{} },
			"17.3. 19-20 Choir, 24.3. 19-20 Choir, 31.3. 19-20 Choir, 7.4. 19-20 Choir", "!UNTIL"},
		{weeklyChoir + ";BYDAY=TU,TH RDATE:20260501T170000Z", "", "", until(3, 19), "17.3. 19-20 Choir, 19.3. 19-20 Choir", "BYDAY=TU,TH !RDATE"},
		{lateCall, "", "", until(3, 19), "18.3. 01-01 , 19.3. 01-01 ", ""},
		{"DTSTART;VALUE=DATE:20260317 RRULE:FREQ=DAILY", "", "", until(3, 18), "17.3.-18.3. , 18.3.-19.3. ", "UNTIL=20260318 !UNTIL=20260318T"},
	} {
		calendar := parseCompactCalendar(c.event)
		e := mustEdit(t, calendar, c.id)
		f := e.EventFields()
		if shown := strings.TrimPrefix(f.RepeatUntil.Format("2.1."), "1.1."); shown != c.shown {
			t.Errorf("%s: the end is shown as %s", c.event, shown)
		}
		c.change(&f)
		if err := e.Update(f, ThisOccurrence); err != nil || firstOccurrences(t, calendar) != c.want {
			t.Errorf("%s: %v, %s", c.event, err, firstOccurrences(t, calendar))
		}
		assertLines(t, calendar, c.lines)
		if got := mustEdit(t, calendar, "").EventFields().RepeatUntil; !got.Equal(f.RepeatUntil) {
			t.Errorf("%s: the end reads back as %v", c.event, got)
		}
	}
}

func TestEditor_MovedSeriesKeepsItsEnd(t *testing.T) {
	const first = "20260317T180000Z"
	for _, c := range []struct {
		rule string
		days int
		want string
		err  error
	}{
		{";UNTIL=20260324T225959Z", -14, "3.3. 19-20 Choir, 10.3. 19-20 Choir, 17.3. 19-20 Choir, 24.3. 19-20 Choir", nil},
		{";COUNT=2", -7, "10.3. 19-20 Choir, 17.3. 19-20 Choir, 24.3. 19-20 Choir", nil},
		{";COUNT=3", 7, "24.3. 19-20 Choir, 31.3. 19-20 Choir", nil},
		{";UNTIL=20260330T215959Z", -1, "16.3. 19-20 Choir, 23.3. 19-20 Choir, 30.3. 19-20 Choir", nil},
		{";COUNT=2", 14, "", ErrEndBeforeStart},
		// A move by less than one interval keeps the last event.
		{";UNTIL=20260324T225959Z", 1, "18.3. 19-20 Choir, 25.3. 19-20 Choir", nil},
		{";INTERVAL=2;COUNT=2", 7, "24.3. 19-20 Choir, 7.4. 19-20 Choir", nil},
	} {
		calendar := parseCompactCalendar(weeklyChoir + c.rule)
		e := mustEdit(t, calendar, first)
		f := e.EventFields()
		shift(c.days, 0)(&f)
		err := e.Update(f, AllOccurrences)
		if got := firstOccurrences(t, calendar); !errors.Is(err, c.err) || (err == nil && got != c.want) {
			t.Errorf("%s moved by %d days: %v, %s", c.rule, c.days, err, got)
		}
	}
}

func TestEditor_RepeatUntilKeepsEventsMovedBeforeTheEnd(t *testing.T) {
	const moved = " DTSTART:20260323T100000Z DURATION:PT1H SUMMARY:Own"
	for _, c := range []struct{ event, id, want, lines string }{
		{weeklyChoir + " | RECURRENCE-ID:20260324T180000Z" + moved, secondChoir, "17.3. 19-20 Choir, 23.3. 11-12 Own", "UNTIL=20260324T180000Z !RDATE"},
		{weeklyChoir + " | RECURRENCE-ID:20260331T170000Z" + moved, "", "17.3. 19-20 Choir, 23.3. 11-12 Own", "RDATE;TZID=Europe/Berlin:20260331T190000 !EXDATE"},
		{weeklyChoir + " RDATE:20260326T180000Z | RECURRENCE-ID:20260326T180000Z" + moved, "", "17.3. 19-20 Choir, 23.3. 11-12 Own", "RDATE"},
		{"DTSTART:20260317 RRULE:FREQ=WEEKLY | RECURRENCE-ID:20260324 DTSTART:20260323", "", "17.3.-18.3. , 23.3.-24.3. ", "UNTIL=20260324"},
		{weeklyChoir + " | RECURRENCE-ID;RANGE=THISANDFUTURE:20260324T180000Z DTSTART:20260315T100000Z DURATION:PT1H SUMMARY:Own", "",
			"15.3. 11-12 Own, 17.3. 19-20 Choir, 22.3. 11-12 Own", ""},
	} {
		calendar := parseCompactCalendar(c.event)
		e := mustEdit(t, calendar, c.id)
		f := e.EventFields()
		until(3, 23)(&f)
		if err := e.Update(f, ThisOccurrence); err != nil || firstOccurrences(t, calendar) != c.want {
			t.Errorf("%s: %v, %s", c.event, err, firstOccurrences(t, calendar))
			continue
		}
		assertLines(t, calendar, c.lines)
	}
}

func TestSupersede_KeepsDeletedExceptionHidden(t *testing.T) {
	old := parseCompactCalendar(weeklyChoir + " SEQUENCE:2 EXDATE:20260324T180000Z | RECURRENCE-ID:20260324T180000Z DTSTART:20260325T100000Z")
	want := firstOccurrences(t, old)
	Supersede(old, parseCompactCalendar(weeklyChoir+" SEQUENCE:4"), berlinOptions().Now)
	assertLines(t, old, "SEQUENCE:7 SEQUENCE:5")
	if got := firstOccurrences(t, old); got != want {
		t.Errorf("got %s", got)
	}
}

// FuzzUpdateFollowing checks that renaming the following events keeps the times of all occurrences.
func FuzzUpdateFollowing(f *testing.F) {
	for _, c := range followingCases {
		f.Add(c.event, c.id)
	}
	f.Fuzz(func(t *testing.T, event, id string) {
		calendar := parseCompactCalendar(event)
		e, err := NewEditor(calendar, id, &testZones, berlinOptions())
		if err != nil || !e.OffersScopeChoice() {
			return
		}
		starts := func(calendars ...*contentline.Component) (all []int64, isComplete bool) {
			found, isComplete := e.occurrencesOf(e.occurrence.Start.AddDate(-1, 0, 0), e.occurrence.Start.AddDate(1, 0, 0), 1000, calendars...)
			for _, o := range found {
				if !o.Cancelled {
					all = append(all, o.Start.Unix())
				}
			}
			slices.Sort(all)
			return all, isComplete
		}
		want, isComplete := starts(calendar)
		fields := e.EventFields()
		rename(&fields)
		e.PastRemovedByDelete(ThisAndFollowing)
		later, err := e.UpdateFollowing(fields, "later")
		if got, _ := starts(calendar, later); err == nil && isComplete && !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

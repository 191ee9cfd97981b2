package ical

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

var queryStart, queryEnd = time.Date(2026, 4, 1, 0, 0, 0, 0, time.UTC), time.Date(2026, 4, 8, 0, 0, 0, 0, time.UTC)

// parseCompactEntry is like parseCompactCalendar, but the text begins with the component's name.
func parseCompactEntry(text string) *contentline.Component {
	name, lines, _ := strings.Cut(text, " ")
	calendar := parseCompactCalendar(lines)
	calendar.Children[0].Name = name
	return calendar
}

func TestOverlaps(t *testing.T) {
	const deleted = "VEVENT DTSTART:20260326 RRULE:FREQ=WEEKLY EXDATE:20260402 SEQUENCE:2 | RECURRENCE-ID:20260402 DTSTART:20260403 "
	for text, want := range map[string]bool{
		"VTODO":                      true,
		"VTODO DUE:20260408T000000Z": true,
		"VTODO DUE:20260401T000000Z": false,
		"VTODO DTSTART:20260331T000000Z DURATION:P1D":               true,
		"VTODO DTSTART:20260331T000000Z DUE:20260401T000000Z":       false,
		"VTODO CREATED:20260501T000000Z":                            false,
		"VTODO COMPLETED:20260301T000000Z":                          false,
		"VTODO CREATED:20260301T000000Z COMPLETED:20260501T000000Z": true,
		"VJOURNAL":                  false,
		"VJOURNAL DTSTART:20260407": true,
		"VEVENT DTSTART:20200101 RRULE:FREQ=OFTEN":                              true,
		"VEVENT DTSTART;TZID=Nowhere:20260331T200000":                           true,
		"VEVENT DTSTART;TZID=Nowhere:20260301T200000":                           false,
		"VEVENT DTSTART:20260101 RRULE:FREQ=WEEKLY EXRULE:FREQ=DAILY;BYMONTH=4": false,
		deleted + "SEQUENCE:1":                                                  false,
		deleted + "SEQUENCE:2":                                                  true,
	} {
		_, e := reparse(t, parseCompactEntry(text))
		if got := new(ExpansionBudget).Overlaps(e, queryStart, queryEnd, time.UTC); got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}

func TestExpand(t *testing.T) {
	for text, want := range map[string]string{
		"VEVENT " + movedChoir:                                "RECURRENCE-ID:20260331T170000Z DTSTART:20260404T080000Z DTEND:20260404T100000Z Band !Choir !RANGE",
		"VEVENT DTSTART:20200402 RRULE:FREQ=YEARLY":           "DTSTART;VALUE=DATE:20260402 RECURRENCE-ID;VALUE=DATE:20260402",
		"VEVENT DTSTART:20260402T090000 DURATION:PT1H":        "DTSTART:20260402T090000 DURATION:PT1H !0Z !RECURRENCE-ID",
		"VTODO DUE:20200402T090000Z RRULE:FREQ=YEARLY":        "DUE:20260402T090000Z !DTSTART",
		"VEVENT DTSTART:20200402 RRULE:FREQ=OFTEN":            "",
		"VEVENT DTSTART:20260402T090000Z RRULE:FREQ=MINUTELY": "",
	} {
		got, ok := new(ExpansionBudget).Expand(parseCompactEntry(text), &testZones, queryStart, queryEnd, berlinOptions().ViewerZone)
		if ok != (want != "") {
			t.Errorf("%s: expanded is %t", text, ok)
		} else if ok {
			assertLines(t, got, want+" !RRULE !TZID")
		}
	}
}

func TestLimitRecurrenceSet(t *testing.T) {
	calendar := parseCompactCalendar(weeklyChoir +
		" | RECURRENCE-ID:20260407T170000Z DTSTART:20260501T170000Z SUMMARY:MovedOut" +
		" | RECURRENCE-ID:20260414T170000Z DTSTART:20260402T170000Z SUMMARY:MovedIn" +
		" | RECURRENCE-ID:20260421T170000Z DTSTART:20260422T170000Z SUMMARY:Unrelated")
	assertLines(t, new(ExpansionBudget).LimitRecurrenceSet(calendar, &testZones, queryStart, queryEnd, time.UTC), "RRULE MovedOut MovedIn !Unrelated")
}

func FuzzQueriesKeepTheirInput(f *testing.F) {
	f.Add(movedChoir)
	f.Add("DTSTART;TZID=(UTC+01:00)~Berlin:20260402T090000 DESCRIPTION:<a~href=x>y</a><br> RRULE:RSCALE=HEBREW;FREQ=MONTHLY;SKIP=FORWARD")
	f.Add("DTSTART:20260402T090000Z RRULE:FREQ=DAILY END:VEVENT X-WR-TIMEZONE:GMT-5")
	f.Fuzz(func(t *testing.T, lines string) {
		calendar := parseCompactCalendar(lines)
		before := calendar.Bytes()
		new(ExpansionBudget).Expand(calendar, &testZones, queryStart, queryEnd, time.UTC)
		new(ExpansionBudget).LimitRecurrenceSet(calendar, &testZones, queryStart, queryEnd, time.UTC)
		if !bytes.Equal(calendar.Bytes(), before) {
			t.Errorf("the calendar changed to:\n%s", calendar.Bytes())
		}
	})
}

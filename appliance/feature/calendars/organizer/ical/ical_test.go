package ical

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/rrule"
	"redhen/provision/testtier"
)

// parseCompactCalendar parses space-separated lines as an event. A "|" starts another event with
// the same UID, and a "~" stands for a space.
func parseCompactCalendar(lines string) *contentline.Component {
	text := "BEGIN:VCALENDAR BEGIN:VEVENT UID:1 " + strings.ReplaceAll(lines, "|", "END:VEVENT BEGIN:VEVENT UID:1") + " END:VEVENT END:VCALENDAR"
	parts, _ := contentline.Parse([]byte(strings.NewReplacer(" ", "\n", "~", " ").Replace(text)), 1_000_000)
	return parts[0]
}

// occurrencesInWeek formats the occurrences in the week from Thursday, 26 March 2026, in Berlin.
// Daylight saving time starts on the 29th.
func occurrencesInWeek(t *testing.T, lines string, limit int) (string, bool) {
	zones := &ZoneCache{}
	e, err := ParseEvent(parseCompactCalendar(lines), zones)
	if err != nil {
		t.Fatal(err)
	}
	from := time.Date(2026, 3, 26, 0, 0, 0, 0, zones.Lookup("Europe/Berlin"))
	times, all := e.Occurrences(from, from.AddDate(0, 0, 7), from.Location(), limit)
	slices.SortFunc(times, func(a, b Occurrence) int { return a.Start.Compare(b.Start) })
	var got []string
	for _, x := range times {
		layout := map[bool]string{true: "2", false: "2T15:04"}[x.AllDay]
		got = append(got, x.Start.Format(layout)+"-"+x.End.Format(layout)+x.Title)
	}
	return strings.Join(got, " "), all
}

func TestEvent_Occurrences(t *testing.T) {
	const berlin = ";TZID=Europe/Berlin:"
	for _, c := range []struct{ rule, lines, want string }{
		{"a time without a zone is that of who looks", "DTSTART:20260330T090000 DURATION:PT90M", "30T09:00-30T10:30"},
		{"so is one of an unknown zone", "DTSTART;TZID=Nowhere:20260330T090000", "30T09:00-30T09:00"},
		{"a date is one day", "DTSTART;VALUE=DATE:20260329", "29-30"},
		{"also when it ends on itself", "DTSTART:20260329 DTEND:20260329", "29-30"},
		{"the end is not in it", "DTSTART:20260325 DTEND:20260326", ""},
		{"nor is the end of the span", "DTSTART:20260401T220000Z", ""},
		{"its beginning is", "DTSTART:20260325T230000Z", "26T00:00-26T00:00"},
		{"what began long ago goes on", "DTSTART:20250101 DTEND:20260327", "1-27"},
		{"also when it repeats", "DTSTART:20200301 DURATION:P4W RRULE:FREQ=YEARLY", "1-29"},
		{"an end before the start is none", "DTSTART:20260330T090000 DTEND:20260330T080000", "30T09:00-30T09:00"},
		{"a flight ends in another zone", "DTSTART" + berlin + "20260327T100000 DTEND;TZID=America/New_York:20260327T130000", "27T10:00-27T18:00"},
		{"a day is one on the wall, hours pass", "DTSTART" + berlin + "20260328T120000 DURATION:P1D | RECURRENCE-ID:20200101T000000Z DTSTART:20260328T130000 DURATION:PT24H", "28T12:00-29T12:00 28T13:00-29T14:00"},
		{"a rule keeps to the wall of its zone", "DTSTART;TZID=Eastern~Standard~Time:20260102T090000 RRULE:FREQ=WEEKLY;BYDAY=FR,MO", "27T14:00-27T14:00 30T15:00-30T15:00"},
		{"old Thunderbird has a path before the zone", "DTSTART;TZID=/mozilla.org/20050126_1/Asia/Tokyo:20260327T090000", "27T01:00-27T01:00"},
		{"a time that the clocks skip comes an hour later", "DTSTART" + berlin + "20260328T023000 RRULE:FREQ=DAILY;COUNT=2", "28T02:30-28T02:30 29T03:30-29T03:30"},
		{"UNTIL is in UTC", "DTSTART;TZID=Asia/Tokyo:20260301T080000 RRULE:FREQ=DAILY;UNTIL=20260326T230000Z", "26T00:00-26T00:00 27T00:00-27T00:00"},
		{"EXDATE in any zone, or as a day", "DTSTART" + berlin + "20260326T090000 RRULE:FREQ=DAILY;COUNT=5 EXDATE:20260326T080000Z,20260327T090000 EXDATE:20260329", "28T09:00-28T09:00 30T09:00-30T09:00"},
		{"RDATE adds, and doubles nothing", "DTSTART:20260326T090000 DURATION:PT1H RDATE:20260326T090000,20260327 RDATE;VALUE=PERIOD:20260328T100000Z/PT2H", "26T09:00-26T10:00 27T09:00-27T10:00 28T11:00-28T13:00"},
		{"an exception moves out of the span, another into it", "DTSTART:20260305T090000Z RRULE:FREQ=WEEKLY | RECURRENCE-ID:20260326T090000Z DTSTART:20260501T090000Z | RECURRENCE-ID:20260409T090000Z DTSTART:20260327T090000Z SUMMARY:x", "27T10:00-27T10:00x"},
		{"Outlook names a day by its midnight", "DTSTART:20260326 RRULE:FREQ=DAILY;COUNT=3 EXDATE:20260326T230000Z", "26-27 28-29"},
		{"and has whole days with a zone", "DTSTART;TZID=Asia/Tokyo:20260327T000000 DTEND;TZID=Asia/Tokyo:20260329T000000 X-MICROSOFT-CDO-ALLDAYEVENT:TRUE", "27-29"},
		{"a rule that cannot be read leaves the first time", "DTSTART:20260326 RRULE:FREQ=OFTEN", "26-27"},
	} {
		if got, all := occurrencesInWeek(t, c.lines, 100); got != c.want || !all {
			t.Errorf("%s: got %q, %v; want %q", c.rule, got, all, c.want)
		}
	}
}

func TestEvent_ExpensiveRulesStopAndReportIncomplete(t *testing.T) {
	for _, rule := range []string{"FREQ=SECONDLY", "FREQ=SECONDLY;COUNT=2000000000", "FREQ=SECONDLY;BYSETPOS=2", "FREQ=DAILY;COUNT=2;BYMONTH=2;BYMONTHDAY=30;BYSETPOS=1,2,3,4,5,6,7,8,9"} {
		if got, all := occurrencesInWeek(t, "DTSTART:00010101T000000Z RRULE:"+rule, 100); all {
			t.Errorf("%s: all of %.50s", rule, got)
		}
	}
}

// TestTimeZone_EmbeddedRulesMatchIANAZone uses the Outlook sample file, whose zone has an unknown
// name and the rules of New York.
func TestTimeZone_EmbeddedRulesMatchIANAZone(t *testing.T) {
	testtier.LongOnly(t)
	file, err := os.ReadFile("../testdata/outlook.ics")
	if err != nil {
		t.Fatal(err)
	}
	parts, _ := contentline.Parse(file, 1000)
	embedded, known := timeZone{observances: parseObservances(parts[0].Children[0])}, timeZone{loc: new(ZoneCache).Lookup("America/New_York")}
	for wall := time.Date(2026, 1, 1, 0, 30, 0, 0, time.UTC); wall.Year() == 2026; wall = wall.Add(time.Hour) {
		if got, want := embedded.toInstant(wall, new(rrule.Budget(2000))), known.toInstant(wall, nil); !got.Equal(want) {
			t.Fatalf("%v: got %v, want %v", wall, got, want)
		}
	}
}

func TestLoadLocation_ResolvesAllWindowsZones(t *testing.T) {
	for _, line := range strings.Split(strings.TrimSpace(windowsZones), "\n")[1:] {
		if name, _, _ := strings.Cut(line, "="); loadLocation(name) == nil {
			t.Error(line)
		}
	}
}

func TestSplit_SeparatesDistinctEventsWithSameUID(t *testing.T) {
	var got []string
	for _, p := range SplitByEvent([]*contentline.Component{parseCompactCalendar("SUMMARY:Paper DTSTART:2026-03-02 | SUMMARY:Paper DTSTART:20260309 | SUMMARY:Glass DTSTART:20260302 | " +
		"SUMMARY:Paper DTSTART:20260303 SEQUENCE:1 | SUMMARY:Odd DTSTART:03/04/2026 | SUMMARY:Odder DTSTART:20260304 RRULE:W1")}, &ZoneCache{}) {
		if p.Err != nil {
			got = append(got, fmt.Sprint(p.Title, " ", p.Err))
			continue
		}
		start := p.Calendar.Children[0].FirstProperty("DTSTART")
		got = append(got, fmt.Sprint(p.Title, start.RawParams, ":", start.Value, " ", len(p.Calendar.Children[0].FirstProperty("UID").Value)))
	}
	want := []string{"Odd ical: no date", "Paper;VALUE=DATE:20260303 1", "Paper;VALUE=DATE:20260309 32", "Glass;VALUE=DATE:20260302 32", "Odder;VALUE=DATE:20260304 32"}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// FuzzTimesTouchTheirSpan checks that, for any file, the occurrences overlap the requested range
// and do not end before they start.
func FuzzTimesTouchTheirSpan(f *testing.F) {
	for _, name := range []string{"google.ics", "outlook.ics"} {
		file, _ := os.ReadFile("../testdata/" + name)
		f.Add(file)
	}
	f.Add(parseCompactCalendar("DTSTART:00010101T000000 DURATION:P99999999999WT99999999999H RDATE:99991231T235959Z/00010101,20260401/P1D RRULE:FREQ=YEARLY").Bytes())
	zones, from := &ZoneCache{}, time.Date(2026, 3, 26, 0, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, file []byte) {
		parts, _ := contentline.Parse(file, 1000)
		for _, p := range SplitByEvent(parts, zones) {
			if p.Err != nil {
				continue
			}
			e, err := ParseEvent(p.Calendar, zones)
			if err != nil {
				t.Fatalf("%v: %s", err, p.Calendar.Bytes())
			}
			times, _ := e.Occurrences(from, from.AddDate(0, 1, 0), time.UTC, 50)
			for _, x := range times {
				if len(times) > 50 || x.End.Before(x.Start) || x.End.Before(from) || !x.Start.Before(from.AddDate(0, 1, 0)) {
					t.Fatalf("%d times, one from %v to %v", len(times), x.Start, x.End)
				}
			}
		}
	})
}

func TestExpansionBudget_LimitsAllEventsTogether(t *testing.T) {
	testtier.LongOnly(t)
	read := func(rule string) *Event {
		e, err := ParseEvent(parseCompactCalendar("DTSTART:19900101T100000Z RRULE:"+rule), &ZoneCache{})
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
	costly, from := read("FREQ=SECONDLY;COUNT=2000000000"), time.Date(2026, 3, 26, 0, 0, 0, 0, time.UTC)
	const events = 1000
	var w ExpansionBudget
	for range events {
		w.Occurrences(costly, from, from.AddDate(0, 0, 7), time.UTC, 100)
	}
	if w.stepsSpent < maxTotalExpansionSteps || w.stepsSpent > maxTotalExpansionSteps+events*minExpansionStepsPerEvent {
		t.Errorf("spent %d of %d", w.stepsSpent, maxTotalExpansionSteps)
	}
	if times, all := w.Occurrences(read("FREQ=DAILY"), from, from.AddDate(0, 0, 7), time.UTC, 100); len(times) != 7 || !all {
		t.Errorf("an ordinary event after the costly ones: %d times, all: %t", len(times), all)
	}
}

package ical

import (
	"slices"
	"strings"
	"testing"
)

func TestParseEvent_ZoneNames(t *testing.T) {
	for _, c := range []struct {
		name      string
		hasRules  bool // the file defines the zone as UTC+10
		wantUTC   string
		isInDoubt bool
	}{
		{"EST", true, "02:00", false},
		{"GMT+1", true, "02:00", false},
		{"america/new york", true, "02:00", false},
		{"America/New_York", true, "16:00", false},
		{"america/new_york", false, "16:00", false},
		{"Pacific Daylight Time", false, "19:00", false},
		{"GMT-0500", false, "17:00", false},
		{"GMT+2", false, "10:00", false},
		{"Etc/GMT+2", false, "14:00", false},
		{"UTC+05:30", false, "06:30", false},
		{`"(UTC-05:00) Eastern Time (US & Canada)"`, false, "16:00", false},
		{`(UTC+02:00) Helsinki\, Kyiv`, false, "09:00", false},
		{`"(GMT) Greenwich Mean Time: Dublin, Edinburgh"`, false, "11:00", false},
		{`"(UTC+03:00) Atlantis"`, false, "09:00", true},
		{"EST", false, "17:00", true},
		{"IST", false, "10:00", true},
	} {
		name := strings.ReplaceAll(c.name, " ", "~")
		lines := "DTSTART;TZID=" + name + ":20260701T120000"
		if c.hasRules {
			lines += " END:VEVENT BEGIN:VTIMEZONE TZID:" + name + " BEGIN:STANDARD DTSTART:19700101T000000 TZOFFSETFROM:+1000 TZOFFSETTO:+1000 END:STANDARD END:VTIMEZONE"
		}
		e := mustEdit(t, parseCompactCalendar(lines), "")
		if got := e.EventFields().Start.UTC().Format("15:04"); got != c.wantUTC || (len(e.Doubts()) > 0) != c.isInDoubt {
			t.Errorf("%+v: got %s with doubts %v", c, got, e.Doubts())
		}
	}
}

func TestApplyDefaultZone(t *testing.T) {
	// New York changes to daylight saving time on 8 March 2026, three weeks before Berlin.
	for lines, want := range map[string]string{
		"DTSTART:20260302T090000":                                                    "2.3. 15-15 x",
		"DTSTART;TZID=Asia/Tokyo:20260302T090000":                                    "2.3. 01-01 x",
		"DTSTART:20260302T140000Z RRULE:FREQ=WEEKLY;COUNT=2":                         "2.3. 15-15 x, 9.3. 14-14 x",
		"DTSTART:20260302T140000Z RRULE:FREQ=WEEKLY;COUNT=3 EXDATE:20260309T140000Z": "2.3. 15-15 x, 16.3. 15-15 x",
		"DTSTART:20260302T010000Z RRULE:FREQ=WEEKLY;COUNT=2;BYDAY=MO":                "2.3. 02-02 x, 9.3. 02-02 x",
	} {
		calendar := parseCompactCalendar("SUMMARY:x " + lines)
		calendar.SetProperty("X-WR-TIMEZONE", "America/New_York")
		before := firstOccurrences(t, calendar)
		ApplyDefaultZone(calendar, &testZones)
		calendar.RemoveProperties("X-WR-TIMEZONE")
		if after := firstOccurrences(t, calendar); before != want || after != want {
			t.Errorf("%s: got %q before and %q after, want %q", lines, before, after, want)
		}
	}
}

func TestParseEvent_Doubts(t *testing.T) {
	for lines, want := range map[string][]Doubt{
		"DTSTART;TZID=Nowhere:20260302T090000 DTEND;TZID=Nowhere:20260302T100000": {{DoubtUnknownZone, "Nowhere"}},
		"DTSTART:20260302T090000 END:VEVENT X-WR-TIMEZONE:Nowhere":                {{DoubtUnknownZone, "Nowhere"}},
		"DTSTART;TZID=Nowhere:20260302 RRULE: EXDATE:":                            nil,
		"DTSTART:20260302 RRULE:FREQ=OFTEN RDATE:soon":                            {{DoubtUnreadableRule, "FREQ=OFTEN"}, {DoubtInvalidDate, "soon"}},
		"DTSTART:16040302 RRULE:FREQ=YEARLY;RSCALE=CHINESE":                       {{DoubtUnsupportedScale, "CHINESE"}},
	} {
		if _, e := reparse(t, parseCompactCalendar(lines)); !slices.Equal(e.Doubts, want) {
			t.Errorf("%s: got %v, want %v", lines, e.Doubts, want)
		}
	}
}

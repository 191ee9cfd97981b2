package ical

import (
	"testing"
	"time"
)

func TestSpan_ContainsAllOccurrences(t *testing.T) {
	zones := []*time.Location{time.FixedZone("", -12*3600), time.FixedZone("", 14*3600)}
	for text, wantEnd := range map[string]bool{
		"VEVENT DTSTART:20260326T230000Z":                                         true,
		"VEVENT DTSTART:20260326 DTEND:20260501":                                  true,
		"VEVENT DTSTART:20260326T000000 DURATION:P3WT5H":                          true,
		"VEVENT DTSTART:20260326T000000 DURATION:-P9D":                            true,
		"VEVENT DTSTART:20260326T100000 DTEND:20260301T100000":                    true,
		"VEVENT DTSTART:20260326 DURATION:P5D RRULE:FREQ=WEEKLY;COUNT=9":          true,
		"VEVENT DTSTART:20260326T230000Z RRULE:FREQ=DAILY;UNTIL=20260601T230000Z": true,
		"VEVENT DTSTART:20260326T230000Z RRULE:FREQ=DAILY;UNTIL=20260101":         true,
		"VEVENT DTSTART:20260326 RRULE:FREQ=DAILY;COUNT=100000":                   false,
		"VEVENT DTSTART:20260326 RRULE:FREQ=MONTHLY":                              false,
		"VEVENT DTSTART:20260326 RDATE:20260105,20261001":                         false,
		"VEVENT DTSTART:20260326 RRULE:FREQ=OFTEN":                                false,
		"VTODO DUE:20260408T000000Z":                                              true,
		"VTODO DTSTART:20260301T000000Z DUE:20260601T000000Z":                     true,
		"VTODO": false,
		"VEVENT DTSTART:20260326 RRULE:FREQ=WEEKLY;COUNT=3 | RECURRENCE-ID:20260402 DTSTART:20260115":                     true,
		"VEVENT DTSTART:20260326 RRULE:FREQ=WEEKLY;COUNT=5 | RECURRENCE-ID;RANGE=THISANDFUTURE:20260402 DTSTART:20260901": false,
	} {
		_, e := reparse(t, parseCompactEntry(text))
		span := e.Span()
		from := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		for ; from.Year() == 2026; from = from.Add(7 * time.Hour) {
			to := from.Add(7 * time.Hour)
			for _, zone := range zones {
				if !span.Overlaps(from, to) && new(ExpansionBudget).Overlaps(e, from, to, zone) {
					t.Errorf("%s: the span lacks %v", text, from)
				}
			}
		}
		if hasEnded := !span.Overlaps(from, from.AddDate(1, 0, 0)); hasEnded != wantEnd {
			t.Errorf("%s: the span ends in 2026: %t", text, hasEnded)
		}
	}
}

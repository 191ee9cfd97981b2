package ical

import (
	"testing"
	"time"
)

// movedChoir moves from Tuesdays to Saturdays in its second week, and gets a new title.
const movedChoir = weeklyChoir + " | RECURRENCE-ID;RANGE=THISANDFUTURE:20260324T180000Z DTSTART:20260328T090000Z DTEND:20260328T110000Z SUMMARY:Band"

func TestEditor_ThisAndFuture(t *testing.T) {
	const second, third = "20260324T180000Z", "20260331T170000Z"
	for _, c := range []struct {
		id    string
		scope EditScope
		want  string
	}{
		{second, ThisOccurrence, "17.3. 19-20 Choir, 28.3. 11-12 New, 4.4. 10-12 Band, 11.4. 10-12 Band"},
		{third, ThisOccurrence, "17.3. 19-20 Choir, 28.3. 10-12 Band, 4.4. 11-12 New, 11.4. 10-12 Band"},
		{second, AllOccurrences, "17.3. 11-12 New, 28.3. 11-12 New, 4.4. 11-12 New, 11.4. 11-12 New"},
		{third, AllOccurrences, "17.3. 11-12 New, 28.3. 11-12 New, 4.4. 11-12 New, 11.4. 11-12 New"},
	} {
		calendar := parseCompactCalendar(movedChoir)
		e := mustEdit(t, calendar, c.id)
		f := e.EventFields()
		f.Title, f.Start = "New", f.Start.Add(time.Hour)
		err := e.Update(f, c.scope)
		if got := firstOccurrences(t, calendar); err != nil || got != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestEditor_DeleteAndRestoreWithThisAndFuture(t *testing.T) {
	for id, want := range map[string]string{
		"20260324T180000Z": "17.3. 19-20 Choir, 4.4. 10-12 Band, 11.4. 10-12 Band, 18.4. 10-12 Band",
		"20260331T170000Z": "17.3. 19-20 Choir, 28.3. 10-12 Band, 11.4. 10-12 Band, 18.4. 10-12 Band",
	} {
		calendar, before := parseCompactCalendar(movedChoir), parseCompactCalendar(movedChoir)
		mustEdit(t, calendar, id).DeleteOccurrence()
		if got := firstOccurrences(t, calendar); got != want {
			t.Errorf("delete %s: got %q", id, got)
		}
		err := mustEdit(t, before, id).RestoreOccurrence(calendar)
		if got := firstOccurrences(t, calendar); err != nil || got != firstOccurrences(t, before) {
			t.Errorf("restore %s: got %q, %v", id, got, err)
		}
	}
}

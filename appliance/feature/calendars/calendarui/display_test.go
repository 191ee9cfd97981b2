package calendarui

import (
	"strings"
	"testing"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/frontend/page/pagetest"
)

func TestCalendar_NamesWhatItCannotInterpret(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("zone", "SUMMARY:Call|DTSTART;TZID=Head office:20260325T100000")
	e.putAsApp("rule", "SUMMARY:Bins|DTSTART:20250101T070000Z|RRULE:FREQ=FORTNIGHTLY")
	e.putAsApp("scale", "SUMMARY:Birthday|DTSTART;VALUE=DATE:20250129|RRULE:RSCALE=X-MARTIAN;FREQ=YEARLY")
	const unknownZone = "@event.doubt.zone|detail=Head office"
	march := e.get("/calendar")
	pagetest.Want(t, march, "@event.doubts|n=3", unknownZone)
	pagetest.Want(t, e.get(e.link(march, "/calendar/event")), unknownZone)

	july := e.get("/calendar?day=2026-07-01")
	pagetest.Want(t, july, "@event.doubts|n=2", "Bins", "FREQ=FORTNIGHTLY", "Birthday", "X-MARTIAN")
	pagetest.WantNo(t, july, unknownZone)
}

func TestCalendar_ShowsHTMLNotesAsText(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("a", "SUMMARY:Picnic|DTSTART:20260325T100000Z|DESCRIPTION:Bring <b>cake</b><br>and tea")
	pagetest.Want(t, e.get("/calendar"), ">Bring cake\nand tea<")
}

func TestCalendar_DoesNotCountTodosAsEvents(t *testing.T) {
	e := newTestEnv(t)
	todo := "BEGIN:VCALENDAR|VERSION:2.0|BEGIN:VTODO|UID:a|SUMMARY:Buy milk|DTSTART:20260325T100000Z|END:VTODO|END:VCALENDAR|"
	must(e.organizer.Put(t.Context(), e.files, e.personal(), "a.ics", []byte(strings.ReplaceAll(todo, "|", "\r\n")), organizer.Preconditions{}))
	pagetest.Want(t, e.get("/calendar"), "@agenda.empty")
}

func TestContacts_ShowsCustomLabelsAndNotes(t *testing.T) {
	e := newTestEnv(t)
	e.create(contactsSection, "Friends")
	card := "BEGIN:VCARD|VERSION:3.0|UID:a|FN:Clara|TEL;TYPE=X-Boat:123|item1.EMAIL:c@example.org|item1.X-ABLabel:Choir|NOTE:Likes <tea>" + strings.Repeat("é", 500) + "|END:VCARD|"
	must(e.organizer.Put(t.Context(), e.files, e.collection(contactsSection, "Friends"), "a.vcf", []byte(strings.ReplaceAll(card, "|", "\r\n")), organizer.Preconditions{}))
	pagetest.Want(t, e.get("/contacts"), "<dt>Boat</dt>", "<dt>Choir</dt>", "Likes &lt;tea&gt;", "é…</bdi>")
}

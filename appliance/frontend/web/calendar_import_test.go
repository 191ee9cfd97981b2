package web

import (
	"testing"

	"redhen/appliance/frontend/page/pagetest"
)

func TestOrganizerImport_NamesDoubtsAndCanBeUndone(t *testing.T) {
	_, b := newSingleBoxEnv(t)
	pagetest.Want(t, b.importOrganizerFile("First Name,Mobile Phone,Birthday,<i>Shoe\nClara,4.9E+12,3/4/1980,38\n"),
		"1 contact imported.", "@calendar-import.phones", "4.9E", "@calendar-import.dates.month", "3/4/1980", "&lt;i&gt;Shoe", "@calendar-import.undo")
	form := b.Get("/import")
	b.PostForm("/import/undo", "import", pagetest.Between(form.Body, `name="import" value="`, `"`)).WantHTML("@calendar-import.undone", "@calendar-import.undone.removed.one")

	b.UploadFields = []string{"calendar", "", "book", "", "dates", "day-first"}
	pagetest.Want(t, b.importOrganizerFile("Subject,Start Date\nPicnic,3/4/2026\nParty,soon\n"), "Line 3:", "“soon”")
	b.Get("/calendar?day=2026-04-03").WantHTML("Picnic")

	pagetest.Want(t, b.importOrganizerFile(buildICalendar("Call|DTSTART;TZID=Atlantis:20260303T190000|RRULE:FREQ=SOMETIMES")+"BEGIN:VTODO\nSUMMARY:Tax\nEND:VTODO\n"),
		"1 event and 1 to-do imported.", "@calendar-import.zone", "Atlantis", "@calendar-import.rule")
}

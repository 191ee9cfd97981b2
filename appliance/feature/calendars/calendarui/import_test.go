package calendarui

import (
	"testing"

	"redhen/appliance/frontend/page/pagetest"
)

func TestImport_ReturnsFromNewCalendarWithItSelected(t *testing.T) {
	form := newTestEnv(t).Get("/import").Click("@collection.new.calendar").Submit("@collection.create", "title", "Bins")
	form.WantText("@calendar-import.usual.calendar").WantHTML(" selected>Bins</option>")
}

func TestImport_FromContactsStaysInContacts(t *testing.T) {
	e := newTestEnv(t)
	form := e.Get("/contacts").Click("@calendar-import.title").WantHTML(`action="/contacts/import"`)
	form.WantNo("@field.calendar", "@collection.new.calendar")
	const card = "BEGIN:VCARD\r\nVERSION:3.0\r\nFN:Rosa\r\nADR:;;8 Orchard Lane;York;;YO1 7AB;UK\r\nEND:VCARD\r\n"
	e.Upload("/contacts/import", "export", "old.vcf", card).WantHTML(`action="/contacts/import/undo"`, `href="/contacts/import"`)
	pagetest.Want(t, e.get("/contacts"), "8 Orchard Lane\nYork\nYO1 7AB\nUK")
}

package organizer_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
)

func TestWhatOtherDoorsDropBreaksNothing(t *testing.T) {
	d := newDesk(t)
	dropped := map[string]string{"export.ics": sample("google.ics"), "empty.ics": "", "half.ics": event("h", "Half")[:70], "card.ics": sample("icloud.vcf"),
		"notes.txt": event("n", "Notes"), "._a.ics": event("m", "Mac"), "old.ics/b.ics": event("b", "Below"), "no-uid.ics": event("", "None"),
		"../loose.ics": event("l", "Loose"), "../.git/c.ics": event("c", "Hidden"), "A.ICS": ways()["UTF-16"](event("a", "Füße"))}
	for name, file := range dropped {
		d.drop(strings.Replace("/Calendars/Personal/"+name, "Personal/../", "", 1), file)
	}
	equal(t, d.titles(), []string{"Füße"})
	for name := range dropped {
		_, file, err := d.Read(t.Context(), d.files, d.personal(organizer.Calendar), name)
		if name == "A.ICS" {
			equal(t, string(file), strings.ReplaceAll(event("a", "Füße"), "\n", "\r\n"))
		} else if !errors.Is(err, space.ErrNotFound) {
			t.Errorf("%s: %v", name, err)
		}
	}
	equal(t, d.text("/Calendars/Personal/export.ics"), sample("google.ics"))
}

func TestAnOldCardThatWasDroppedIsReadAsANewOne(t *testing.T) {
	d := newDesk(t)
	d.drop("/contacts/Old/a.vcf", "BEGIN:VCARD\nVERSION:2.1\nN;QUOTED-PRINTABLE:T=C3=A9st;Ann\nEND:VCARD\n")
	_, file, err := d.Read(t.Context(), d.files, must(d.Collection(t.Context(), d.files, organizer.Book, "Old")), "a.vcf")
	equal(t, string(must(file, err)), "BEGIN:VCARD\r\nVERSION:3.0\r\nN:Tést;Ann;;;\r\nFN:Ann Tést\r\nEND:VCARD\r\n")
}

func TestAFileInThePlaceOfTheFolderStays(t *testing.T) {
	d := newDesk(t)
	d.drop("/Calendars", "mine")
	d.bring(event("a", "Fine"))
	equal(t, d.titles(), []string{"Fine"})
	equal(t, d.text("/Calendars"), "mine")
}

func TestWhoMayNotWriteSeesNoCalendar(t *testing.T) {
	d := newDesk(t)
	equal(t, len(must(d.Collections(t.Context(), space.New(space.Config{Store: d.store, Account: "robin", ReadOnly: true}), organizer.Calendar))), 0)
}

func TestFilesAreReadOnceAndAreListedWithoutTheirBytes(t *testing.T) {
	d := newDesk(t)
	d.drop(dentist, event("a", strings.Repeat("long ", 4000)))
	from := time.Date(2026, 3, 25, 0, 0, 0, 0, time.UTC)
	agenda := func() organizer.Agenda {
		return must(d.Agenda(t.Context(), d.files, from, from.AddDate(0, 0, 1), time.UTC))
	}
	before := agenda()
	d.store.LoseBytes()
	equal(t, agenda(), before)

	d.Organizer = organizer.New()
	equal(t, agenda(), organizer.Agenda{Partial: true})
	equal(t, len(must(d.Items(t.Context(), d.files, d.personal(organizer.Calendar)))), 1)
}

func TestAnAgendaSaysThatItLacksSome(t *testing.T) {
	d := newDesk(t)
	d.bring(strings.Replace(event("a", "Often"), "DTSTART:20260325T100000Z", "DTSTART:00010101T000000Z\nRRULE:FREQ=MINUTELY", 1) + event("b", "Once"))
	from := time.Date(2026, 3, 25, 0, 0, 0, 0, time.UTC)
	a := must(d.Agenda(t.Context(), d.files, from, from.AddDate(0, 0, 7), time.UTC))
	if n := len(a.Occurrences); !a.Partial || n != 501 || a.Occurrences[n-1].Title != "Once" {
		t.Errorf("%d times, partial %v", n, a.Partial)
	}
}

package organizer_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
)

func TestItems_IgnoreInvalidFilesFromOtherFrontends(t *testing.T) {
	d := newTestEnv(t)
	written := map[string]string{"export.ics": readTestdata("google.ics"), "empty.ics": "", "half.ics": makeEvent("h", "Half")[:70], "card.ics": readTestdata("icloud.vcf"),
		"notes.txt": makeEvent("n", "Notes"), "._a.ics": makeEvent("m", "Mac"), "old.ics/b.ics": makeEvent("b", "Below"), "no-uid.ics": makeEvent("", "None"),
		"../loose.ics": makeEvent("l", "Loose"), "../.git/c.ics": makeEvent("c", "Hidden"), "A.ICS": fileVariants()["UTF-16"](makeEvent("a", "Füße"))}
	for name, file := range written {
		d.writeRawFile(strings.Replace("/Calendars/Personal/"+name, "Personal/../", "", 1), file)
	}
	assertEqual(t, d.agendaTitles(), []string{"Füße"})
	for name := range written {
		_, file, err := d.Read(t.Context(), d.files, d.defaultCollection(organizer.KindCalendar), name)
		if name == "A.ICS" {
			assertEqual(t, string(file), strings.ReplaceAll(makeEvent("a", "Füße"), "\n", "\r\n"))
		} else if !errors.Is(err, space.ErrNotFound) {
			t.Errorf("%s: %v", name, err)
		}
	}
	assertEqual(t, d.readFileText("/Calendars/Personal/export.ics"), readTestdata("google.ics"))
}

func TestRead_UpgradesLegacyVCard(t *testing.T) {
	d := newTestEnv(t)
	d.writeRawFile("/contacts/Old/a.vcf", "BEGIN:VCARD\nVERSION:2.1\nN;QUOTED-PRINTABLE:T=C3=A9st;Ann\nEND:VCARD\n")
	_, file, err := d.Read(t.Context(), d.files, must(d.Collection(t.Context(), d.files, organizer.KindAddressBook, "Old")), "a.vcf")
	assertEqual(t, string(must(file, err)), "BEGIN:VCARD\r\nVERSION:3.0\r\nN:Tést;Ann;;;\r\nFN:Ann Tést\r\nEND:VCARD\r\n")
}

func TestImport_KeepsFileNamedLikeHomeFolder(t *testing.T) {
	d := newTestEnv(t)
	d.writeRawFile("/Calendars", "mine")
	d.mustImport(makeEvent("a", "Fine"))
	assertEqual(t, d.agendaTitles(), []string{"Fine"})
	assertEqual(t, d.readFileText("/Calendars"), "mine")
}

func TestCollections_ReadOnlyUserGetsNoDefault(t *testing.T) {
	d := newTestEnv(t)
	assertEqual(t, len(must(d.Collections(t.Context(), space.New(space.Config{Store: d.store, Account: "robin", ReadOnly: true}), organizer.KindCalendar))), 0)
}

func TestItems_CachedAndListedWithoutContent(t *testing.T) {
	d := newTestEnv(t)
	d.writeRawFile(eventPath, makeEvent("a", strings.Repeat("long ", 4000)))
	from := time.Date(2026, 3, 25, 0, 0, 0, 0, time.UTC)
	agenda := func() organizer.Agenda {
		return must(d.Agenda(t.Context(), d.files, from, from.AddDate(0, 0, 1), time.UTC))
	}
	before := agenda()
	d.store.MakeChunksUnavailable()
	assertEqual(t, agenda(), before)

	d.Organizer = organizer.New()
	assertEqual(t, agenda(), organizer.Agenda{IsIncomplete: true})
	assertEqual(t, len(must(d.Items(t.Context(), d.files, d.defaultCollection(organizer.KindCalendar)))), 1)
}

func TestAgenda_ReportsIncompleteResult(t *testing.T) {
	d := newTestEnv(t)
	d.mustImport(strings.Replace(makeEvent("a", "Often"), "DTSTART:20260325T100000Z", "DTSTART:00010101T000000Z\nRRULE:FREQ=MINUTELY", 1) + makeEvent("b", "Once"))
	from := time.Date(2026, 3, 25, 0, 0, 0, 0, time.UTC)
	a := must(d.Agenda(t.Context(), d.files, from, from.AddDate(0, 0, 7), time.UTC))
	if n := len(a.Occurrences); !a.IsIncomplete || n != 501 || a.Occurrences[n-1].Title != "Once" {
		t.Errorf("%d times, partial %v", n, a.IsIncomplete)
	}
}

package organizer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
)

func (e *testEnv) exportText(c organizer.Collection) string {
	e.t.Helper()
	var file strings.Builder
	requireErrorIs(e.t, must(e.NewExport(e.t.Context(), c)).Stream(e.t.Context(), &file), nil)
	return file.String()
}

// eventInFixedZone returns an event at 10:00 in a time zone that the event itself defines.
func eventInFixedZone(uid, tzid, offset string) string {
	zone := fmt.Sprintf("BEGIN:VTIMEZONE\nTZID:%s\nBEGIN:STANDARD\nDTSTART:19700101T000000\nTZOFFSETFROM:%s\nTZOFFSETTO:%[2]s\nEND:STANDARD\nEND:VTIMEZONE\n", tzid, offset)
	return strings.NewReplacer("BEGIN:VEVENT", zone+"BEGIN:VEVENT", ":20260325T100000Z", ";TZID="+tzid+":20260325T100000").Replace(makeEvent(uid, uid))
}

func TestExport_CalendarSurvivesImport(t *testing.T) {
	from, to := newTestEnv(t), newTestEnv(t)
	c := must(from.AddCollection(t.Context(), from.files, organizer.KindCalendar, "Choir; altos, tenors", "#112233", ""))
	items := []string{
		eventInFixedZone("east", "Custom", "+0300"), eventInFixedZone("west", "Custom", "-0500"), eventInFixedZone("west again", "Custom", "-0500"),
		eventInFixedZone("winter", "Europe/Berlin", "+0100"), eventInFixedZone("summer", "Europe/Berlin", "+0200"),
		eventWithLine("private", "Private", "CLASS:PRIVATE\nX-UNKNOWN;X-P=1:kept"),
		strings.ReplaceAll(makeEvent("todo", "Milk"), "VEVENT", "VTODO"),
		strings.NewReplacer("VERSION:2.0", "VERSION:2.0\nX-WR-TIMEZONE:Asia/Tokyo", "T100000Z", "T100000").Replace(makeEvent("tokyo", "Tokyo")),
	}
	for i, item := range items {
		requireErrorIs(t, from.putInCollection(c, fmt.Sprint(i, ".ics"), item), nil)
	}
	file := from.exportText(c)
	assertEqual(t, strings.Count(file, "BEGIN:VTIMEZONE"), 4)
	assertEqual(t, strings.LastIndex(file, "BEGIN:VTIMEZONE") < strings.Index(file, "BEGIN:VEVENT"), true)
	assertEqual(t, to.mustImport(file).AddedCount, len(items))
	assertEqual(t, to.agendaLines(), from.agendaLines())

	all := must(to.Collections(t.Context(), to.files, organizer.KindCalendar))
	i := slices.IndexFunc(all, func(imported organizer.Collection) bool {
		return imported.Title == c.Title && imported.Colour == c.Colour
	})
	if i < 0 {
		t.Fatal("the import lost the calendar's title or colour")
	}
	for _, line := range []string{"X-UNKNOWN;X-P=1:kept", "CLASS:PRIVATE", "BEGIN:VTODO", "BEGIN:DAYLIGHT"} {
		if !strings.Contains(to.exportText(all[i]), line+"\r\n") {
			t.Errorf("the imported calendar lacks %s", line)
		}
	}
}

func TestExport_AddressBookSurvivesImport(t *testing.T) {
	from, to := newTestEnv(t), newTestEnv(t)
	from.mustImport(readTestdata("android.vcf") + readTestdata("icloud.vcf"))
	assertEqual(t, to.mustImport(from.exportText(from.defaultCollection(organizer.KindAddressBook))).AddedCount, 4)
	assertEqual(t, to.contactLines(), from.contactLines())
}

func TestNewExport_FailsIfContentIsUnavailable(t *testing.T) {
	e := newTestEnv(t)
	e.writeRawFile("/Calendars/Personal/a.ics", eventWithLine("a", "Long", "DESCRIPTION:"+strings.Repeat("x", 100_000)))
	e.store.MakeChunksUnavailable()
	_, err := e.NewExport(t.Context(), e.defaultCollection(organizer.KindCalendar))
	requireErrorIs(t, err, space.ErrContentUnavailable)
}

package organizer_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
)

// fileVariants returns transformations that change how a file is saved but not what it means.
func fileVariants() map[string]func(string) string {
	replace := func(old, by string) func(string) string {
		return func(s string) string { return strings.ReplaceAll(s, old, by) }
	}
	return map[string]func(string) string{
		"mark": func(s string) string { return "\ufeff" + s },
		"UTF-16": func(s string) string {
			return must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(s))
		},
		"bare UTF-16": func(s string) string {
			return must(unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewEncoder().String(s))
		},
		"Windows-1252":  func(s string) string { return must(charmap.Windows1252.NewEncoder().String(s)) },
		"LF":            replace("\r\n", "\n"),
		"CR":            replace("\r\n", "\r"),
		"CR CR LF":      replace("\r\n", "\r\r\n"),
		"blank lines":   replace("\r\n", "\r\n\r\n"),
		"folded letter": replace("\xc3", "\xc3\r\n "),
		"no last end":   strings.TrimSpace,
		"twice":         func(s string) string { return s + "\ufeff" + s },
		"in a mail":     func(s string) string { return "Subject: here\r\n\r\n " + s + "\x1a" },
		"in a zip":      func(s string) string { return makeZip("a/export.ICS", s, "__MACOSX/a/._export.ics", "\x00\x05") },
		"small names": func(s string) string {
			return regexp.MustCompile(`(?m)^(BEGIN:.*|END:.*|[A-Z-]+[:;])`).ReplaceAllStringFunc(s, strings.ToLower)
		},
	}
}

// makeZip returns a zip archive. The arguments alternate between file names and contents.
func makeZip(files ...string) string {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for f := range slices.Chunk(files, 2) {
		must(must(z.Create(f[0])).Write([]byte(f[1])))
	}
	z.Close()
	return b.String()
}

func TestImport_IgnoresEncodingAndFormatting(t *testing.T) {
	for _, name := range []string{"google.ics", "outlook.ics", "android.vcf", "icloud.vcf"} {
		d := newTestEnv(t)
		d.mustImport(readTestdata(name))
		for variant, transform := range fileVariants() {
			r, err := d.Import(t.Context(), d.files, strings.NewReader(transform(readTestdata(name))), organizer.ImportTarget{})
			if err != nil || r.UnchangedCount != 2 || r.AddedCount+r.UpdatedCount+r.FailedCount != 0 {
				t.Errorf("%s, %s: %+v, %v", name, variant, r, err)
			}
		}
	}
}

func TestImport_StoresEventWithExceptionsAndZones(t *testing.T) {
	d := newTestEnv(t)
	d.mustImport(readTestdata("google.ics"))
	var got []string
	for _, it := range must(d.Items(t.Context(), d.files, must(d.Collection(t.Context(), d.files, organizer.KindCalendar, "Family")))) {
		got = append(got, strings.Join(regexp.MustCompile(`BEGIN:V\w+|METHOD|RECURRENCE-ID`).FindAllString(d.readFileText(it.Path), -1), " "))
	}
	slices.Sort(got)
	assertEqual(t, got, []string{"BEGIN:VCALENDAR BEGIN:VEVENT", "BEGIN:VCALENDAR BEGIN:VTIMEZONE BEGIN:VEVENT BEGIN:VALARM BEGIN:VEVENT RECURRENCE-ID"})
}

func TestImport_UpdatesOnlyOlderItems(t *testing.T) {
	d := newTestEnv(t)
	first := readTestdata("google.ics")
	d.mustImport(first)
	later := strings.ReplaceAll(first, "DTSTAMP:202603", "DTSTAMP:202604") // Google sets DTSTAMP to the time of the export
	later = strings.Replace(later, "20260220T100000Z\r\nSUMMARY:Reise nach Köln", "20260310T100000Z\r\nSUMMARY:Reise nach Bonn", 1)
	assertEqual(t, outcomeOf(d.mustImport(later)), importOutcome{Updated: 1, Unchanged: 1})
	assertEqual(t, outcomeOf(d.mustImport(first)), importOutcome{Unchanged: 2, Kept: 1})
	trip := must(d.Agenda(t.Context(), d.files, time.Date(2026, 3, 29, 0, 0, 0, 0, time.UTC), time.Date(2026, 3, 30, 0, 0, 0, 0, time.UTC), time.UTC)).Occurrences[0]
	assertEqual(t, d.versionTitles(trip.FilePath), []string{"Reise nach Bonn", "Reise nach Köln"})
}

func TestImport_KeepsZipCalendarsSeparate(t *testing.T) {
	d := newTestEnv(t)
	file := makeZip("Family_abc@group.calendar.google.com.ics", readTestdata("google.ics"), "b.ics", strings.Replace(readTestdata("outlook.ics"), ":Work", ":../Work", 1),
		"All Contacts.vcf", readTestdata("icloud.vcf"), "photo.jpg", "x", "odd.ics", "<html>")
	want := organizer.ImportResult{EventCount: 4, ContactCount: 2, AddedCount: 6, FailedCount: 1, Rejected: []organizer.RejectedEntry{{Name: "odd.ics", Reason: organizer.ReasonWrongFormat}},
		CollectionTitles: []string{"Family", "../Work", "Personal"}, MinHouseCopies: 1}
	got := d.mustImport(file)
	want.ID = got.ID
	assertEqual(t, got, want)
	must(d.files.SetProps(t.Context(), "/Calendars/Family", map[string][]byte{organizer.TitleProp: []byte("Us")}, space.WriteOptions{}))
	want.ID = ""
	want.AddedCount, want.UnchangedCount, want.MinHouseCopies, want.CollectionTitles[0] = 0, 6, 0, "Us"
	assertEqual(t, d.mustImport(file), want)
}

func TestImport_TakesOnlyTheCollectionsOfAnExport(t *testing.T) {
	event, card := makeEvent("a", "Choir"), "BEGIN:VCARD\nVERSION:3.0\nUID:b\nFN:Ben\nEND:VCARD\n"
	for _, names := range [][]string{
		{"", "About this export.txt", "Files", "Calendars", "Contacts"},
		{"anna/", "U\u0308ber diesen Export.txt", "Dateien", "Kalender", "Kontakte"}, // packed again on a Mac
	} {
		root, files := names[0], names[0]+names[2]
		got := newTestEnv(t).mustImport(makeZip(
			files+"/Calendars/Personal/a.ics", event, files+"/Contacts/Personal/b.vcf", card,
			root+names[3]+"/Personal.ics", event, root+names[4]+"/Personal.vcf", card,
			root+"Websites/choir/members.csv", "Name,Email\nEve,eve@example.org\n", root+"Buckets/b/c.ics", makeEvent("c", "Other"),
			root+names[1], "text"))
		assertEqual(t, []int{got.EventCount, got.ContactCount, got.AddedCount, got.FailedCount}, []int{1, 1, 2, 0})
	}
	assertEqual(t, newTestEnv(t).mustImport(makeZip("Files/a.ics", event, "Websites/b.vcf", card)).AddedCount, 2)
}

func TestImport_ReportsBadEntriesAndImportsTheRest(t *testing.T) {
	d := newTestEnv(t)
	google := readTestdata("google.ics")
	file := strings.Replace(makeEvent("a", "No date"), "20260325T100000Z", "25.3.2026", 1) + "BEGIN:VCARD\nFN:Half\n" + makeEvent("b", "Fine") +
		"BEGIN:VCARD\nFN:Large\nNOTE:" + strings.Repeat("x", organizer.MaxItemBytes) + "\nEND:VCARD\n" + google[:strings.Index(google, "DESCRIPTION:Schl")]
	r := d.mustImport(file)
	assertEqual(t, r.Rejected, []organizer.RejectedEntry{{Name: "No date", Reason: organizer.ReasonBadDate}, {Name: "Half", Reason: organizer.ReasonTruncated}, {Name: "Large", Reason: organizer.ReasonTooLarge}, {Name: "Reise nach Köln", Reason: organizer.ReasonTruncated}})
	assertEqual(t, r.AddedCount, 2)
	assertEqual(t, d.mustImport(strings.TrimSuffix(google, "END:VCALENDAR\r\n")).Rejected, []organizer.RejectedEntry{{Name: "", Reason: organizer.ReasonTruncated}})
}

func TestImport_RejectsOtherFormatsWithReason(t *testing.T) {
	d := newTestEnv(t)
	for file, want := range map[string]organizer.RejectReason{
		"":                               organizer.ReasonEmpty,
		"BEGIN:VCALENDAR\nEND:VCALENDAR": organizer.ReasonEmpty,
		"Item,Price\nTea,3":              organizer.ReasonUnknownColumns,
		fileVariants()["UTF-16"]("Betreff;Beginn;Ende\r\n"): organizer.ReasonEmpty,
		makeZip("xl/workbook.xml", ""):                      organizer.ReasonSpreadsheet,
		"Dear Ann, dear Ben, hello.":                        organizer.ReasonWrongFormat,
		"<!doctype html><p>a,b,c":                           organizer.ReasonWrongFormat,
		"\xff\xd8\xff\xe0\x00\x10JFIF\x00\x01,,":            organizer.ReasonWrongFormat,
		makeZip("a.txt", ""):                                organizer.ReasonWrongFormat,
		makeZip("a.ics", makeEvent("a", "A"))[:60]:          organizer.ReasonCorruptZip,
	} {
		if _, err := d.Import(t.Context(), d.files, strings.NewReader(file), organizer.ImportTarget{}); err != want {
			t.Errorf("%q: got %v, want %v", file, err, want)
		}
	}
	assertEqual(t, len(must(d.files.List(t.Context(), "/"))), 0)
}

func TestImport_DoesNotOverwriteUnrelatedFiles(t *testing.T) {
	d := newTestEnv(t)
	d.mustImport(makeEvent("a", "First"))
	path := must(d.Items(t.Context(), d.files, d.defaultCollection(organizer.KindCalendar)))[0].Path
	d.writeRawFile(path, "my notes")
	assertEqual(t, d.mustImport(makeEvent("a", "First")).AddedCount, 1)
	assertEqual(t, d.readFileText(path), "my notes")
}

func TestImport_StopsOnFullDisk(t *testing.T) {
	d := newTestEnv(t)
	d.defaultCollection(organizer.KindCalendar)
	d.store.InjectError(space.ErrFull)
	if r, err := d.Import(t.Context(), d.files, strings.NewReader(readTestdata("google.ics")), organizer.ImportTarget{}); !errors.Is(err, space.ErrFull) || r.AddedCount != 0 {
		t.Errorf("got %+v, %v", r, err)
	}
}

// FuzzNoImportMakesDoubles checks that everything imported can be listed, and that importing the
// same file again adds nothing.
func FuzzNoImportMakesDoubles(f *testing.F) {
	for _, name := range []string{"google.ics", "outlook.ics", "android.vcf", "icloud.vcf"} {
		f.Add(readTestdata(name))
		f.Add(regexp.MustCompile("UID:.*\n( .*\n)?").ReplaceAllString(readTestdata(name), ""))
	}
	f.Fuzz(func(t *testing.T, file string) {
		d := newTestEnv(t)
		first, err := d.Import(t.Context(), d.files, strings.NewReader(file), organizer.ImportTarget{})
		if _, refused := errors.AsType[organizer.RejectReason](err); refused {
			return
		}
		if again := d.mustImport(file); err != nil || again.AddedCount != 0 || again.EventCount+again.ContactCount < first.EventCount+first.ContactCount {
			t.Errorf("%v; first %+v, again %+v", err, first, again)
		}
		d.agendaLines()
		d.contactLines()
	})
}

// exportWithEvents returns an export of n events, several per day. Every tenth event recurs.
func exportWithEvents(n int) string {
	var b strings.Builder
	for i := range n {
		day := time.Date(2020, 1, 1+i%2500, 0, 0, 0, 0, time.UTC).Format("20060102")
		fmt.Fprintf(&b, "BEGIN:VEVENT\nUID:%d\nSUMMARY:Event %[1]d\nDTSTART;TZID=Europe/Berlin:%sT090000\nDURATION:PT1H\n", i, day)
		if i%10 == 0 {
			b.WriteString("RRULE:FREQ=YEARLY\n")
		}
		b.WriteString("END:VEVENT\n")
	}
	return "BEGIN:VCALENDAR\n" + b.String() + "END:VCALENDAR\n"
}

func BenchmarkAWeekAmong5000Events(b *testing.B) {
	d := newTestEnv(b)
	d.mustImport(exportWithEvents(5000))
	from := time.Date(2026, 3, 23, 0, 0, 0, 0, time.UTC)
	for b.Loop() {
		must(d.Agenda(b.Context(), d.files, from, from.AddDate(0, 0, 7), time.UTC))
	}
}

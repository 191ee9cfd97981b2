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

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
)

// ways returns the ways in which a file is saved without becoming another.
func ways() map[string]func(string) string {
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
		"in a zip":      func(s string) string { return zipped("a/export.ICS", s, "__MACOSX/a/._export.ics", "\x00\x05") },
		"small names": func(s string) string {
			return regexp.MustCompile(`(?m)^(BEGIN:.*|END:.*|[A-Z-]+[:;])`).ReplaceAllStringFunc(s, strings.ToLower)
		},
	}
}

// zipped takes names and contents by turns.
func zipped(files ...string) string {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for f := range slices.Chunk(files, 2) {
		must(must(z.Create(f[0])).Write([]byte(f[1])))
	}
	z.Close()
	return b.String()
}

func TestAFileIsTheSameHoweverItWasSaved(t *testing.T) {
	for _, name := range []string{"google.ics", "outlook.ics", "android.vcf", "icloud.vcf"} {
		d := newDesk(t)
		d.bring(sample(name))
		for way, saved := range ways() {
			r, err := d.Import(t.Context(), d.files, strings.NewReader(saved(sample(name))), organizer.Into{Calendar: organizer.Personal})
			if err != nil || r.Already != 2 || r.Came+r.Changed+r.Failed != 0 {
				t.Errorf("%s, %s: %+v, %v", name, way, r, err)
			}
		}
	}
}

func TestAnEventIsOneFileWithItsExceptionsAndZones(t *testing.T) {
	d := newDesk(t)
	d.bring(sample("google.ics"))
	var got []string
	for _, it := range must(d.Items(t.Context(), d.files, d.personal(organizer.Calendar))) {
		got = append(got, strings.Join(regexp.MustCompile(`BEGIN:V\w+|METHOD|RECURRENCE-ID`).FindAllString(d.text(it.Path), -1), " "))
	}
	slices.Sort(got)
	equal(t, got, []string{"BEGIN:VCALENDAR BEGIN:VEVENT", "BEGIN:VCALENDAR BEGIN:VTIMEZONE BEGIN:VEVENT BEGIN:VALARM BEGIN:VEVENT RECURRENCE-ID"})
}

func TestALaterExportChangesWhatIsNotNewerHere(t *testing.T) {
	d := newDesk(t)
	first := sample("google.ics")
	d.bring(first)
	later := strings.ReplaceAll(first, "DTSTAMP:202603", "DTSTAMP:202604") // Google writes the time of the export
	later = strings.Replace(later, "20260220T100000Z\r\nSUMMARY:Reise nach Köln", "20260310T100000Z\r\nSUMMARY:Reise nach Bonn", 1)
	equal(t, d.bring(later), organizer.Result{Events: 2, Already: 1, Changed: 1, Titles: []string{"Personal"}, Kept: 1})
	equal(t, d.bring(first), organizer.Result{Events: 2, Already: 2, Titles: []string{"Personal"}})
	trip := must(d.Agenda(t.Context(), d.files, time.Date(2026, 3, 29, 0, 0, 0, 0, time.UTC), time.Date(2026, 3, 30, 0, 0, 0, 0, time.UTC), time.UTC)).Occurrences[0]
	equal(t, d.history(trip.Path), []string{"Reise nach Bonn", "Reise nach Köln"})
}

func TestTheCalendarsOfAZipStayApart(t *testing.T) {
	d := newDesk(t)
	file := zipped("Family_abc@group.calendar.google.com.ics", sample("google.ics"), "b.ics", strings.Replace(sample("outlook.ics"), ":Work", ":../Work", 1),
		"All Contacts.vcf", sample("icloud.vcf"), "photo.jpg", "x", "odd.ics", "<html>")
	want := organizer.Result{Events: 4, Cards: 2, Came: 6, Failed: 1, Unread: []organizer.Unread{{Name: "odd.ics", Cause: organizer.OtherKind}},
		Titles: []string{"Family", "../Work", "Personal"}, Kept: 1}
	equal(t, d.bring(file), want)
	must(d.files.SetProps(t.Context(), "/Calendars/Family", map[string][]byte{organizer.TitleProp: []byte("Us")}, space.WriteOptions{}))
	want.Came, want.Already, want.Kept, want.Titles[0] = 0, 6, 0, "Us"
	equal(t, d.bring(file), want)
}

func TestWhatCannotBeReadIsNamedAndTheRestComes(t *testing.T) {
	d := newDesk(t)
	google := sample("google.ics")
	file := strings.Replace(event("a", "No date"), "20260325T100000Z", "25.3.2026", 1) + "BEGIN:VCARD\nFN:Half\n" + event("b", "Fine") +
		"BEGIN:VCARD\nFN:Large\nNOTE:" + strings.Repeat("x", organizer.MaxItem) + "\nEND:VCARD\n" + google[:strings.Index(google, "DESCRIPTION:Schl")]
	r := d.bring(file)
	equal(t, r.Unread, []organizer.Unread{{"No date", organizer.BadDate}, {"Half", organizer.CutShort}, {"Large", organizer.TooLarge}, {"Reise nach Köln", organizer.CutShort}})
	equal(t, r.Came, 2)
	equal(t, d.bring(strings.TrimSuffix(google, "END:VCALENDAR\r\n")).Unread, []organizer.Unread{{"", organizer.CutShort}})
}

func TestOtherFilesAreRefusedWithTheirCause(t *testing.T) {
	d := newDesk(t)
	for file, want := range map[string]organizer.Cause{
		"":                               organizer.Empty,
		"BEGIN:VCALENDAR\nEND:VCALENDAR": organizer.Empty,
		"First Name,Last Name\nAnn,Test": organizer.Table,
		ways()["UTF-16"]("Betreff;Beginn;Ende\r\n"): organizer.Table,
		zipped("xl/workbook.xml", ""):               organizer.Table,
		"Dear Ann, dear Ben, hello.":                organizer.OtherKind,
		"<!doctype html><p>a,b,c":                   organizer.OtherKind,
		"\xff\xd8\xff\xe0\x00\x10JFIF\x00\x01,,":    organizer.OtherKind,
		zipped("a.txt", ""):                         organizer.OtherKind,
		zipped("a.ics", event("a", "A"))[:60]:       organizer.Damaged,
	} {
		if _, err := d.Import(t.Context(), d.files, strings.NewReader(file), organizer.Into{}); err != want {
			t.Errorf("%q: got %v, want %v", file, err, want)
		}
	}
	equal(t, len(must(d.files.List(t.Context(), "/"))), 0)
}

func TestAnImportLeavesOtherFilesAlone(t *testing.T) {
	d := newDesk(t)
	d.bring(event("a", "First"))
	path := must(d.Items(t.Context(), d.files, d.personal(organizer.Calendar)))[0].Path
	d.drop(path, "my notes")
	equal(t, d.bring(event("a", "First")).Came, 1)
	equal(t, d.text(path), "my notes")
}

func TestAFullDiskEndsAnImport(t *testing.T) {
	d := newDesk(t)
	d.personal(organizer.Calendar)
	d.store.Fail(space.ErrFull)
	if r, err := d.Import(t.Context(), d.files, strings.NewReader(sample("google.ics")), organizer.Into{}); !errors.Is(err, space.ErrFull) || r.Came != 0 {
		t.Errorf("got %+v, %v", r, err)
	}
}

// Whatever comes is shown, and is here already when it comes again.
func FuzzNoImportMakesDoubles(f *testing.F) {
	for _, name := range []string{"google.ics", "outlook.ics", "android.vcf", "icloud.vcf"} {
		f.Add(sample(name))
		f.Add(regexp.MustCompile("UID:.*\n( .*\n)?").ReplaceAllString(sample(name), ""))
	}
	f.Fuzz(func(t *testing.T, file string) {
		d := newDesk(t)
		first, err := d.Import(t.Context(), d.files, strings.NewReader(file), organizer.Into{})
		if _, refused := errors.AsType[organizer.Cause](err); refused {
			return
		}
		if again := d.bring(file); err != nil || again.Came != 0 || again.Already+again.Changed != first.Events+first.Cards {
			t.Errorf("%v; first %+v, again %+v", err, first, again)
		}
		d.spring()
		d.people()
	})
}

// many returns an export of n events, some each day; every tenth repeats.
func many(n int) string {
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
	d := newDesk(b)
	d.bring(many(5000))
	from := time.Date(2026, 3, 23, 0, 0, 0, 0, time.UTC)
	for b.Loop() {
		must(d.Agenda(b.Context(), d.files, from, from.AddDate(0, 0, 7), time.UTC))
	}
}

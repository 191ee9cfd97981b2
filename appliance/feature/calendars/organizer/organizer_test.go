package organizer_test

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/testtier/testkit"
)

// testEnv is one user's space and the Organizer of their box.
type testEnv struct {
	*organizer.Organizer
	t     testing.TB
	store *spacetest.Store
	files *space.FS
}

func newTestEnv(t testing.TB) *testEnv {
	store := spacetest.New(t)
	return &testEnv{organizer.New(), t, store, space.New(space.Config{Store: store, Account: "robin", Now: store.Now})}
}

func must[T any](v T, err error) T { return testkit.Value(v, err) }

func assertEqual[T any](t testing.TB, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func readTestdata(name string) string { return string(must(os.ReadFile("testdata/" + name))) }

func makeEvent(uid, title string) string {
	return "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:" + uid + "\nDTSTART:20260325T100000Z\nSUMMARY:" + title + "\nEND:VEVENT\nEND:VCALENDAR\n"
}

func (e *testEnv) mustImport(file string) organizer.ImportResult {
	e.t.Helper()
	r, err := e.Import(e.t.Context(), e.files, strings.NewReader(file), organizer.ImportTarget{})
	if err != nil {
		e.t.Fatal(err)
	}
	return r
}

func (e *testEnv) defaultCollection(kind organizer.CollectionKind) organizer.Collection {
	return must(e.Collection(e.t.Context(), e.files, kind, organizer.DefaultCollectionName))
}

// writeRawFile writes a file directly to the space, as another frontend would.
func (e *testEnv) writeRawFile(path, file string) {
	dir, _ := space.Split(path)
	must(e.files.EnsureFolder(e.t.Context(), dir))
	must(e.files.Put(e.t.Context(), path, strings.NewReader(file), space.PutOptions{}))
}

func (e *testEnv) readFileText(path string) string {
	f := must(e.files.Open(e.t.Context(), path))
	defer f.Close()
	return string(must(io.ReadAll(f)))
}

// agendaLines returns four weeks of the agenda in Berlin time. Daylight saving time starts on 29
// March, within that range.
func (e *testEnv) agendaLines() (lines []string) {
	berlin := must(time.LoadLocation("Europe/Berlin"))
	from := time.Date(2026, 3, 23, 0, 0, 0, 0, berlin)
	for _, o := range must(e.Agenda(e.t.Context(), e.files, from, from.AddDate(0, 0, 28), berlin)).Occurrences {
		lines = append(lines, strings.TrimSpace(fmt.Sprint(o.Start.Format("2 Jan 15:04"), "–", o.End.Format("2 Jan 15:04 "), o.Title, " ", o.Location, o.Notes)))
	}
	return lines
}

func (e *testEnv) contactLines() (lines []string) {
	all, _, err := e.Contacts(e.t.Context(), e.files)
	for _, contact := range must(all, err) {
		c := contact.Card()
		lines = append(lines, fmt.Sprintf("%s|%s|%v|%v|%v|%d", c.Name, c.Organisation, c.Phones, c.Emails, c.Addresses, c.Birthday))
	}
	return lines
}

func TestImport_SampleExportsDisplayCorrectly(t *testing.T) {
	d := newTestEnv(t)
	for _, name := range []string{"google.ics", "outlook.ics", "android.vcf", "icloud.vcf"} {
		if r := d.mustImport(readTestdata(name)); r.AddedCount != 2 || r.FailedCount != 0 {
			t.Errorf("%s: %+v", name, r)
		}
		if r := d.mustImport(readTestdata(name)); r.UnchangedCount != 2 || r.AddedCount+r.UpdatedCount != 0 {
			t.Errorf("%s again: %+v", name, r)
		}
	}
	assertEqual(t, d.agendaLines(), []string{
		"26 Mar 20:00–26 Mar 21:00 Chor (später)",
		"28 Mar 00:00–31 Mar 00:00 Reise nach Köln Schlüssel, Äpfel und Bücher mitnehmen.\nDie Fahrkarten liegen in der Küche.",
		"31 Mar 15:00–31 Mar 16:00 Month’s end",
		"31 Mar 19:00–31 Mar 20:30 Chor Große Straße 1, Hinterhaus",
		"1 Apr 13:00–1 Apr 14:00 Café",
		"14 Apr 19:00–14 Apr 20:30 Chor Große Straße 1, Hinterhaus",
	})
	assertEqual(t, d.contactLines(), []string{
		"Änne Müster||[{mobile +49 151 0000001 } { 030 000002 Büro}]|[{home aenne@example.com }]|[{home Große Straße 1\nHinterhaus\nKöln\n50667 }]|{1980 4 12}",
		"Ben Test||[{home +1-555-0100 }]|[]|[]|{0 4 12}",
		"Example Taxi|Example Taxi|[{work 0800 000003 }]|[]|[]|{0 0 0}",
		"Zoë Exämple|Müller & Söhne, Küche|[{mobile +44 7700 900001 }]|[{ zoe@example.com }]|[{work 1 Mill Lane\nExampleton\nEX1 1AA\nUnited Kingdom }]|{0 2 29}",
	})
}

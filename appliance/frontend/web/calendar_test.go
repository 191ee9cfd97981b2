package web

import (
	"archive/zip"
	"bytes"
	"fmt"
	"html"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/frontend/page/pagetest"
)

// buildICalendar returns an iCalendar file. Each event is given as its title followed by its
// content lines, separated by "|".
func buildICalendar(events ...string) string {
	var b strings.Builder
	for i, e := range events {
		fmt.Fprintf(&b, "BEGIN:VEVENT\nUID:%d-%.3s\nSUMMARY:%s\nEND:VEVENT\n", i, e, strings.ReplaceAll(e, "|", "\n"))
	}
	return "BEGIN:VCALENDAR\nVERSION:2.0\n" + b.String() + "END:VCALENDAR\n"
}

// buildVCards returns a vCard file. Each card is given as its full name followed by its content
// lines, separated by "|".
func buildVCards(cards ...string) string {
	var b strings.Builder
	for _, c := range cards {
		fmt.Fprintf(&b, "BEGIN:VCARD\nVERSION:3.0\nFN:%s\nEND:VCARD\n", strings.ReplaceAll(c, "|", "\n"))
	}
	return b.String()
}

// importOrganizerFile uploads a file to the import page for calendars and contacts, and returns the
// resulting page.
func (b *testBrowser) importOrganizerFile(file string) string {
	res := b.Upload("/import", "export", "export", file)
	return res.Body
}

var weekEventPattern = regexp.MustCompile(`datetime="\d+-\d+-(\d+)"|class="time">([^<]*)</span><span class="what"><bdi>([^<]*)`)

// parseWeekEvents extracts the events of a week page, each as "day time title".
func parseWeekEvents(body string) (list []string) {
	day := ""
	for _, m := range weekEventPattern.FindAllStringSubmatch(body, -1) {
		if m[1] != "" {
			day = m[1]
		} else {
			list = append(list, day+" "+m[2]+" "+m[3])
		}
	}
	return list
}

func TestCalendar_ShowsEachEventOnItsDays(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	b.importOrganizerFile(buildICalendar(
		"Choir|DTSTART:20260303T190000|DTEND:20260303T203000|RRULE:FREQ=WEEKLY",
		"Visit|DTSTART;VALUE=DATE:20260322|DTEND;VALUE=DATE:20260325",
		"Ferry|DTSTART:20260326T220000|DTEND:20260328T063000",
		"Late film|DTSTART:20260325T220000|DTEND:20260326T000000",
		"Clocks|DTSTART:20260329T000000",
		"Too late|DTSTART:20260330T000000",
	))
	b.Cookies["redhen_zone"] = "Europe/Berlin" // in this zone, the Sunday of that week has 23 hours
	res := b.Get("/calendar?day=2026-03-29")
	want := []string{
		"23 All day Visit", "24 All day Visit", "24 19:00–20:30 Choir", "25 22:00–00:00 Late film",
		"26 from 22:00 Ferry", "27 All day Ferry", "28 until 06:30 Ferry", "29 00:00 Clocks",
	}
	if diff := cmp.Diff(want, parseWeekEvents(res.Body)); diff != "" {
		t.Error(diff)
	}
	res.WantHTML("23 to 29 March", "22 Mar to 24 Mar", "?day=2026-03-16", "?day=2026-03-30", `fill="#B5402A"`)
	b.Get(html.UnescapeString(pagetest.Between(pagetest.Between(res.Body, "Calendar: ", "</a>"), `href="`, `"`))).WantHTML("SUMMARY:Visit", "Storage locations")
	for _, day := range []string{"", "nonsense", "0000-01-01"} {
		b.Get("/calendar?day="+day).WantHTML(`<li aria-current="date"`, `datetime="`+w.now().In(mustLoadLocation(t, "Europe/Berlin")).Format(time.DateOnly))
	}
}

func mustLoadLocation(t *testing.T, name string) *time.Location {
	t.Helper()
	loc, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return loc
}

func TestCalendar_UsesBrowserTimeZone(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	w.now = func() time.Time { return time.Now().In(mustLoadLocation(t, "Europe/London")) }
	b.importOrganizerFile(buildICalendar("Call|DTSTART:20260906T020000Z"))
	for cookie, want := range map[string]string{
		"": "06 03:00 Call", "../../etc/passwd": "06 03:00 Call", "America/New_York": "05 22:00 Call",
		"America/Santiago": "05 22:00 Call", // in this zone, that Sunday has no midnight
	} {
		b.Cookies["redhen_zone"] = cookie
		res := b.Get("/calendar?day=2026-09-06")
		if got := parseWeekEvents(res.Body); len(got) != 1 || got[0] != want || strings.Count(res.Body, `datetime="2026-09-06"`) != 1 {
			t.Errorf("%q: %q, want %q", cookie, got, want)
		}
	}
}

func TestOrganizerPages_ViewingCreatesNoFolders(t *testing.T) {
	_, b := newSingleBoxEnv(t)
	for path, want := range map[string]string{"/calendar": "No events yet", "/contacts": "No contacts yet", "/import": "How do I export the file?"} {
		b.Get(path).WantHTML(want)
	}
	b.Get("/files").WantHTML("@files.empty")
	b.Get("/more").WantHTML(`href="/calendar"`, `href="/contacts"`)
}

func TestContacts_SortSearchAndLink(t *testing.T) {
	_, b := newSingleBoxEnv(t)
	b.importOrganizerFile(buildVCards("Zoe", "Jürgen Müller|TEL;TYPE=CELL:+49 (0)170 123-456|TEL;TYPE=FAX:030 999|EMAIL:j@example.org|BDAY:--02-29", "Änne|ORG:Bakery"))
	res := b.Get("/contacts")
	if a, j, z := strings.Index(res.Body, "Änne"), strings.Index(res.Body, "Jürgen"), strings.Index(res.Body, "Zoe"); a < 0 || a > j || j > z {
		t.Errorf("their order: %d, %d, %d", a, j, z)
	}
	pagetest.Want(t, html.UnescapeString(res.Body), `href="tel:+49170123456"`, `href="mailto:j@example.org"`, "29 February")
	for query, want := range map[string]string{"muller": "Jürgen", "0170+1234": "Jürgen", "bakery": "Änne", "nobody": "No results for “nobody”"} {
		res = b.Get("/contacts?q=" + query)
		if pagetest.Want(t, res.Body, want); strings.Contains(res.Body, "Zoe") {
			t.Errorf("%s finds Zoe", query)
		}
	}
}

func TestOrganizerPages_EscapeImportedText(t *testing.T) {
	_, b := newSingleBoxEnv(t)
	const bad = `<script>"x`
	imported := b.importOrganizerFile(buildICalendar(bad+"|DTSTART:20260303T190000|LOCATION:"+bad+"|DESCRIPTION:"+bad, bad+"|DTSTART:never") +
		buildVCards(bad+"|TEL:javascript:alert(1)|TEL:*21*0900#|EMAIL:a@example.org?bcc=b@example.org"))
	week := b.Get("/calendar?day=2026-03-03")
	contacts := b.Get("/contacts")
	for _, body := range []string{imported, week.Body, contacts.Body} {
		pagetest.Want(t, body, "&lt;script&gt;")
		pagetest.WantNo(t, body, "<script>", `href="javascript`, `href="tel:`, `href="mailto:a@example.org?`)
	}
}

func TestContacts_Paginate(t *testing.T) {
	_, b := newSingleBoxEnv(t)
	var cards []string
	for i := range 260 {
		cards = append(cards, fmt.Sprintf("%c person %d", 'A'+i/10, i))
	}
	pagetest.Want(t, b.importOrganizerFile(buildVCards(cards...)), "260 contacts imported.")
	seen := 0
	for next := "/contacts"; next != ""; {
		res := b.Get(next).WantHTML(`href="/contacts?from=250">Z<`)
		seen += strings.Count(res.Body, " person ")
		next = pagetest.Between(res.Body, `rel="next" href="`, `"`)
	}
	if seen != len(cards) {
		t.Errorf("%d are on the pages", seen)
	}
	for _, from := range []string{"-5", "99999", "x"} {
		if res := b.Get("/contacts?from=" + from); res.StatusCode != http.StatusOK || !strings.Contains(res.Body, " person ") {
			t.Errorf("from %s: %d", from, res.StatusCode)
		}
	}
}

func TestOrganizerImport_ReportsResult(t *testing.T) {
	_, b := newSingleBoxEnv(t)
	const choir = "Choir|DTSTART:20260303T190000"
	pagetest.Want(t, b.importOrganizerFile(buildICalendar(choir, "Dentist|DTSTART:soon")), "1 event imported.", "@calendar-import.failed.one", "Dentist", "@calendar-import.why.date")
	pagetest.Want(t, b.importOrganizerFile(buildICalendar(choir, "Market|DTSTART:20260304T090000")), "2 events imported.", "@calendar-import.came.one", "@calendar-import.already.one")
	pagetest.Want(t, b.importOrganizerFile(buildICalendar(choir)), "@calendar-import.nothing", "@calendar-import.already.one")
	for file, want := range map[string]string{"\xd0\xcf\x11\xe0": "Excel workbooks", "\x89PNG\x00": "isn’t a calendar or contacts file", "PK\x03\x04 cut": "can’t be unzipped"} {
		pagetest.Want(t, b.importOrganizerFile(file), want, "@calendar-import.instead")
	}
	b.Upload("/import", "export").WantHTML("Select a file.")
}

func TestOrganizerImport_KeepsCalendarsOfGoogleZipSeparate(t *testing.T) {
	_, b := newSingleBoxEnv(t)
	var file bytes.Buffer
	z := zip.NewWriter(&file)
	for _, name := range []string{"Family", "Garden"} {
		f, _ := z.Create(name + ".ics")
		io.WriteString(f, strings.Replace(buildICalendar(name+" day|DTSTART:20260303T190000"), "VERSION", "X-WR-CALNAME:"+name+"\nVERSION", 1))
	}
	z.Close()
	pagetest.Want(t, b.importOrganizerFile(file.String()), "@calendar-import.into|names=“Family” and “Garden”")
	b.UploadFields = []string{"calendar", "Garden"}
	b.importOrganizerFile(buildICalendar("Weeding|DTSTART:20260304T090000"))
	res := b.Get("/calendar?day=2026-03-03")
	pagetest.Want(t, pagetest.Between(res.Body, "Weeding", "</summary>"), "<bdi>Garden</bdi>")
	res.WantNo("@agenda.in|name=Garden")
}

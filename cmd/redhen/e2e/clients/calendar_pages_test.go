//go:build e2e

package clients

import (
	"html"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/testtier"
)

// appSeries is on eight Tuesdays, across the start of daylight saving time on 31 March 2030. The third
// is deleted, and the second and the sixth are moved. Its lines are separated by "|".
const appSeries = "BEGIN:VCALENDAR|VERSION:2.0|PRODID:app|BEGIN:VEVENT|UID:choir|DTSTAMP:20300101T000000Z|SUMMARY:Choir|" +
	"DTSTART;TZID=Europe/Berlin:20300305T190000|DTEND;TZID=Europe/Berlin:20300305T200000|RRULE:FREQ=WEEKLY;COUNT=8|" +
	"EXDATE;TZID=Europe/Berlin:20300319T190000|END:VEVENT|" +
	"BEGIN:VEVENT|UID:choir|DTSTAMP:20300101T000000Z|SUMMARY:Early|RECURRENCE-ID;TZID=Europe/Berlin:20300312T190000|" +
	"DTSTART;TZID=Europe/Berlin:20300313T100000|DTEND;TZID=Europe/Berlin:20300313T110000|END:VEVENT|" +
	"BEGIN:VEVENT|UID:choir|DTSTAMP:20300101T000000Z|SUMMARY:Late|RECURRENCE-ID;TZID=Europe/Berlin:20300409T190000|" +
	"DTSTART;TZID=Europe/Berlin:20300411T100000|DTEND;TZID=Europe/Berlin:20300411T110000|END:VEVENT|END:VCALENDAR|"

const appCard = "BEGIN:VCARD|VERSION:3.0|UID:zoe|N:Example;Zoë;Ann;;|FN:Zoë Ann Example|item1.TEL:111|item1.X-ABLabel:Boat|" +
	"TITLE:Baker|PHOTO;ENCODING=b;TYPE=JPEG:/9j/4AAQ|BDAY:1980-03-06|END:VCARD|"

// TestCalendarAndContactPages_EditsReachKhalAndKhard edits a series and a contact of an app on the web
// pages, and creates one of each there. khal and khard must read what the pages show.
func TestCalendarAndContactPages_EditsReachKhalAndKhard(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"vdirsyncer", "khal", "khard"} {
		testtier.RequireTool(t, name)
	}
	c := newCircle(t, 1)
	app, browser := newVdirsyncerClient(t, c.testAccount(c.boxes[0].URL())), c.newSession(t, testUser)
	const cardPath = "contacts/Personal/zoe.vcf"
	for path, lines := range map[string]string{"calendars/Personal/choir.ics": appSeries, cardPath: appCard} {
		app.must(os.WriteFile(filepath.Join(app.dataDir, path), []byte(strings.ReplaceAll(lines, "|", "\r\n")), 0o644))
	}
	app.runTool("", "vdirsyncer", "sync")

	browser.fillIn(browser.eventPath("2030-03-26"), "", "scope=following&zone=Europe/Berlin&calendar=Personal&title=Band&repeat=weekly&"+
		"start-date=2030-03-26&start-time=18:00&end-date=2030-03-26&end-time=19:30")
	browser.fillIn(browser.eventPath("2030-04-23"), "/calendar/delete", "scope=following")
	browser.fillIn("/calendar/new", "", "calendar=Personal&title=Bins&all-day=yes&start-date=2030-03-30&end-date=2030-03-30&"+
		"repeat=daily&repeat-end=date&repeat-until=2030-03-31")
	browser.fillIn("/contacts/edit?in=Personal&item=zoe.vcf", "", "family-name=Müller&phone-0=222")
	browser.fillIn("/contacts/new", "", "book=Personal&given-name=Ben&email-0=ben@example.org&email-0-kind=work&address-0-town=Köln")
	app.runTool("", "vdirsyncer", "sync")

	listed := app.runTool("", "khal", "list", "--day-format", "", "--format", "{start-date} {start-end-time-style} {title}", "2030-03-01", "90d")
	want := "2030-03-05 19:00-20:00 Choir 2030-03-13 10:00-11:00 Early 2030-03-26 18:00-19:30 Band 2030-03-30 Bins 2030-03-31 Bins " +
		"2030-04-02 18:00-19:30 Band 2030-04-11 10:00-11:00 Late 2030-04-16 18:00-19:30 Band"
	if diff := cmp.Diff(strings.Fields(want), strings.Fields(listed)); diff != "" {
		t.Errorf("khal lists (-want +got):\n%s", diff)
	}
	for name, values := range map[string][]string{"Müller": {"Zoë Ann Müller", "Boat: 222", "Baker"}, "Ben": {"work: ben@example.org", "Köln"}} {
		shown := app.runTool("", "khard", "show", name)
		if slices.ContainsFunc(values, func(value string) bool { return !strings.Contains(shown, value) }) {
			t.Errorf("khard does not show all of %q:\n%s", values, shown)
		}
	}
	card, err := os.ReadFile(filepath.Join(app.dataDir, cardPath))
	app.must(err)
	wantCard := strings.NewReplacer("Example", "Müller", ":111", ":222", "|", "\r\n").Replace(appCard)
	if diff := cmp.Diff(strings.Fields(wantCard), strings.Fields(regexp.MustCompile(`REV:\w+`).ReplaceAllString(string(card), ""))); diff != "" {
		t.Errorf("the edited contact (-want +got):\n%s", diff)
	}
}

// eventPath returns the path of the form for the first event on a day.
func (s *keeperSession) eventPath(date string) string {
	s.t.Helper()
	page, _ := s.submit("/calendar?date="+date, nil)
	m := regexp.MustCompile(`class="button quiet" href="(/calendar/event[^"]*)"`).FindStringSubmatch(page)
	if m == nil {
		s.t.Fatalf("no event on %s", date)
	}
	return html.UnescapeString(m[1])
}

// fillIn posts the hidden fields of a page, and the typed ones in the form of a URL's query. Unless
// action is empty, it replaces the path of the page, whose query stays.
func (s *keeperSession) fillIn(path, action, typed string) {
	s.t.Helper()
	page, _ := s.submit(path, nil)
	form, err := url.ParseQuery(typed)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(page, -1) {
		if !form.Has(m[1]) {
			form.Set(m[1], html.UnescapeString(m[2]))
		}
	}
	if _, query, _ := strings.Cut(path, "?"); action != "" {
		path = action + "?" + query
	}
	s.submit(path, form)
}

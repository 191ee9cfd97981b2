package calendarui

import (
	"html"
	"io"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/frontend/web/webtest"
	"redhen/provision/testtier/testkit"
)

// testEnv is Ada's browser at a box in Berlin, on 25 March 2026.
type testEnv struct {
	*pagetest.Browser
	t         *testing.T
	box       *webtest.Box
	organizer *organizer.Organizer
	files     *space.FS
}

func must[T any](v T, err error) T { return testkit.Value(v, err) }

func newTestEnv(t *testing.T) *testEnv {
	box, o := webtest.NewBox(t), organizer.New()
	box.MountRoutes(
		(&Pages{SpaceOpener: box, Organizer: o}).Routes(),
		webtest.FilesOf("files/filesui"),
		webtest.FilesOf("photos/photosui"),
		webtest.FilesOf("sharing/albumsui"),
		webtest.FilesOf("sharing/linksui"),
	)
	now := time.Date(2026, 3, 25, 14, 10, 0, 0, must(time.LoadLocation("Europe/Berlin")))
	box.Renderer.Now = func() time.Time { return now }
	return &testEnv{box.NewBrowser("ada"), t, box, o, must(box.Space(t.Context(), webtest.AccountID("ada"), "ada"))}
}

func (e *testEnv) personal() organizer.Collection {
	return must(e.organizer.Collection(e.t.Context(), e.files, organizer.KindCalendar, organizer.DefaultCollectionName))
}

// putAsApp stores an event as a CalDAV client does. Its lines are separated by "|".
func (e *testEnv) putAsApp(uid, lines string) {
	file := "BEGIN:VCALENDAR|VERSION:2.0|BEGIN:VEVENT|UID:" + uid + "|" + lines + "|END:VEVENT|END:VCALENDAR|"
	must(e.organizer.Put(e.t.Context(), e.files, e.personal(), uid+".ics", []byte(strings.ReplaceAll(file, "|", "\r\n")), organizer.Preconditions{}))
}

// stored returns the unfolded files of all events in a calendar.
func (e *testEnv) stored(calendar string) (all string) {
	for _, info := range must(e.files.List(e.t.Context(), "/Calendars/"+calendar)) {
		f := must(e.files.Open(e.t.Context(), info.Path))
		all += strings.ReplaceAll(string(must(io.ReadAll(f))), "\r\n ", "")
		f.Close()
	}
	return all
}

func (e *testEnv) get(path string) string {
	res := e.Get(path)
	return res.Body
}

var listedEventPattern = regexp.MustCompile(`class="time">([^<]*)</span><span class="what"><bdi>([^<]*)`)

// assertDay checks the list that the month view shows for a day.
func (e *testEnv) assertDay(date, want string) {
	e.t.Helper()
	var got []string
	for _, m := range listedEventPattern.FindAllStringSubmatch(e.get("/calendar?date="+date), -1) {
		got = append(got, m[1]+" "+m[2])
	}
	if strings.Join(got, ", ") != want {
		e.t.Errorf("%s: got %q, want %q", date, got, want)
	}
}

// testForm holds what a browser would submit for a form.
type testForm struct {
	env    *testEnv
	action string
	values map[string]string
}

var formControlPatterns = []*regexp.Regexp{
	regexp.MustCompile(`<input[^>]* name="([^"]*)" type="[a-z]*" value="([^"]*)"`),
	regexp.MustCompile(`<input type="hidden" name="([^"]*)" value="([^"]*)"`),
	regexp.MustCompile(`name="([^"]*)" value="([^"]*)" checked`),
	regexp.MustCompile(`<select [^>]*name="([^"]*)"[^>]*><option value="([^"]*)"`),
	regexp.MustCompile(`<select [^>]*name="([^"]*)".*<option value="([^"]*)" selected`),
	regexp.MustCompile(`<textarea [^>]*name="([^"]*)"[^>]*>([^<]*)`),
}

// form returns the form of a page whose action begins with the given path.
func (e *testEnv) form(body, path string) testForm {
	e.t.Helper()
	m := regexp.MustCompile(`(?s)action="(` + path + `[^"]*)"(.*?)</form>`).FindStringSubmatch(body)
	if m == nil {
		e.t.Fatalf("no form for %s in:\n%s", path, body)
	}
	f := testForm{e, html.UnescapeString(m[1]), map[string]string{}}
	for _, pattern := range formControlPatterns {
		for _, control := range pattern.FindAllStringSubmatch(m[2], -1) {
			f.values[control[1]] = strings.ReplaceAll(html.UnescapeString(control[2]), "\n", "\r\n")
		}
	}
	return f
}

// submit submits the form with some values replaced, and checks the resulting page for a text.
func (f testForm) submit(want string, pairs ...string) string {
	f.env.t.Helper()
	values := maps.Clone(f.values)
	for i := 0; i < len(pairs); i += 2 {
		values[pairs[i]] = pairs[i+1]
	}
	pairs = nil
	for name, value := range values {
		pairs = append(pairs, name, value)
	}
	res := f.env.PostForm(f.action, pairs...).WantHTML(want)
	return res.Body
}

func (e *testEnv) newForm() testForm { return e.form(e.get("/calendar/new"), "/calendar/new") }

// editPage follows the link to edit the first event of a day.
func (e *testEnv) editPage(date string) string {
	e.t.Helper()
	m := regexp.MustCompile(`class="button quiet" href="(/calendar/event[^"]*)"`).FindStringSubmatch(e.get("/calendar?date=" + date))
	if m == nil {
		e.t.Fatalf("no event on %s", date)
	}
	return e.get(html.UnescapeString(m[1]))
}

func (e *testEnv) editForm(date string) testForm { return e.form(e.editPage(date), "/calendar/event") }

const choir = "SUMMARY:Choir|DTSTART;TZID=Europe/Berlin:20260317T190000|DTEND;TZID=Europe/Berlin:20260317T200000|RRULE:FREQ=WEEKLY"

func TestDay_ShowsRepeatAndReminder(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("choir", choir+"|BEGIN:VALARM|ACTION:DISPLAY|TRIGGER:-PT15M|END:VALARM")
	e.putAsApp("once", "SUMMARY:Once|DTSTART:20260325T080000")
	pagetest.Want(t, e.get("/calendar?date=2026-03-24"), "Repeat: Weekly", "Reminder: 15 minutes before")
	pagetest.WantNo(t, e.get("/calendar?date=2026-03-25"), "Repeat:", "Reminder:")
}

func TestMonth_ShowsWholeWeeksAndSelectedDay(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("choir", choir)
	e.putAsApp("trip", "SUMMARY:<b>Trip|DTSTART;VALUE=DATE:20260330|DTEND;VALUE=DATE:20260402")
	for _, uid := range []string{"a", "b"} {
		e.putAsApp(uid, "SUMMARY:"+uid+"|DTSTART:20260331T080000")
	}
	for _, path := range []string{"/calendar", "/calendar?date=nonsense"} {
		body := e.get(path)
		pagetest.Want(t, body, "<h1>March 2026", `aria-label="Wednesday 25 March, selected" aria-current="date"`, "Monday 23 February", "Sunday 5 April",
			"@calendar.day.events|day=Tuesday 31 March|n=4", "1 more", "@calendar.day.events.one|day=Wednesday 1 April", `"Thursday 2 April"`, "date=2026-02-01", "date=2026-04-01", "@calendar.day.empty")
		if strings.Count(body, "<td") != 42 || strings.Contains(body, "<b>") {
			t.Errorf("%s:\n%s", path, body)
		}
	}
	e.assertDay("2026-03-31", "All day &lt;b&gt;Trip, 08:00 a, 08:00 b, 19:00–20:00 Choir")
	pagetest.Want(t, e.get("/calendar?date=2026-01-31"), `rel="next" href="/calendar?date=2026-02-01"`)
	if n := strings.Count(e.get("/calendar?date=2027-02-10"), "<td"); n != 28 {
		t.Errorf("February 2027 has %d cells", n)
	}
}

func TestNewEvent_CreatesCalendarAndOneEvent(t *testing.T) {
	e := newTestEnv(t)
	form := e.newForm()
	e.get("/calendar/event?in=Personal&item=x.ics")
	if root := must(e.files.List(t.Context(), "/")); len(root) > 0 {
		t.Errorf("viewing has created %s", root[0].Name)
	}
	for range 2 {
		form.submit("@event.added", "title", "Yoga", "repeat", "weekly", "reminder", "15", "notes", "Mat,\r\ntowel")
	}
	e.assertDay("2026-04-01", "15:00–16:00 Yoga") // after the clocks have changed
	pagetest.Want(t, e.stored("Personal"), "DTSTART;TZID=Europe/Berlin:20260325T150000", "BEGIN:VTIMEZONE", "TRIGGER:-PT15M", `DESCRIPTION:Mat\,\ntowel`)

	form.submit("@event.added", "title", "Trip", "all-day", "yes", "start-time", "", "end-date", "2026-03-29", "day-reminder", "-540")
	e.assertDay("2026-03-29", "All day Trip")
	pagetest.Want(t, e.stored("Personal"), "DTEND;VALUE=DATE:20260330", "TRIGGER:PT9H")
	pagetest.Want(t, e.editPage("2026-03-29"), `value="2026-03-29"`, "selected>On the day at 09:00")
}

func TestNewEvent_ChoosesTimeZone(t *testing.T) {
	e := newTestEnv(t)
	e.Cookies["redhen_zone"] = "America/New_York"
	form := e.newForm()
	e.Cookies["redhen_zone"] = "Asia/Tokyo"
	form.submit("@event.added", "title", "Call", "start-time", "08:00")
	pagetest.Want(t, e.stored("Personal"), "DTSTART;TZID=Europe/Berlin:20260325T130000")
	e.box.Renderer.Now = func() time.Time { return time.Date(2026, 3, 25, 0, 0, 0, 0, time.UTC) }
	e.newForm().submit("@event.added", "title", "At a box without a zone")
	pagetest.Want(t, e.stored("Personal"), "DTSTART;TZID=Asia/Tokyo:20260325T100000")
}

func TestNewEvent_RejectsInvalidInput(t *testing.T) {
	e := newTestEnv(t)
	must(e.organizer.CreateCollection(t.Context(), e.files, organizer.KindCalendar, "Tasks", map[string][]byte{organizer.SupportedComponentsProp: []byte("VTODO")}))
	form := e.newForm()
	form.values["title"], form.values["location"] = "Yoga", "Typed place"
	for want, pairs := range map[string][]string{
		"Enter a title": {"title", " "}, "at most 250": {"title", strings.Repeat("ä", 251)}, "between 1900 and 2150": {"start-date", "0026-03-25"},
		"Enter a time": {"end-time", "25:00"}, "before the start": {"end-time", "14:59"}, "Choose an option": {"repeat", "custom"},
		"from the list": {"reminder", "1e9"}, "no longer exists": {"calendar", "Tasks"},
		"clocks go forward": {"start-date", "2026-03-29", "start-time", "02:30", "end-date", "2026-03-29"},
	} {
		pagetest.Want(t, form.submit(want, pairs...), "Typed place")
	}
	e.assertDay("2026-03-25", "")
	form.submit("@event.added")
	e.assertDay("2026-03-25", "15:00–16:00 Yoga")
}

func TestEditEvent_WritesOnlyWhatChanged(t *testing.T) {
	e := newTestEnv(t)
	kept := []string{`LOCATION:Hall\nHigh Street`, "DESCRIPTION:" + strings.Repeat("x", 70_000), "DTSTART:20260325T100030Z", "RRULE:FREQ=DAILY;COUNT=2", "TRIGGER:-PT100S"}
	e.putAsApp("a", "SUMMARY:Old|"+strings.Join(kept[:4], "|")+"|BEGIN:VALARM|ACTION:DISPLAY|"+kept[4]+"|END:VALARM")
	before := e.stored("Personal")
	if e.editForm("2026-03-26").submit("@event.saved"); e.stored("Personal") != before {
		t.Error("saving an unchanged form has changed the event")
	}
	token := must(e.organizer.TakeSnapshot(t.Context(), e.files, e.personal())).SyncToken
	e.editForm("2026-03-26").submit("@event.saved", "title", "New", "scope", "all")
	pagetest.Want(t, e.stored("Personal"), append(kept, "SUMMARY:New", "SEQUENCE:1")...)
	if now, _, err := e.organizer.ChangesSince(t.Context(), e.files, e.personal(), token); err != nil || len(now.Items) != 1 {
		t.Errorf("clients are told of %d changes, %v", len(now.Items), err)
	}
}

func TestEditEvent_SubmittedTwiceChangesOnce(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("choir", choir)
	must(e.organizer.CreateCollection(t.Context(), e.files, organizer.KindCalendar, "Family", nil))
	e.editForm("2026-03-24").submit("@event.error.series", "calendar", "Family")
	for _, pairs := range [][]string{{"title", "Concert"}, {"scope", "all", "start-time", "18:00"}, {"scope", "all", "calendar", "Family", "location", "Hall"}} {
		form := e.editForm(map[bool]string{true: "2026-03-31", false: "2026-03-24"}[len(pairs) == 2])
		form.submit("@event.saved", pairs...)
		form.submit("@event.saved", pairs...)
	}
	e.assertDay("2026-03-17", "18:00–20:00 Choir")
	e.assertDay("2026-03-31", "18:00–20:00 Concert")
	if e.stored("Personal") != "" || strings.Count(e.stored("Family"), "LOCATION:Hall") != 2 {
		t.Errorf("after the move:\n%s", e.stored("Family"))
	}
}

func TestEditEvent_KeepsConcurrentChange(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("a", "SUMMARY:Old|DTSTART:20260325T100000")
	page := e.editPage("2026-03-25")
	e.putAsApp("a", "SUMMARY:Theirs|LOCATION:Hall|DTSTART:20260325T110000")
	e.form(page, "/calendar/delete").submit("@event.conflict.delete")
	body := e.form(page, "/calendar/event").submit("changed on another device", "title", "Mine")
	pagetest.Want(t, body, "<bdi>Theirs</bdi>", `value="Mine"`)
	e.assertDay("2026-03-25", "11:00 Theirs")
	e.form(body, "/calendar/event").submit("@event.saved")
	e.assertDay("2026-03-25", "11:00 Mine")
	pagetest.Want(t, e.stored("Personal"), "LOCATION:Hall")

	form := e.editForm("2026-03-25")
	must(e.organizer.Remove(t.Context(), e.files, e.personal(), "a.ics", nil))
	e.form(form.submit("@event.conflict.deleted", "title", "Rescued"), "/calendar/new").submit("@event.added")
	e.assertDay("2026-03-25", "11:00 Rescued")
}

func TestDeleteEvent_CanBeUndone(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("choir", choir)
	for scope, otherWeek := range map[string]string{"this": "19:00–20:00 Choir", "all": ""} {
		form := e.form(e.editPage("2026-03-24"), "/calendar/delete")
		message := map[string]string{"this": "@event.deleted.this", "all": "@event.deleted"}[scope]
		form.submit(message, "scope", scope)
		undo := e.form(form.submit(message, "scope", scope), "/calendar/restore")
		e.assertDay("2026-03-24", "")
		e.assertDay("2026-03-31", otherWeek)
		undo.submit("@event.restored")
		undo.submit("@event.restored")
		e.assertDay("2026-03-24", "19:00–20:00 Choir")
	}
}

func TestDeleteEvent_ReportsMovedSeries(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("choir", choir)
	form := e.form(e.editPage("2026-03-24"), "/calendar/delete")
	e.putAsApp("choir", strings.ReplaceAll(choir, "T19", "T18"))
	form.submit("moved or deleted", "scope", "all")
	e.assertDay("2026-03-24", "18:00–20:00 Choir")
	for _, query := range []string{"", "in=Personal", "in=..&item=..", "in=Personal&item=choir.ics&at=x"} {
		if res := e.Get("/calendar/event?" + query); res.StatusCode != http.StatusOK || !strings.Contains(res.Body, "moved or deleted") {
			t.Errorf("%q: status %d", query, res.StatusCode)
		}
	}
}

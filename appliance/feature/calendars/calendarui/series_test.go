package calendarui

import (
	"strings"
	"testing"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/frontend/page/pagetest"
)

const choirListed = "19:00–20:00 Choir"

// assertTuesdays checks the three Tuesdays around the present. The first two are in the past.
func (e *testEnv) assertTuesdays(first, second, third string) {
	e.t.Helper()
	e.assertDay("2026-03-17", first)
	e.assertDay("2026-03-24", second)
	e.assertDay("2026-03-31", third)
}

func (e *testEnv) countEvents(calendar string) int {
	return strings.Count(e.stored(calendar), "BEGIN:VCALENDAR")
}

func TestSeries_GetsAnEnd(t *testing.T) {
	e := newTestEnv(t)
	form := e.newForm()
	form.values["title"], form.values["repeat"], form.values["repeat-end"] = "Yoga", "daily", "date"
	form.submit("between 1900 and 2150")
	form.submit("@event.error.repeat-end", "repeat-until", "2026-03-24")
	form.submit("@event.added", "repeat-until", "2026-03-27")
	e.assertDay("2026-03-27", "15:00–16:00 Yoga")
	e.assertDay("2026-03-28", "")

	form = e.editForm("2026-03-27")
	delete(form.values, "repeat-end") // as in the form of an earlier release
	form.submit("@event.saved", "repeat", "custom", "title", "Pilates", "scope", "all")
	e.assertDay("2026-03-28", "")
	e.editForm("2026-03-27").submit("@event.saved", "repeat-until", "2026-03-28", "scope", "following")
	e.assertDay("2026-03-28", "15:00–16:00 Pilates")
	if n := e.countEvents("Personal"); n != 1 {
		t.Errorf("a new end has left %d series", n)
	}
}

func TestSeries_ChangeCanBeRepeatedAndUndone(t *testing.T) {
	for _, c := range []struct {
		name, action, date   string
		pairs                []string
		removedPast          string
		first, second, third string
	}{
		{"rename following", "event", "2026-03-24", []string{"scope", "following", "title", "Band"}, "", choirListed, "19:00–20:00 Band", "19:00–20:00 Band"},
		{"stop repeating", "event", "2026-03-24", []string{"scope", "following", "repeat", ""}, "", choirListed, choirListed, ""},
		{"never for all", "event", "2026-03-31", []string{"scope", "all", "repeat", ""}, "@event.removed-past|n=2", "", "", choirListed},
		{"monthly for all", "event", "2026-03-24", []string{"scope", "all", "repeat", "monthly"}, "@event.removed-past.one", "", choirListed, ""},
		{"end in the past", "event", "2026-03-31", []string{"repeat-end", "date", "repeat-until", "2026-03-20"}, "@event.removed-past.one", choirListed, "", ""},
		{"delete the future", "delete", "2026-03-31", []string{"scope", "following"}, "", choirListed, choirListed, ""},
		{"delete following", "delete", "2026-03-24", []string{"scope", "following"}, "@event.removed-past.one", choirListed, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := newTestEnv(t)
			e.putAsApp("choir", choir)
			form := e.form(e.editPage(c.date), "/calendar/"+c.action)
			form.submit("/calendar/undo", c.pairs...)
			body := form.submit("/calendar/undo", c.pairs...)
			if c.removedPast != "" {
				pagetest.Want(t, body, c.removedPast)
			} else {
				pagetest.WantNo(t, body, "@event.removed-past", "@event.removed-past.one")
			}
			e.assertTuesdays(c.first, c.second, c.third)
			for range 2 {
				e.form(body, "/calendar/undo").submit("@event.undone")
			}
			e.assertTuesdays(choirListed, choirListed, choirListed)
			pagetest.Want(t, e.stored("Personal"), "RRULE:FREQ=WEEKLY\r\nSEQUENCE:2")
		})
	}
}

func TestSeries_DeleteFromTheFirstEvent(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("choir", choir)
	body := e.form(e.editPage("2026-03-17"), "/calendar/delete").submit("@event.removed-past|n=2", "scope", "following")
	if n := e.countEvents("Personal"); n != 0 {
		t.Errorf("%d files are left", n)
	}
	e.form(body, "/calendar/restore").submit("@event.restored")
	e.assertTuesdays(choirListed, choirListed, choirListed)
}

func TestSeries_MoveToAnotherCalendarCanBeUndone(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("choir", choir)
	must(e.organizer.CreateCollection(t.Context(), e.files, organizer.KindCalendar, "Family", nil))
	for scope, left := range map[string]int{"following": 1, "all": 0} {
		form := e.editForm("2026-03-24")
		body := form.submit("@event.saved", "scope", scope, "calendar", "Family", "title", "Band")
		form.submit("@event.saved", "scope", scope, "calendar", "Family", "title", "Band")
		if e.countEvents("Personal") != left || e.countEvents("Family") != 1 {
			t.Errorf("%s:\n%s\n%s", scope, e.stored("Personal"), e.stored("Family"))
		}
		e.form(body, "/calendar/undo").submit("@event.undone")
		e.assertTuesdays(choirListed, choirListed, choirListed)
		if n := e.countEvents("Family"); n != 0 {
			t.Errorf("%s: %d files are left", scope, n)
		}
	}
}

func TestSeries_UndoKeepsLaterEdit(t *testing.T) {
	for _, date := range []string{"2026-03-17", "2026-03-31"} {
		e := newTestEnv(t)
		e.putAsApp("choir", choir)
		body := e.editForm("2026-03-24").submit("@event.saved", "scope", "following", "title", "Band")
		e.editForm(date).submit("@event.saved", "location", "Hall")
		before := e.stored("Personal")
		e.form(body, "/calendar/undo").submit("@event.error.undo")
		if e.stored("Personal") != before {
			t.Errorf("after an edit on %s:\n%s", date, e.stored("Personal"))
		}
	}
}

func TestSeries_OutdatedDeleteNoticesASplit(t *testing.T) {
	for _, hasEditBetween := range []bool{false, true} {
		e := newTestEnv(t)
		e.putAsApp("choir", choir)
		must(e.organizer.CreateCollection(t.Context(), e.files, organizer.KindCalendar, "Family", nil))
		outdated := e.form(e.editPage("2026-03-24"), "/calendar/delete")
		if hasEditBetween {
			e.editForm("2026-04-07").submit("@event.saved", "location", "Hall")
		}
		e.editForm("2026-03-24").submit("@event.saved", "scope", "following", "title", "Band", "calendar", "Family")
		pagetest.WantNo(t, outdated.submit("@event.missing", "scope", "following"), "/calendar/undo")
	}
}

func TestSeries_UndoNeedsTheLaterPart(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("choir", choir)
	must(e.organizer.CreateCollection(t.Context(), e.files, organizer.KindCalendar, "Family", nil))
	body := e.editForm("2026-03-24").submit("@event.saved", "scope", "following", "title", "Band")
	e.editForm("2026-03-24").submit("@event.saved", "scope", "all", "calendar", "Family")
	before := e.stored("Personal")
	e.form(body, "/calendar/undo").submit("@event.error.undo")
	if e.stored("Personal") != before {
		t.Errorf("the earlier part has changed:\n%s", e.stored("Personal"))
	}
}

func TestSeries_SecondSplitOpensTheLaterPart(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("choir", choir)
	must(e.organizer.CreateCollection(t.Context(), e.files, organizer.KindCalendar, "Family", nil))
	outdated := e.editForm("2026-03-24")
	e.editForm("2026-03-24").submit("@event.saved", "scope", "following", "calendar", "Family", "start-date", "2026-03-26", "end-date", "2026-03-26")
	body := outdated.submit("@event.conflict", "scope", "following", "title", "Band")
	e.form(body, "/calendar/event").submit("@event.saved")
	pagetest.Want(t, e.stored("Family"), "SUMMARY:Band")
	e.assertTuesdays(choirListed, "", "")
}

func TestSeries_SplitKeepsConcurrentChange(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("choir", choir)
	form := e.editForm("2026-03-24")
	e.putAsApp("choir", choir+"|LOCATION:Hall")
	body := form.submit("@event.conflict", "scope", "following", "title", "Band")
	e.assertTuesdays(choirListed, choirListed, choirListed)
	e.form(body, "/calendar/event").submit("@event.saved")
	e.assertTuesdays(choirListed, "19:00–20:00 Band", "19:00–20:00 Band")
	if n := strings.Count(e.stored("Personal"), "LOCATION:Hall"); n != 2 {
		t.Errorf("%d series have the location", n)
	}
}

func TestNewEvent_StartsInTheLastUsedCalendar(t *testing.T) {
	e := newTestEnv(t)
	e.personal()
	settings := e.create(calendarSection, "Work")
	work := e.collection(calendarSection, "Work").Name
	e.newForm().submit("@event.added", "title", "Meeting", "calendar", work)
	e.Browser = e.box.NewBrowser("ada")
	if got := e.newForm().values["calendar"]; got != work {
		t.Errorf("another browser starts in %q", got)
	}
	e.post(settings, "deleted.", "what", "remove")
	e.newForm().submit("@event.added", "title", "Walk")
	pagetest.Want(t, e.stored("Personal"), "SUMMARY:Walk")
}

package calendarui

import (
	"html"
	"regexp"
	"strings"
	"testing"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/organizertest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/frontend/web/webtest"
)

var benID = string(webtest.AccountID("ben"))

// newFamilyEnv returns the browsers of two users of the same circle.
func newFamilyEnv(t *testing.T) (ada, ben *testEnv, circle *organizertest.Circle) {
	ada, circle = newTestEnv(t), organizertest.NewCircle(t)
	for _, name := range []string{"Ada", "Ben"} {
		login := strings.ToLower(name)
		circle.Accounts = append(circle.Accounts, organizer.User{ID: webtest.AccountID(login), Name: name, Login: login})
		circle.Stores[webtest.AccountID(login)] = ada.box.SpaceStore(login)
	}
	ada.organizer.Circle = circle
	return ada, &testEnv{ada.box.NewBrowser("ben"), t, ada.box, ada.organizer, circle.Files(webtest.AccountID("ben"))}, circle
}

// post submits the given fields, and checks the resulting page for a text.
func (e *testEnv) post(path, want string, pairs ...string) string {
	e.t.Helper()
	return testForm{e, path, map[string]string{}}.submit(want, pairs...)
}

// create creates a collection through its form, and returns the URL of its settings page.
func (e *testEnv) create(s section, title string) string {
	e.t.Helper()
	e.form(e.get(s.Path+"/create"), s.Path+"/create").submit("created.", "title", title)
	return s.collectionURL("settings", e.collection(s, title))
}

func (e *testEnv) collection(s section, title string) organizer.Collection {
	e.t.Helper()
	for _, c := range must(e.organizer.ListCollections(e.t.Context(), e.files, s.kind)) {
		if c.Title == title {
			return c
		}
	}
	e.t.Fatalf("there is no collection with the title %q", title)
	return organizer.Collection{}
}

func (e *testEnv) shareWithBen(settingsURL, access string) string {
	e.t.Helper()
	return e.post(settingsURL, "Shared with Ben", "what", "people", "who", benID, "may-"+benID, access)
}

// link returns the first link of a page that begins with the given path.
func (e *testEnv) link(body, path string) string {
	e.t.Helper()
	m := regexp.MustCompile(`href="(` + path + `[^"]*)"`).FindStringSubmatch(body)
	if m == nil {
		e.t.Fatalf("no link to %s in:\n%s", path, body)
	}
	return html.UnescapeString(m[1])
}

func TestCollection_CreateRenameDeleteAndUndo(t *testing.T) {
	e := newTestEnv(t)
	form := e.form(e.get("/calendar/create"), "/calendar/create")
	form.submit("Enter a name", "title", " ")
	form.submit("@collection.error.colour", "title", "Club", "colour", "red")
	form.submit("@collection.created|title=Club", "title", "Club")
	form.submit("@collection.created|title=Club", "title", "Club")
	if n := strings.Count(e.get("/calendar"), "<bdi>Club</bdi>"); n != 1 {
		t.Errorf("submitting the form twice created %d calendars", n)
	}
	pagetest.Want(t, e.get("/calendar"), "<bdi>Personal</bdi>")
	club := e.collection(calendarSection, "Club")
	if !strings.HasPrefix(club.Name, "club-") {
		t.Errorf("the folder name %q does not show the title", club.Name)
	}
	settings := calendarSection.collectionURL("settings", club)
	e.newForm().submit("@event.added", "title", "Match", "calendar", club.Name)
	e.post(settings, "Enter a name", "what", "rename", "title", "")
	e.post(settings, `value="#2E7D4F" checked`, "what", "rename", "title", "<b>Team", "colour", "#2E7D4F")
	pagetest.Want(t, e.get("/calendar"), "<bdi>&lt;b&gt;Team</bdi></span></span></summary>", `fill="#2E7D4F"`)

	deleted := e.post(settings, "deleted.", "what", "remove")
	e.assertDay("2026-03-25", "")
	pagetest.Want(t, e.get(settings), "@collection.missing")
	e.form(deleted, "/calendar/undelete").submit("Restored.")
	e.assertDay("2026-03-25", "15:00–16:00 Match")
}

func TestCollection_EveryColourHasAName(t *testing.T) {
	for _, colour := range organizer.Colours() {
		if colourLabelKeys[colour] == "" {
			t.Errorf("%s has no name", colour)
		}
	}
}

func TestSharedCalendar_EditorChangesEvents(t *testing.T) {
	ada, ben, _ := newFamilyEnv(t)
	ada.shareWithBen(ada.create(calendarSection, "Family"), "edit")
	form, family := ben.newForm(), ben.collection(calendarSection, "Family").Name
	if got := form.values["calendar"]; got != organizer.DefaultCollectionName {
		t.Errorf("a new event goes to %q by default", got)
	}
	form.submit("Shared by Ada · Can edit", "title", "Dinner", "calendar", family)
	ada.assertDay("2026-03-25", "15:00–16:00 Dinner")

	editPage := func() string { return ben.get(ben.link(ben.get("/calendar"), "/calendar/event")) }
	deleted := ben.form(editPage(), "/calendar/delete").submit("@event.deleted")
	ada.assertDay("2026-03-25", "")
	ben.form(deleted, "/calendar/restore").submit("@event.restored")
	ada.assertDay("2026-03-25", "15:00–16:00 Dinner")

	ben.form(editPage(), "/calendar/event").submit("@event.saved", "title", "Snack", "calendar", organizer.DefaultCollectionName)
	ada.assertDay("2026-03-25", "")
	ben.form(editPage(), "/calendar/event").submit("@event.saved", "title", "Tea", "calendar", family)
	ada.assertDay("2026-03-25", "15:00–16:00 Tea")
	pagetest.Want(t, ben.get("/calendar?day="), `<bdi>Tea</bdi> <span class="soft"><bdi>Family</bdi>`)
}

func TestSharedCalendar_ViewerChangesNothing(t *testing.T) {
	ada, ben, _ := newFamilyEnv(t)
	settings := ada.create(calendarSection, "Family")
	ada.shareWithBen(settings, "edit")
	family := ben.collection(calendarSection, "Family")
	editURL := ben.link(ben.newForm().submit("@event.added", "title", "Dinner", "calendar", family.Name), "/calendar/event")
	oldPage := ben.get(editURL)
	ada.shareWithBen(settings, "view")

	ben.assertDay("2026-03-25", "15:00–16:00 Dinner")
	pagetest.WantNo(t, ben.get("/calendar"), "/calendar/event", "@agenda.file")
	pagetest.WantNo(t, ben.get("/calendar/new"), family.Name)
	pagetest.WantNo(t, ben.get(editURL), "@event.edit")
	const refusal = "You can only view this calendar."
	ben.form(oldPage, "/calendar/event").submit(refusal, "title", "Changed")
	ben.form(oldPage, "/calendar/delete").submit(refusal)
	ben.newForm().submit("Choose another one", "title", "Party", "calendar", family.Name)
	bensSettings := calendarSection.collectionURL("settings", family)
	ben.post(bensSettings, "Shared by Ada · Can view", "what", "people", "who", benID, "may-"+benID, "edit")
	ben.post(bensSettings, "<bdi>In-laws</bdi>", "what", "rename", "title", "In-laws")
	pagetest.WantNo(t, ada.get("/calendar"), "In-laws")
	ada.assertDay("2026-03-25", "15:00–16:00 Dinner")
}

func TestSharedCalendar_LeaveAndRemoveMember(t *testing.T) {
	ada, ben, _ := newFamilyEnv(t)
	settings := ada.create(calendarSection, "Family")
	oldForm := ada.form(ada.shareWithBen(settings, "edit"), "/calendar/settings")
	bensSettings := calendarSection.collectionURL("settings", ben.collection(calendarSection, "Family"))
	ben.post(bensSettings, "You left “Family”.", "what", "remove")
	oldForm.submit(">Private<")
	pagetest.WantNo(t, ben.get("/calendar"), "Family")

	ada.form(ada.shareWithBen(settings, "view"), "/calendar/settings").submit(">Private<", "who", "")
	pagetest.Want(t, ben.get(strings.Replace(bensSettings, "settings", "export", 1)), "@collection.missing")
}

func TestSharedCalendar_ExplainsOutdatedBoxes(t *testing.T) {
	ada, _, circle := newFamilyEnv(t)
	circle.Level = organizer.SharingMinFormatLevel - 1
	ada.post(ada.create(calendarSection, "Family"), "until every box in the circle is updated", "what", "people", "who", benID)
}

func TestSharedAddressBook_IsListedAndExported(t *testing.T) {
	ada, ben, _ := newFamilyEnv(t)
	ada.shareWithBen(ada.create(contactsSection, "Relatives"), "view")
	for _, name := range []string{"Clara", "David"} {
		card := "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:" + name + "\r\nFN:" + name + "\r\nEND:VCARD\r\n"
		must(ada.organizer.Put(t.Context(), ada.files, ada.collection(contactsSection, "Relatives"), name+".vcf", []byte(card), organizer.Preconditions{}))
	}
	body := ben.get("/contacts")
	pagetest.Want(t, body, "Clara", "@contacts.in|name=Relatives", "Shared by Ada")
	pagetest.Want(t, ben.get(ben.link(body, "/contacts/export")), "FN:Clara", "FN:David")
}

func TestCalendar_LinksToExport(t *testing.T) {
	e := newTestEnv(t)
	e.putAsApp("a", "SUMMARY:Choir|DTSTART:20260301T180000Z")
	e.putAsApp("b", "SUMMARY:Market|DTSTART:20270301T080000Z")
	pagetest.Want(t, e.get(e.link(e.get("/calendar"), "/calendar/export")), "SUMMARY:Choir", "SUMMARY:Market")
}

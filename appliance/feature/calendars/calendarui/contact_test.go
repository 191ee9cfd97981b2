package calendarui

import (
	"io"
	"strings"
	"testing"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/frontend/page/pagetest"
)

const (
	claraCard = `VERSION:3.0|N:Test;Clara;M.;;|FN:Clara M. Test|item1.TEL;type=pref:111|item1.X-ABLabel:Boat|ADR;TYPE=HOME:;;1 Lane\nRear;Bath;;;|` +
		`NOTE:Tea\nNo milk|BDAY:0001-04-12|PHOTO;ENCODING=b:/9j/4AAQ|X-THING;X-P=1:a`
	editClara = "/contacts/edit?in=Personal&item=clara.vcf"
)

func (e *testEnv) personalBook() organizer.Collection {
	return must(e.organizer.Collection(e.t.Context(), e.files, organizer.KindAddressBook, organizer.DefaultCollectionName))
}

// putCard stores a contact as a CardDAV client does. Its lines are separated by "|".
func (e *testEnv) putCard(book organizer.Collection, uid, lines string) {
	file := strings.ReplaceAll("BEGIN:VCARD|"+lines+"|UID:"+uid+"|END:VCARD|", "|", "\r\n")
	must(e.organizer.Put(e.t.Context(), e.files, book, uid+".vcf", []byte(file), organizer.Preconditions{}))
}

// storedCards returns the files of the default address book, with "|" between the lines.
func (e *testEnv) storedCards() (all string) {
	for _, info := range must(e.files.List(e.t.Context(), "/Contacts/Personal")) {
		f := must(e.files.Open(e.t.Context(), info.Path))
		all += strings.NewReplacer("\r\n ", "", "\r\n", "|").Replace(string(must(io.ReadAll(f))))
		f.Close()
	}
	return all
}

func (e *testEnv) claraForm() testForm { return e.form(e.get(editClara), "/contacts/edit") }

func TestNewContact_CreatesAddressBookAndOneContact(t *testing.T) {
	e := newTestEnv(t)
	form := e.form(e.get(e.link(e.get("/contacts"), "/contacts/new")), "/contacts/new")
	form.submit("@contact.error.name", "phone-0", "1")
	form.values["given-name"], form.values["phone-2"] = "<b>Zoë", "030 1"
	for want, pairs := range map[string][]string{
		"@contact.error.birthday": {"birth-day", "29", "birth-month", "2", "birth-year", "1981"},
		"@contact.error.year":     {"birth-day", "1", "birth-month", "2", "birth-year", "81"},
		"@contact.error.book":     {"book", "Other"},
		"at most 250":             {"email-0", strings.Repeat("ä", 251)},
	} {
		pagetest.Want(t, form.submit(want, pairs...), `value="030 1"`)
	}
	for range 2 {
		body := form.submit("@contact.added", "birth-day", "29", "birth-month", "2", "address-0-town", "Bath", "notes", "a\r\nb")
		pagetest.Want(t, body, "&lt;b&gt;Zoë", `href="tel:0301"`, "29 February")
	}
	cards := e.storedCards()
	pagetest.Want(t, cards, "|N:;<b>Zoë;;;|FN:<b>Zoë|", "|TEL;TYPE=cell:030 1|", "|ADR;TYPE=home:;;;Bath;;;|", "1604-02-29", `|NOTE:a\nb|`)
	if strings.Count(cards, "BEGIN:VCARD") != 1 {
		t.Error(cards)
	}
}

func TestEditContact_WritesOnlyWhatChanged(t *testing.T) {
	e := newTestEnv(t)
	e.putCard(e.personalBook(), "clara", claraCard)
	before := e.storedCards()
	form := e.claraForm()
	form.submit("@contact.saved")
	if got := e.storedCards(); got != before {
		t.Errorf("saving an unchanged form has written %s", got)
	}
	for range 2 {
		form.submit("@contact.saved", "phone-0", "222", "email-0", "c@example.org")
	}
	want := strings.NewReplacer(":111", ":222", "END:VCARD", "EMAIL;TYPE=home:c@example.org|REV:20260325T131000Z|END:VCARD").Replace(before)
	if got := e.storedCards(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestEditContact_KeepsConcurrentChange(t *testing.T) {
	e := newTestEnv(t)
	e.putCard(e.personalBook(), "clara", claraCard)
	form := e.claraForm()
	e.putCard(e.personalBook(), "clara", strings.Replace(claraCard, "item1.TEL", "ORG:Theirs|TEL:999|item1.TEL", 1))
	form.submit("@contact.saved", "phone-0", "222")
	pagetest.Want(t, e.storedCards(), "|ORG:Theirs|TEL:999|item1.TEL;type=pref:222|")

	body := form.submit("@contact.conflict", "company", "Mine", "phone-0", "333")
	pagetest.Want(t, body, "<bdi>Theirs</bdi>", `value="Mine"`)
	pagetest.Want(t, e.storedCards(), "|ORG:Theirs|")
	e.form(body, "/contacts/edit").submit("@contact.saved")
	pagetest.Want(t, e.storedCards(), "|ORG:Mine|TEL:999|item1.TEL;type=pref:222|", "|TEL:333|")

	form.submit("@contact.conflict", "etag", `"unknown"`)
	must(e.organizer.Remove(t.Context(), e.files, e.personalBook(), "clara.vcf", nil))
	e.form(form.submit("@contact.conflict.deleted", "given-name", "Rescued", "birth-year", ""), "/contacts/new").submit("@contact.added")
	pagetest.Want(t, e.storedCards(), "|FN:Rescued Test|", "|TEL:111|")
}

func TestDeleteContact_CanBeUndone(t *testing.T) {
	e := newTestEnv(t)
	e.putCard(e.personalBook(), "clara", claraCard)
	form := e.form(e.get(editClara), "/contacts/delete")
	e.putCard(e.personalBook(), "clara", claraCard+"|ORG:Mill")
	before := e.storedCards()
	form = e.form(form.submit("@contact.conflict.delete"), "/contacts/delete")
	form.submit("@contact.deleted")
	undo := e.form(form.submit("@contact.deleted"), "/contacts/restore")
	pagetest.Want(t, e.get(editClara), "@contact.missing")
	for range 2 {
		undo.submit("@contact.restored")
	}
	if got := e.storedCards(); got != before {
		t.Errorf("restored %s", got)
	}
}

func TestContacts_NeedEditRights(t *testing.T) {
	ada, ben, _ := newFamilyEnv(t)
	settings := ada.create(contactsSection, "Relatives")
	ada.putCard(ada.collection(contactsSection, "Relatives"), "clara", claraCard)
	ada.shareWithBen(settings, "edit")
	page := ben.get(ben.link(ben.get("/contacts"), "/contacts/edit"))
	ben.form(page, "/contacts/edit").submit("@contact.saved", "company", "Mill")
	ada.shareWithBen(settings, "view")
	pagetest.WantNo(t, ben.get("/contacts"), "/contacts/edit")
	ben.form(page, "/contacts/edit").submit("@contact.view-only", "company", "Bakery")
	ben.form(page, "/contacts/delete").submit("@contact.view-only")
	ben.post("/contacts/new", "@contact.error.book", "given-name", "A", "book", ben.collection(contactsSection, "Relatives").Name)
	pagetest.Want(t, ada.get("/contacts"), "Clara", "Mill")
}

func TestBirthdays_AppearInTheCalendar(t *testing.T) {
	e := newTestEnv(t)
	book := e.personalBook()
	for name, date := range map[string]string{
		"Ann": ":1980-03-25", "Bo": ":--1231", "Cy": ";X-APPLE-OMIT-YEAR=1604:1604-02-29", "Di": ";X-APPLE-OMIT-YEAR=1900:1900-02-29", "Ed": ":0001-01-01",
	} {
		e.putCard(book, name, "VERSION:3.0|FN:"+name+"|BDAY"+date)
	}
	e.putCard(book, "twin", "VERSION:4.0|FN:Ann|BDAY:19800325")
	e.putCard(book, "group", "VERSION:4.0|KIND:group|FN:Choir|BDAY:19800325")
	const leapDay = "All day Cy’s birthday, All day Di’s birthday"
	for date, want := range map[string]string{
		"2026-03-25": "All day Ann’s birthday (46)", "1979-03-25": "", "2026-12-31": "All day Bo’s birthday", "2027-01-01": "All day Ed’s birthday",
		"2026-02-28": leapDay, "2026-03-01": "", "2028-02-28": "", "2028-02-29": leapDay,
	} {
		e.assertDay(date, want)
	}
	e.Cookies["redhen_zone"] = "Pacific/Honolulu"
	e.putCard(book, "Bo", "VERSION:3.0|FN:Bo|BDAY:--03-26")
	e.assertDay("2026-12-31", "")
	e.assertDay("2026-03-26", "All day Bo’s birthday")
	card := e.get(e.link(e.get("/calendar?day=2026-02-28"), `/contacts\?in`))
	pagetest.Want(t, card, "<bdi>Cy</bdi>")
	pagetest.WantNo(t, card, "<bdi>Di</bdi>")
	if root := must(e.files.List(t.Context(), "/")); len(root) != 1 {
		t.Errorf("birthdays have created a folder: %v", root)
	}
}

func TestBirthdays_FollowAddressBooksAndNotCalendars(t *testing.T) {
	ada, ben, _ := newFamilyEnv(t)
	ada.shareWithBen(ada.create(calendarSection, "Family"), "edit")
	settings := ada.create(contactsSection, "Relatives")
	ada.putCard(ada.collection(contactsSection, "Relatives"), "clara", "VERSION:3.0|FN:Clara|BDAY:--0325")
	ada.assertDay("2026-03-25", "All day Clara’s birthday")
	ben.assertDay("2026-03-25", "")
	ada.shareWithBen(settings, "view")
	ben.assertDay("2026-03-25", "All day Clara’s birthday")
}

package caldav_test

import (
	"strings"
	"testing"

	"redhen/appliance/feature/calendars/caldav"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

func TestSyncCollection_ReportsChanges(t *testing.T) {
	for _, level := range []uint64{1, catalog.LatestFormatLevel} {
		a := newTestClient(t)
		a.store.FormatLevel = level
		for _, uid := range []string{"stays", "changes", "goes", "long-gone", "breaks"} {
			a.createItem(personalCalendar+uid+".ics", eventObject(uid, "1"))
		}
		a.send("DELETE", personalCalendar+"long-gone.ics", "").expect(204)
		token := a.syncCollection(personalCalendar, "").syncToken()
		a.send("PUT", personalCalendar+"changes.ics", eventObject("changes", "2")).expect(204)
		a.send("DELETE", personalCalendar+"goes.ics", "").expect(204)
		a.createItem(personalCalendar+"new.ics", eventObject("new", "1"))
		if _, err := a.files.Put(t.Context(), "/Calendars/Personal/breaks.ics", strings.NewReader("?"), space.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		r := a.syncCollection(personalCalendar, token)
		assertEqual(t, r.responseNames(), "breaks.ics=404 goes.ics=404 changes.ics new.ics")
		assertEqual(t, a.syncCollection(personalCalendar, r.syncToken()).responseNames(), "")

		a.handler = caldav.NewHandler(organizer.New()) // simulates another house, or this box after a restart
		assertEqual(t, a.syncCollection(personalCalendar, r.syncToken()).responseNames(), "")
		a.syncCollection(personalAddressBook, r.syncToken()).expect(400, "valid-sync-token")
	}
}

// TestSyncCollection_ReportsItemCreatedAndDeletedBetweenSyncs checks that a deletion is reported
// for an item that was created and deleted between two syncs. The client that uploaded the item has
// it, although no listing ever contained it.
func TestSyncCollection_ReportsItemCreatedAndDeletedBetweenSyncs(t *testing.T) {
	a := newTestClient(t)
	token := a.syncCollection(personalCalendar, "").syncToken()
	a.createItem(personalCalendar+"brief.ics", eventObject("brief", "1"))
	a.send("DELETE", personalCalendar+"brief.ics", "").expect(204)
	assertEqual(t, a.syncCollection(personalCalendar, token).responseNames(), "brief.ics=404")
}

func TestCalendarQuery_Filters(t *testing.T) {
	a := newTestClient(t)
	a.createItem(personalCalendar+"once.ics", calendarObject("VEVENT", "once", "DTSTART:20260325T100000Z", "DURATION:PT1H", "SUMMARY:Große Wäsche", `ATTENDEE;PARTSTAT=ACCEPTED:mailto:a@example.com`))
	a.createItem(personalCalendar+"yearly.ics", calendarObject("VEVENT", "yearly", "DTSTART;VALUE=DATE:19800412", "RRULE:FREQ=YEARLY", "BEGIN:VALARM", "TRIGGER:-PT1H", "END:VALARM"))
	a.createItem(personalCalendar+"open.ics", calendarObject("VTODO", "open"))
	a.createItem(personalCalendar+"done.ics", calendarObject("VTODO", "done", "DUE:20260101T000000Z", "COMPLETED:20260101T000000Z"))
	events := func(tests string) string { return `<C:comp-filter name="VEVENT">` + tests + "</C:comp-filter>" }
	night := events(`<C:time-range start="20260411T230000Z" end="20260411T233000Z"/>`)
	for _, c := range [][2]string{
		{"", "done.ics once.ics open.ics yearly.ics"},
		{events(""), "once.ics yearly.ics"},
		{events("<C:is-not-defined/>"), "done.ics open.ics"},
		{events(`<C:time-range start="20260325T105900Z" end="20260326T000000Z"/>`), "once.ics"},
		{events(`<C:time-range start="20260325T110000Z"/>`), "yearly.ics"},
		{events(`<C:time-range end="19800101T000000Z"/>`), ""},
		{night, ""},
		{events(`<C:comp-filter name="VALARM"/>`), "yearly.ics"},
		{events(`<C:prop-filter name="summary"><C:text-match>WÄSCHE</C:text-match></C:prop-filter>`), "once.ics"},
		{events(`<C:prop-filter name="UID"><C:text-match collation="i;octet" negate-condition="yes">once</C:text-match></C:prop-filter>`), "yearly.ics"},
		{events(`<C:prop-filter name="ATTENDEE"><C:param-filter name="PARTSTAT"><C:text-match>DECLINED</C:text-match></C:param-filter></C:prop-filter>`), ""},
		{`<C:comp-filter name="VTODO"><C:prop-filter name="COMPLETED"><C:is-not-defined/></C:prop-filter></C:comp-filter>`, "open.ics"},
		{`<C:comp-filter name="VTODO"><C:time-range start="20260201T000000Z"/></C:comp-filter>`, "open.ics"},
	} {
		if got := a.calendarQuery(c[0]).responseNames(); got != c[1] {
			t.Errorf("%s: got %q, want %q", c[0], got, c[1])
		}
	}
	a.proppatch(personalCalendar, "<C:calendar-timezone>BEGIN:VCALENDAR&#13;\nBEGIN:VTIMEZONE&#13;\nTZID:Europe/Berlin&#13;\nEND:VTIMEZONE\nEND:VCALENDAR</C:calendar-timezone>")
	assertEqual(t, a.calendarQuery(night).responseNames(), "yearly.ics")
	a.calendarQuery(events(`<C:time-range start="soon"/>`)).expect(403, "valid-filter")
	a.calendarQuery(events(`<C:prop-filter name="UID"><C:text-match collation="i;odd">a</C:text-match></C:prop-filter>`)).expect(403, "supported-collation")
	a.calendarQuery(strings.Repeat(events(""), 200)).expect(403, "supported-filter")
	a.report(personalCalendar, "C:free-busy-query", "").expect(403, "supported-report")
}

func TestAddressBookQuery_Filters(t *testing.T) {
	a := newTestClient(t)
	a.createItem(personalAddressBook+"ann.vcf", vCardObject("ann", "FN:Änn Test", "item1.EMAIL;TYPE=INTERNET,WORK:ann@example.com"))
	a.createItem(personalAddressBook+"ben.vcf", vCardObject("ben", "FN:Ben Test", "TEL:1"))
	name := func(how, text string) string {
		return `<R:prop-filter name="FN"><R:text-match collation="i;unicode-casemap" match-type="` + how + `">` + text + "</R:text-match></R:prop-filter>"
	}
	for _, c := range [][2]string{
		{"<R:filter/>", "ann.vcf ben.vcf"},
		{"<R:filter>" + name("starts-with", "än") + "</R:filter>", "ann.vcf"},
		{"<R:filter>" + name("equals", "ben") + "</R:filter>", ""},
		{"<R:filter>" + name("starts-with", "än") + `<R:prop-filter name="TEL"/></R:filter>`, "ann.vcf ben.vcf"},
		{`<R:filter test="allof">` + name("ends-with", "test") + `<R:prop-filter name="TEL"/></R:filter>`, "ben.vcf"},
		{`<R:filter><R:prop-filter name="EMAIL"><R:param-filter name="TYPE"><R:text-match match-type="equals">work</R:text-match></R:param-filter></R:prop-filter></R:filter>`, "ann.vcf"},
		{"<R:filter/><R:limit><R:nresults>1</R:nresults></R:limit>", "ann.vcf Personal=507"},
	} {
		if got := a.report(personalAddressBook, "R:addressbook-query", propElement("getetag R:address-data")+c[0]).responseNames(); got != c[1] {
			t.Errorf("%s: got %q, want %q", c[0], got, c[1])
		}
	}
}

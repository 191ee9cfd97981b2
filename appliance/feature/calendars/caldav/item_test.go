package caldav_test

import (
	"strings"
	"testing"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/provision/testtier"
)

func TestItem_RoundTripsUnchanged(t *testing.T) {
	a := newTestClient(t)
	a.store.DurableCopies = 3
	file := strings.ReplaceAll(calendarObject("VEVENT", "a", "x-odd;b=\"1\":  ö", " on", ""), "\r\n", "\n")
	put := a.send("PUT", personalCalendar+"a.ics", file).expect(201)
	assertEqual(t, put.Header.Get("Redhen-Kept"), "3")
	got := a.send("GET", personalCalendar+"a.ics", "").expect(200)
	assertEqual(t, []string{got.Body, got.etag()}, []string{file, put.etag()})
	assertEqual(t, len(a.send("HEAD", personalCalendar+"a.ics", "").expect(200).Body), 0)
	a.send("GET", personalCalendar+"a.ics", "", "If-None-Match", put.etag()).expect(304)
	if info, err := a.files.Stat(t.Context(), "/Calendars/Personal/a.ics"); err != nil || info.ETag() != put.etag() {
		t.Errorf("in the space: %+v, %v", info, err)
	}
}

func TestItem_WritesHonourPreconditions(t *testing.T) {
	a := newTestClient(t)
	at := personalCalendar + "a.ics"
	a.send("PUT", at, eventObject("a", "0"), "If-Match", "*").expect(412)
	first := a.createItem(at, eventObject("a", "1"))
	a.send("PUT", at, eventObject("other", "2"), "If-None-Match", "*").expect(412)
	second := a.send("PUT", at, eventObject("a", "3"), "If-Match", "W/"+first).expect(204).etag()
	a.send("PUT", at, eventObject("a", "4"), "If-Match", first).expect(412)
	a.send("DELETE", at, "", "If-Match", first).expect(412)
	a.send("MOVE", at, "", "If-Match", first, "Destination", personalCalendar+"b.ics").expect(412)
	a.send("GET", at, "").expect(200, "SUMMARY:3")
	a.send("DELETE", at, "", "If-Match", second).expect(204)
	a.send("DELETE", at, "").expect(404)
}

func TestItem_UIDIsUniqueInCollection(t *testing.T) {
	a := newTestClient(t)
	a.createItem(personalCalendar+"a.ics", eventObject("a", "A"))
	a.send("PUT", personalCalendar+"b.ics", eventObject("a", "B")).expect(409, "<cal:no-uid-conflict><d:href>"+personalCalendar+"a.ics<")
	a.send("PUT", personalCalendar+"a.ics", eventObject("b", "B")).expect(409, "no-uid-conflict")
	a.send("MKCALENDAR", calendarHome+"w/", "").expect(201)
	a.createItem(calendarHome+"w/c.ics", eventObject("a", "C"))
	a.send("MOVE", personalCalendar+"a.ics", "", "Destination", calendarHome+"w/a.ics").expect(409, calendarHome+"w/c.ics")
	a.send("MOVE", personalCalendar+"a.ics", "", "Destination", calendarHome+"w/c.ics", "Overwrite", "F").expect(412)
	a.send("MOVE", personalCalendar+"a.ics", "", "Destination", calendarHome+"w/c.ics").expect(204)
	a.createItem(personalAddressBook+"a.vcf", vCardObject("a", "FN:A"))
	a.send("PUT", personalAddressBook+"b.vcf", vCardObject("a", "FN:B")).expect(409, "<card:no-uid-conflict>")
}

func TestPut_InvalidItemReportsPrecondition(t *testing.T) {
	a := newTestClient(t)
	a.send("PUT", personalCalendar+"a.ics", "hello").expect(403, "<cal:valid-calendar-data/>")
	a.send("PUT", personalCalendar+"a.ics", eventObject("a", "A")[:60]).expect(403, "<cal:valid-calendar-data/>")
	a.send("PUT", personalCalendar+"a.ics", eventObject("a", "A")+eventObject("b", "B")).expect(403, "<cal:valid-calendar-object-resource/>")
	a.send("PUT", personalAddressBook+"a.vcf", eventObject("a", "A")).expect(403, "<card:valid-address-data/>")
	a.send("PUT", personalAddressBook+"a.vcf", vCardObject("a", "NOTE:"+strings.Repeat("x", organizer.MaxItemBytes))).expect(413, "<card:max-resource-size/>")
	a.send("PUT", personalCalendar+"a.html", eventObject("a", "A")).expect(400)
	a.send("PUT", calendarHome+"none/a.ics", eventObject("a", "A")).expect(409)
	assertEqual(t, a.propfind(personalCalendar, "1", "getetag").responseNames(), "Personal")
}

func TestMultiget_ReturnsLargeVCardsInFull(t *testing.T) {
	testtier.LongOnly(t)
	a := newTestClient(t)
	photo := "PHOTO;ENCODING=b:" + strings.Repeat(strings.Repeat("QUJD", 18)+"\r\n ", 120_000) + "QQ=="
	a.createItem(personalAddressBook+"a.vcf", vCardObject("a", photo))
	a.createItem(personalAddressBook+"b.vcf", vCardObject("b", "FN:Behind it"))
	r := a.report(personalAddressBook, "R:addressbook-multiget", propElement("R:address-data")+"<href>a.vcf</href><href>b.vcf</href>").expect(207, "QQ==", "Behind it", "</d:multistatus>")
	assertEqual(t, strings.Count(r.Body, "QUJD"), 18*120_000)
}

func TestHandler_RejectsPathsOutsideUsersCollections(t *testing.T) {
	a := newTestClient(t)
	a.createItem(personalCalendar+"a.ics", eventObject("a", "A"))
	for _, path := range []string{"/remote.php/dav/calendars/ben/", "/remote.php/dav/calendars/ben/Personal/a.ics", "/remote.php/dav/principals/users/ben/",
		"/remote.php/dav/addressbooks/users/ben/Personal/", principalPath + "x", calendarHome + "none/", personalCalendar + "a.ics/b", personalCalendar + "b.ics"} {
		a.propfind(path, "0", "getetag").expect(404)
	}
	a.send("GET", personalCalendar+"../../a.ics", "").expect(400)
	a.send("MOVE", personalCalendar+"a.ics", "", "Destination", "/remote.php/dav/calendars/ben/Personal/a.ics").expect(403)
	a.send("MOVE", personalCalendar+"a.ics", "", "Destination", personalAddressBook+"a.vcf").expect(403)
	a.send("DELETE", calendarHome, "").expect(405)
	assertEqual(t, a.multiget("a.ics", "../../ben/Personal/a.ics", "none.ics", "50%.ics").responseNames(), "a.ics a.ics=404 none.ics=404 50%.ics=404")
}

func TestReport_UnavailableItemIsListedButFailsMultiget(t *testing.T) {
	a := newTestClient(t)
	a.propfind(personalCalendar, "0", "displayname")
	if _, err := a.files.Put(t.Context(), "/Calendars/Personal/a.ics", strings.NewReader(eventObject("a", strings.Repeat("x", 20_000))), space.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	a.store.MakeChunksUnavailable()
	assertEqual(t, a.calendarQuery(`<C:comp-filter name="VEVENT"><C:time-range start="20300101T000000Z"/></C:comp-filter>`).responseNames(), "a.ics")
	a.multiget("a.ics").expect(503)
}

package caldav_test

import (
	"strings"
	"testing"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
)

func TestBytesComeBackAsTheyCame(t *testing.T) {
	a := newApp(t)
	a.store.Houses = 3
	file := strings.ReplaceAll(entry("VEVENT", "a", "x-odd;b=\"1\":  ö", " on", ""), "\r\n", "\n")
	put := a.ask("PUT", personal+"a.ics", file).is(201)
	equal(t, put.Header().Get("Redhen-Kept"), "3")
	got := a.ask("GET", personal+"a.ics", "").is(200)
	equal(t, []string{got.Body.String(), got.etag()}, []string{file, put.etag()})
	equal(t, a.ask("HEAD", personal+"a.ics", "").is(200).Body.Len(), 0)
	a.ask("GET", personal+"a.ics", "", "If-None-Match", put.etag()).is(304)
	if info, err := a.files.Stat(t.Context(), "/Calendars/Personal/a.ics"); err != nil || info.ETag() != put.etag() {
		t.Errorf("in the space: %+v, %v", info, err)
	}
}

func TestWritesKeepToTheirConditions(t *testing.T) {
	a := newApp(t)
	at := personal + "a.ics"
	a.ask("PUT", at, event("a", "0"), "If-Match", "*").is(412)
	first := a.add(at, event("a", "1"))
	a.ask("PUT", at, event("other", "2"), "If-None-Match", "*").is(412)
	second := a.ask("PUT", at, event("a", "3"), "If-Match", "W/"+first).is(204).etag()
	a.ask("PUT", at, event("a", "4"), "If-Match", first).is(412)
	a.ask("DELETE", at, "", "If-Match", first).is(412)
	a.ask("MOVE", at, "", "If-Match", first, "Destination", personal+"b.ics").is(412)
	a.ask("GET", at, "").is(200, "SUMMARY:3")
	a.ask("DELETE", at, "", "If-Match", second).is(204)
	a.ask("DELETE", at, "").is(404)
}

func TestAUIDIsThatOfOneItemOfACollection(t *testing.T) {
	a := newApp(t)
	a.add(personal+"a.ics", event("a", "A"))
	a.ask("PUT", personal+"b.ics", event("a", "B")).is(409, "<cal:no-uid-conflict><d:href>"+personal+"a.ics<")
	a.ask("PUT", personal+"a.ics", event("b", "B")).is(409, "no-uid-conflict")
	a.ask("MKCALENDAR", calendars+"w/", "").is(201)
	a.add(calendars+"w/c.ics", event("a", "C"))
	a.ask("MOVE", personal+"a.ics", "", "Destination", calendars+"w/a.ics").is(409, calendars+"w/c.ics")
	a.ask("MOVE", personal+"a.ics", "", "Destination", calendars+"w/c.ics", "Overwrite", "F").is(412)
	a.ask("MOVE", personal+"a.ics", "", "Destination", calendars+"w/c.ics").is(204)
	a.add(friends+"a.vcf", card("a", "FN:A"))
	a.ask("PUT", friends+"b.vcf", card("a", "FN:B")).is(409, "<card:no-uid-conflict>")
}

func TestWhatIsNoItemIsRefusedByName(t *testing.T) {
	a := newApp(t)
	a.ask("PUT", personal+"a.ics", "hello").is(403, "<cal:valid-calendar-data/>")
	a.ask("PUT", personal+"a.ics", event("a", "A")[:60]).is(403, "<cal:valid-calendar-data/>")
	a.ask("PUT", personal+"a.ics", event("a", "A")+event("b", "B")).is(403, "<cal:valid-calendar-object-resource/>")
	a.ask("PUT", friends+"a.vcf", event("a", "A")).is(403, "<card:valid-address-data/>")
	a.ask("PUT", friends+"a.vcf", card("a", "NOTE:"+strings.Repeat("x", organizer.MaxItem))).is(413, "<card:max-resource-size/>")
	a.ask("PUT", personal+"a.html", event("a", "A")).is(400)
	a.ask("PUT", calendars+"none/a.ics", event("a", "A")).is(409)
	equal(t, a.propfind(personal, "1", "getetag").names(), "Personal")
}

func TestCardsWithLargePhotosComeWhole(t *testing.T) {
	a := newApp(t)
	photo := "PHOTO;ENCODING=b:" + strings.Repeat(strings.Repeat("QUJD", 18)+"\r\n ", 120_000) + "QQ=="
	a.add(friends+"a.vcf", card("a", photo))
	a.add(friends+"b.vcf", card("b", "FN:Behind it"))
	r := a.report(friends, "R:addressbook-multiget", props("R:address-data")+"<href>a.vcf</href><href>b.vcf</href>").is(207, "QQ==", "Behind it", "</d:multistatus>")
	equal(t, strings.Count(r.Body.String(), "QUJD"), 18*120_000)
}

func TestNothingOutsideThePersonsCollectionsIsReached(t *testing.T) {
	a := newApp(t)
	a.add(personal+"a.ics", event("a", "A"))
	for _, path := range []string{"/remote.php/dav/calendars/ben/", "/remote.php/dav/calendars/ben/Personal/a.ics", "/remote.php/dav/principals/users/ben/",
		"/remote.php/dav/addressbooks/users/ben/Personal/", principal + "x", calendars + "none/", personal + "a.ics/b", personal + "b.ics"} {
		a.propfind(path, "0", "getetag").is(404)
	}
	a.ask("GET", personal+"../../a.ics", "").is(400)
	a.ask("MOVE", personal+"a.ics", "", "Destination", "/remote.php/dav/calendars/ben/Personal/a.ics").is(403)
	a.ask("MOVE", personal+"a.ics", "", "Destination", friends+"a.vcf").is(403)
	a.ask("DELETE", calendars, "").is(405)
	equal(t, a.multiget("a.ics", "../../ben/Personal/a.ics", "none.ics", "50%.ics").names(), "a.ics a.ics=404 none.ics=404 50%.ics=404")
}

func TestAnItemWithoutItsBytesIsListedAndFailsItsReport(t *testing.T) {
	a := newApp(t)
	a.propfind(personal, "0", "displayname")
	if _, err := a.files.Put(t.Context(), "/Calendars/Personal/a.ics", strings.NewReader(event("a", strings.Repeat("x", 20_000))), space.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	a.store.LoseBytes()
	equal(t, a.query(`<C:comp-filter name="VEVENT"><C:time-range start="20300101T000000Z"/></C:comp-filter>`).names(), "a.ics")
	a.multiget("a.ics").is(503)
}

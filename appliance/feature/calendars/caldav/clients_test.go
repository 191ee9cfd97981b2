package caldav_test

import (
	"net/http"
	"strings"
	"testing"
)

// TestClient_DAVx5Requests replays the requests of DAVx5. The properties and their order come from
// the DAVx5 source code (August 2026), and the report bodies come from the RFCs. The client itself
// was not run.
func TestClient_DAVx5Requests(t *testing.T) {
	a := newTestClient(t)
	r := a.propfind("/remote.php/dav", "0", "resourcetype displayname current-user-principal current-user-privilege-set C:calendar-home-set "+
		"C:supported-calendar-component-set A:calendar-color C:calendar-description C:calendar-timezone")
	assertEqual(t, r.propValue("/remote.php/dav/", "current-user-principal"), principalPath)
	r = a.propfind(principalPath, "0", "displayname group-membership resourcetype C:calendar-home-set S:calendar-proxy-read-for S:calendar-proxy-write-for R:addressbook-home-set")
	assertEqual(t, []string{r.propValue(principalPath, "resourcetype"), r.propValue(principalPath, "displayname"), r.propValue(principalPath, "calendar-home-set"), r.propValue(principalPath, "addressbook-home-set")},
		[]string{"collection principal", "Robin <Test>", calendarHome, addressBookHome})

	propNames := "current-user-privilege-set displayname owner resourcetype A:calendar-color C:calendar-description C:calendar-timezone C:calendar-timezone-id C:supported-calendar-component-set S:source"
	r = a.propfind(calendarHome, "1", propNames)
	assertEqual(t, []string{r.responseNames(), r.propValue(personalCalendar, "resourcetype"), r.propValue(personalCalendar, "supported-calendar-component-set"), r.propValue(personalCalendar, "source")},
		[]string{"robin Personal", "collection calendar", "VEVENT VTODO VJOURNAL", "(none)"})
	r.expect(207, "<d:write-content/>", "<d:bind/>", "<d:unbind/>")

	a.send("MKCALENDAR", calendarHome+"5b1e/", xmlDocument("C:mkcalendar", `<set><prop><resourcetype><collection/><C:calendar/></resourcetype><displayname>Tasks &amp; more</displayname>`+
		`<A:calendar-color>#112233FF</A:calendar-color><C:supported-calendar-component-set><C:comp name="VTODO"/></C:supported-calendar-component-set></prop></set>`)).expect(201)
	r = a.propfind(calendarHome, "1", propNames)
	assertEqual(t, []string{r.propValue(calendarHome+"5b1e/", "displayname"), r.propValue(calendarHome+"5b1e/", "calendar-color"), r.propValue(calendarHome+"5b1e/", "supported-calendar-component-set")},
		[]string{"Tasks & more", "#112233FF", "VTODO"})
	a.send("MKCOL", addressBookHome+"77aa/", xmlDocument("mkcol", `<set><prop><resourcetype><collection/><R:addressbook/></resourcetype><displayname>Club</displayname>`+
		`<R:addressbook-description>All members</R:addressbook-description></prop></set>`)).expect(201)
	club := addressBookHome + "77aa/"
	assertEqual(t, a.propfind(addressBookHome, "1", "resourcetype R:addressbook-description").propValue(club, "addressbook-description"), "All members")

	r = a.propfind(club, "0", "supported-report-set sync-token S:getctag C:max-resource-size R:max-resource-size R:supported-address-data")
	assertEqual(t, []string{r.propValue(club, "supported-report-set"), r.propValue(club, "supported-address-data")},
		[]string{"sync-collection addressbook-multiget addressbook-query", "3.0"})
	token, ann := r.propValue(club, "sync-token"), vCardObject("1", "FN:Ann Test")
	etag := a.createItem(club+"1.vcf", ann)
	r = a.report(club, "sync-collection", "<sync-token>"+token+"</sync-token><sync-level>1</sync-level>"+propElement("getetag resourcetype"))
	assertEqual(t, []string{r.responseNames(), r.propValue(club+"1.vcf", "getetag")}, []string{"1.vcf", etag})
	r = a.report(club, "R:addressbook-multiget", `<prop><getcontenttype/><getetag/><R:address-data content-type="text/vcard"/></prop><href>`+club+"1.vcf</href>")
	assertEqual(t, r.propValue(club+"1.vcf", "address-data"), strings.TrimSpace(ann))
	a.send("DELETE", club+"1.vcf", "", "If-Match", etag).expect(204)

	a.createItem(personalCalendar+"a.ics", eventObject("a", "Soon"))
	assertEqual(t, a.calendarQuery(`<C:comp-filter name="VEVENT"><C:time-range start="20251225T000000Z"/></C:comp-filter>`).responseNames(), "a.ics")
	assertEqual(t, a.calendarQuery(`<C:comp-filter name="VTODO"/>`).responseNames(), "")
	a.send("DELETE", club, "").expect(204)
}

// TestClient_AppleRequests replays the requests of Apple clients. Their source code is not public,
// and the clients were not run. The requests for the principal come from logs in the bug reports of
// other servers (Xandikos 166, sabre/dav 813, Radicale 1288, go-webdav 150). The other requests are
// reconstructed from memory of such reports.
func TestClient_AppleRequests(t *testing.T) {
	a := newTestClient(t)
	for _, path := range []string{"/", "/principals/", "/remote.php/dav/", principalPath} {
		assertEqual(t, a.propfind(path, "0", "current-user-principal principal-URL resourcetype").propValue(path, "current-user-principal"), principalPath)
	}
	r := a.propfind(principalPath, "0", "C:calendar-home-set C:calendar-user-address-set current-user-principal displayname S:dropbox-home-URL S:email-address-set "+
		"C:max-attendees-per-instance S:notification-URL principal-collection-set principal-URL resource-id C:schedule-inbox-URL C:schedule-outbox-URL supported-report-set")
	assertEqual(t, []string{r.propValue(principalPath, "calendar-home-set"), r.propValue(principalPath, "principal-URL"), r.propValue(principalPath, "calendar-user-address-set"), r.propValue(principalPath, "schedule-inbox-URL")},
		[]string{calendarHome, principalPath, principalPath, "(none)"})
	a.report(r.propValue(principalPath, "principal-collection-set"), "principal-search-property-set", "").expect(200, "principal-search-property-set")
	a.report(principalPath, "expand-property", `<property name="calendar-proxy-write-for" namespace="http://calendarserver.org/ns/"><property name="displayname"/></property>`).
		expect(207, "<cs:calendar-proxy-write-for/>")
	assertEqual(t, a.report("/principals/", "principal-property-search", "<property-search>"+propElement("displayname")+"<match>a</match></property-search>").responseNames(), "")

	alarm := "BEGIN:VALARM\nTRIGGER:-PT15H\nEND:VALARM"
	a.proppatch(calendarHome, "<C:default-alarm-vevent-date>"+alarm+"</C:default-alarm-vevent-date><C:default-alarm-vevent-datetime/>").expect(207, "200 OK")
	a.proppatch(personalCalendar, `<A:calendar-order>2</A:calendar-order><A:calendar-color symbolic-color="blue">#1BADF8</A:calendar-color>`).expect(207, "200 OK")
	work := calendarHome + "0F3C-AB/"
	a.send("MKCALENDAR", work, xmlDocument("C:mkcalendar", `<set><prop><displayname>Work</displayname><A:calendar-order>1</A:calendar-order><C:calendar-free-busy-set><YES/></C:calendar-free-busy-set>`+
		`<C:schedule-calendar-transp><C:opaque/></C:schedule-calendar-transp><C:supported-calendar-component-set><C:comp name="VEVENT"/></C:supported-calendar-component-set></prop></set>`)).expect(201)
	r = a.propfind(calendarHome, "1", "add-member S:allowed-sharing-modes A:autoprovisioned A:calendar-color A:calendar-order C:calendar-timezone current-user-privilege-set "+
		"C:default-alarm-vevent-date C:default-alarm-vevent-datetime displayname S:getctag owner S:push-transports S:pushkey quota-available-bytes "+
		"resourcetype C:schedule-calendar-transp S:source C:supported-calendar-component-set C:supported-calendar-component-sets supported-report-set sync-token")
	assertEqual(t, []string{r.responseNames(), r.propValue(calendarHome, "resourcetype"), r.propValue(calendarHome, "default-alarm-vevent-date"), r.propValue(calendarHome, "default-alarm-vevent-datetime"),
		r.propValue(personalCalendar, "calendar-color"), r.propValue(work, "schedule-calendar-transp"), r.propValue(work, "owner")},
		[]string{"robin 0F3C-AB Personal", "collection", alarm, "", "#1BADF8", "opaque", principalPath})

	ctag, etag := r.propValue(personalCalendar, "getctag"), a.createItem(personalCalendar+"E1.ics", eventObject("E1", "Dentist"))
	if a.propfind(personalCalendar, "0", "S:getctag sync-token").propValue(personalCalendar, "getctag") == ctag {
		t.Error("the ctag stays behind a new event")
	}
	assertEqual(t, a.calendarQuery(`<C:comp-filter name="VEVENT"><C:time-range start="20260301T000000Z"/></C:comp-filter>`).responseNames(), "E1.ics")
	a.send("MOVE", personalCalendar+"E1.ics", "", "Destination", "https://other.example"+work+"E1.ics", "Overwrite", "F", "If-Match", etag).expect(201)
	assertEqual(t, a.syncCollection(work, r.propValue(work, "sync-token")).responseNames(), "E1.ics")

	a.createItem(personalAddressBook+"me.vcf", vCardObject("me", "FN:Robin Test"))
	a.proppatch(addressBookHome, "<S:me-card><href>"+personalAddressBook+"me.vcf</href></S:me-card>").expect(207, "200 OK")
	assertEqual(t, a.propfind(addressBookHome, "1", "S:me-card R:max-image-size R:max-resource-size").propValue(addressBookHome, "me-card"), personalAddressBook+"me.vcf")
	a.send("POST", calendarHome+"outbox/", "").expect(http.StatusMethodNotAllowed)
}

// TestClient_ThunderbirdRequests replays the requests of Thunderbird. They come from the source
// code of its calendar (CalDavProvider, CalDavRequestHandlers). The client itself was not run.
func TestClient_ThunderbirdRequests(t *testing.T) {
	a := newTestClient(t)
	r := a.propfind("/remote.php/dav/", "0", "resourcetype owner displayname current-user-principal current-user-privilege-set A:calendar-color C:calendar-home-set")
	assertEqual(t, r.propValue("/remote.php/dav/", "calendar-home-set"), calendarHome)
	r = a.propfind(calendarHome, "1", "resourcetype displayname current-user-privilege-set A:calendar-color").expect(207, "<d:write/>")
	assertEqual(t, []string{r.propValue(calendarHome, "resourcetype"), r.propValue(personalCalendar, "resourcetype"), r.propValue(personalCalendar, "displayname")}, []string{"collection", "collection calendar", "Personal"})

	etag := a.createItem(personalCalendar+"a@b c.ics", eventObject("a", "Tea <&> cake"))
	r = a.syncCollection(personalCalendar, "")
	assertEqual(t, []string{r.propValue(personalCalendar+"a@b c.ics", "getetag"), r.propValue(personalCalendar+"a@b c.ics", "getcontenttype")}, []string{etag, "text/calendar; charset=utf-8; component=vevent"})
	assertEqual(t, a.multiget("a%40b%20c.ics").propValue(personalCalendar+"a@b c.ics", "calendar-data"), strings.TrimSpace(eventObject("a", "Tea <&> cake")))
	assertEqual(t, a.syncCollection(personalCalendar, r.syncToken()).responseNames(), "")
	a.send("DELETE", personalCalendar+"a@b c.ics", "", "If-Match", etag).expect(204)
	a.syncCollection(personalCalendar, r.syncToken()).expect(207, "<d:status>HTTP/1.1 404 Not Found</d:status></d:response>")
	a.syncCollection(personalCalendar, "http://sabre.io/ns/sync/7").expect(403, "<d:valid-sync-token/>") // Thunderbird restarts the sync after any 4xx
}

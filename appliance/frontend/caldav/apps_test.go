package caldav_test

import (
	"net/http"
	"strings"
	"testing"
)

// The properties and their order were read in the source of DAVx5 (August 2026); the bodies of its
// reports are those of the RFCs. The program itself was not run.
func TestAsDAVx5Asks(t *testing.T) {
	a := newApp(t)
	r := a.propfind("/remote.php/dav", "0", "resourcetype displayname current-user-principal current-user-privilege-set C:calendar-home-set "+
		"C:supported-calendar-component-set A:calendar-color C:calendar-description C:calendar-timezone")
	equal(t, r.prop("/remote.php/dav/", "current-user-principal"), principal)
	r = a.propfind(principal, "0", "displayname group-membership resourcetype C:calendar-home-set S:calendar-proxy-read-for S:calendar-proxy-write-for R:addressbook-home-set")
	equal(t, []string{r.prop(principal, "resourcetype"), r.prop(principal, "displayname"), r.prop(principal, "calendar-home-set"), r.prop(principal, "addressbook-home-set")},
		[]string{"collection principal", "Robin <Test>", calendars, books})

	listed := "current-user-privilege-set displayname owner resourcetype A:calendar-color C:calendar-description C:calendar-timezone C:calendar-timezone-id C:supported-calendar-component-set S:source"
	r = a.propfind(calendars, "1", listed)
	equal(t, []string{r.names(), r.prop(personal, "resourcetype"), r.prop(personal, "supported-calendar-component-set"), r.prop(personal, "source")},
		[]string{"robin Personal", "collection calendar", "VEVENT VTODO VJOURNAL", "(none)"})
	r.is(207, "<d:write-content/>", "<d:bind/>", "<d:unbind/>")

	a.ask("MKCALENDAR", calendars+"5b1e/", document("C:mkcalendar", `<set><prop><resourcetype><collection/><C:calendar/></resourcetype><displayname>Tasks &amp; more</displayname>`+
		`<A:calendar-color>#112233FF</A:calendar-color><C:supported-calendar-component-set><C:comp name="VTODO"/></C:supported-calendar-component-set></prop></set>`)).is(201)
	r = a.propfind(calendars, "1", listed)
	equal(t, []string{r.prop(calendars+"5b1e/", "displayname"), r.prop(calendars+"5b1e/", "calendar-color"), r.prop(calendars+"5b1e/", "supported-calendar-component-set")},
		[]string{"Tasks & more", "#112233FF", "VTODO"})
	a.ask("MKCOL", books+"77aa/", document("mkcol", `<set><prop><resourcetype><collection/><R:addressbook/></resourcetype><displayname>Club</displayname>`+
		`<R:addressbook-description>All members</R:addressbook-description></prop></set>`)).is(201)
	club := books + "77aa/"
	equal(t, a.propfind(books, "1", "resourcetype R:addressbook-description").prop(club, "addressbook-description"), "All members")

	r = a.propfind(club, "0", "supported-report-set sync-token S:getctag C:max-resource-size R:max-resource-size R:supported-address-data")
	equal(t, []string{r.prop(club, "supported-report-set"), r.prop(club, "supported-address-data")},
		[]string{"sync-collection addressbook-multiget addressbook-query", "3.0"})
	token, ann := r.prop(club, "sync-token"), card("1", "FN:Ann Test")
	etag := a.add(club+"1.vcf", ann)
	r = a.report(club, "sync-collection", "<sync-token>"+token+"</sync-token><sync-level>1</sync-level>"+props("getetag resourcetype"))
	equal(t, []string{r.names(), r.prop(club+"1.vcf", "getetag")}, []string{"1.vcf", etag})
	r = a.report(club, "R:addressbook-multiget", `<prop><getcontenttype/><getetag/><R:address-data content-type="text/vcard"/></prop><href>`+club+"1.vcf</href>")
	equal(t, r.prop(club+"1.vcf", "address-data"), strings.TrimSpace(ann))
	a.ask("DELETE", club+"1.vcf", "", "If-Match", etag).is(204)

	a.add(personal+"a.ics", event("a", "Soon"))
	equal(t, a.query(`<C:comp-filter name="VEVENT"><C:time-range start="20251225T000000Z"/></C:comp-filter>`).names(), "a.ics")
	equal(t, a.query(`<C:comp-filter name="VTODO"/>`).names(), "")
	a.ask("DELETE", club, "").is(204)
}

// Apple's source is closed, and its programs were not run. The questions for the principal are from logs in the
// reports of other servers (Xandikos 166, sabre/dav 813, Radicale 1288, go-webdav 150); the rest is as such reports are remembered.
func TestAsAppleAsks(t *testing.T) {
	a := newApp(t)
	for _, way := range []string{"/", "/principals/", "/remote.php/dav/", principal} {
		equal(t, a.propfind(way, "0", "current-user-principal principal-URL resourcetype").prop(way, "current-user-principal"), principal)
	}
	r := a.propfind(principal, "0", "C:calendar-home-set C:calendar-user-address-set current-user-principal displayname S:dropbox-home-URL S:email-address-set "+
		"C:max-attendees-per-instance S:notification-URL principal-collection-set principal-URL resource-id C:schedule-inbox-URL C:schedule-outbox-URL supported-report-set")
	equal(t, []string{r.prop(principal, "calendar-home-set"), r.prop(principal, "principal-URL"), r.prop(principal, "calendar-user-address-set"), r.prop(principal, "schedule-inbox-URL")},
		[]string{calendars, principal, principal, "(none)"})
	a.report(r.prop(principal, "principal-collection-set"), "principal-search-property-set", "").is(200, "principal-search-property-set")
	a.report(principal, "expand-property", `<property name="calendar-proxy-write-for" namespace="http://calendarserver.org/ns/"><property name="displayname"/></property>`).
		is(207, "<cs:calendar-proxy-write-for/>")
	equal(t, a.report("/principals/", "principal-property-search", "<property-search>"+props("displayname")+"<match>a</match></property-search>").names(), "")

	alarm := "BEGIN:VALARM\nTRIGGER:-PT15H\nEND:VALARM"
	a.proppatch(calendars, "<C:default-alarm-vevent-date>"+alarm+"</C:default-alarm-vevent-date><C:default-alarm-vevent-datetime/>").is(207, "200 OK")
	a.proppatch(personal, `<A:calendar-order>2</A:calendar-order><A:calendar-color symbolic-color="blue">#1BADF8</A:calendar-color>`).is(207, "200 OK")
	work := calendars + "0F3C-AB/"
	a.ask("MKCALENDAR", work, document("C:mkcalendar", `<set><prop><displayname>Work</displayname><A:calendar-order>1</A:calendar-order><C:calendar-free-busy-set><YES/></C:calendar-free-busy-set>`+
		`<C:schedule-calendar-transp><C:opaque/></C:schedule-calendar-transp><C:supported-calendar-component-set><C:comp name="VEVENT"/></C:supported-calendar-component-set></prop></set>`)).is(201)
	r = a.propfind(calendars, "1", "add-member S:allowed-sharing-modes A:autoprovisioned A:calendar-color A:calendar-order C:calendar-timezone current-user-privilege-set "+
		"C:default-alarm-vevent-date C:default-alarm-vevent-datetime displayname S:getctag owner S:push-transports S:pushkey quota-available-bytes "+
		"resourcetype C:schedule-calendar-transp S:source C:supported-calendar-component-set C:supported-calendar-component-sets supported-report-set sync-token")
	equal(t, []string{r.names(), r.prop(calendars, "resourcetype"), r.prop(calendars, "default-alarm-vevent-date"), r.prop(calendars, "default-alarm-vevent-datetime"),
		r.prop(personal, "calendar-color"), r.prop(work, "schedule-calendar-transp"), r.prop(work, "owner")},
		[]string{"robin 0F3C-AB Personal", "collection", alarm, "", "#1BADF8", "opaque", principal})

	ctag, etag := r.prop(personal, "getctag"), a.add(personal+"E1.ics", event("E1", "Dentist"))
	if a.propfind(personal, "0", "S:getctag sync-token").prop(personal, "getctag") == ctag {
		t.Error("the ctag stays behind a new event")
	}
	equal(t, a.query(`<C:comp-filter name="VEVENT"><C:time-range start="20260301T000000Z"/></C:comp-filter>`).names(), "E1.ics")
	a.ask("MOVE", personal+"E1.ics", "", "Destination", "https://other.example"+work+"E1.ics", "Overwrite", "F", "If-Match", etag).is(201)
	equal(t, a.sync(work, r.prop(work, "sync-token")).names(), "E1.ics")

	a.add(friends+"me.vcf", card("me", "FN:Robin Test"))
	a.proppatch(books, "<S:me-card><href>"+friends+"me.vcf</href></S:me-card>").is(207, "200 OK")
	equal(t, a.propfind(books, "1", "S:me-card R:max-image-size R:max-resource-size").prop(books, "me-card"), friends+"me.vcf")
	a.ask("POST", calendars+"outbox/", "").is(http.StatusMethodNotAllowed)
}

// Read in the source of Thunderbird's calendar (CalDavProvider, CalDavRequestHandlers). The program itself was not run.
func TestAsThunderbirdAsks(t *testing.T) {
	a := newApp(t)
	r := a.propfind("/remote.php/dav/", "0", "resourcetype owner displayname current-user-principal current-user-privilege-set A:calendar-color C:calendar-home-set")
	equal(t, r.prop("/remote.php/dav/", "calendar-home-set"), calendars)
	r = a.propfind(calendars, "1", "resourcetype displayname current-user-privilege-set A:calendar-color").is(207, "<d:write/>")
	equal(t, []string{r.prop(calendars, "resourcetype"), r.prop(personal, "resourcetype"), r.prop(personal, "displayname")}, []string{"collection", "collection calendar", "Personal"})

	etag := a.add(personal+"a@b c.ics", event("a", "Tea <&> cake"))
	r = a.sync(personal, "")
	equal(t, []string{r.prop(personal+"a@b c.ics", "getetag"), r.prop(personal+"a@b c.ics", "getcontenttype")}, []string{etag, "text/calendar; charset=utf-8; component=vevent"})
	equal(t, a.multiget("a%40b%20c.ics").prop(personal+"a@b c.ics", "calendar-data"), strings.TrimSpace(event("a", "Tea <&> cake")))
	equal(t, a.sync(personal, r.token()).names(), "")
	a.ask("DELETE", personal+"a@b c.ics", "", "If-Match", etag).is(204)
	a.sync(personal, r.token()).is(207, "<d:status>HTTP/1.1 404 Not Found</d:status></d:response>")
	a.sync(personal, "http://sabre.io/ns/sync/7").is(403, "<d:valid-sync-token/>") // at any 4xx it begins anew
}

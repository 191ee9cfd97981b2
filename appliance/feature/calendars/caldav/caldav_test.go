package caldav_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"
	_ "time/tzdata"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/apps/nextcloud"
	"redhen/appliance/feature/calendars/caldav"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/dav/davxml"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/i18n"
)

const (
	principalPath       = "/remote.php/dav/principals/users/robin/"
	calendarHome        = "/remote.php/dav/calendars/robin/"
	addressBookHome     = "/remote.php/dav/addressbooks/users/robin/"
	personalCalendar    = calendarHome + "Personal/"
	personalAddressBook = addressBookHome + "Personal/"
)

// testClient sends requests to a Handler as the user Robin.
type testClient struct {
	t          testing.TB
	handler    *caldav.Handler
	store      *spacetest.Store
	files      *space.FS
	translator *i18n.Translator
}

func newTestClient(t testing.TB) *testClient {
	store := spacetest.New(t)
	return &testClient{t, caldav.NewHandler(organizer.New()), store, space.New(space.Config{Store: store, Account: "robin", Now: store.Now}), i18n.English()}
}

// testResponse is a response of the Handler. For a rejected request, the body is the failed
// precondition.
type testResponse struct {
	pagetest.Response
	t testing.TB
}

// send sends a request. The headers are given as alternating names and values.
func (c *testClient) send(method, target, body string, headers ...string) testResponse {
	r := pagetest.NewRequest(c.t, method, (&url.URL{Path: target}).EscapedPath(), strings.NewReader(body), headers...)
	var err error
	res := pagetest.Serve(c.t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err = c.handler.Serve(nextcloud.CalendarRequest{Writer: w, Request: r, Login: string(c.files.Account()), FullName: "Robin <Test>", UserFS: c.files, Translator: c.translator})
	}), r)
	if err != nil && res.Body != "" {
		c.t.Errorf("%s %s: %v behind an answer", method, target, err)
	}
	if refusal, ok := errors.AsType[*davxml.StatusError](err); ok {
		res.StatusCode, res.Body = refusal.Status, refusal.PreconditionXML
	} else if err != nil {
		res.StatusCode = space.ExplainError(err).Status
	}
	return testResponse{res, c.t}
}

// expect checks the status code and that the body contains each of the substrings.
func (r testResponse) expect(code int, substrings ...string) testResponse {
	r.t.Helper()
	r.WantStatus(code).WantHTML(substrings...)
	return r
}

func (r testResponse) etag() string { return r.Header.Get("ETag") }

func (r testResponse) parseMultistatus() *davxml.Element {
	r.t.Helper()
	e, err := davxml.ReadBody(httptest.NewRequest("REPORT", "/", strings.NewReader(r.expect(http.StatusMultiStatus).Body)))
	if err != nil || !e.Is(davxml.NamespaceDAV, "multistatus") {
		r.t.Fatalf("%v: %s", err, r.Body)
	}
	return e
}

func responseHref(response *davxml.Element) string {
	href, _ := url.PathUnescape(response.Child(davxml.NamespaceDAV, "href").Text())
	return href
}

// responseNames returns the last path element of each response, separated by spaces. A response
// that has its own status appears as "name=status".
func (r testResponse) responseNames() string {
	r.t.Helper()
	var all []string
	for _, e := range r.parseMultistatus().ChildrenNamed(davxml.NamespaceDAV, "response") {
		all = append(all, path.Base(responseHref(e)))
		if status := strings.Fields(e.Child(davxml.NamespaceDAV, "status").Text()); len(status) > 1 {
			all[len(all)-1] += "=" + status[1]
		}
	}
	return strings.Join(all, " ")
}

// propValue returns the value of a property that was found: its text, or else its child elements,
// separated by spaces.
func (r testResponse) propValue(href, local string) string {
	r.t.Helper()
	for _, e := range r.parseMultistatus().ChildrenNamed(davxml.NamespaceDAV, "response") {
		found := e.Child(davxml.NamespaceDAV, "propstat")
		for _, p := range found.Child(davxml.NamespaceDAV, "prop").ValidChildren() {
			if responseHref(e) == href && p.Name.Local == local && strings.Contains(found.Child(davxml.NamespaceDAV, "status").Text(), "200") {
				return flattenElement(p)
			}
		}
	}
	return "(none)"
}

func flattenElement(e *davxml.Element) string {
	all := []string{e.Text()}
	for _, c := range e.Children {
		if more := flattenElement(c) + c.Attr("name") + c.Attr("version"); more != "" {
			all = append(all, more)
		} else {
			all = append(all, c.Name.Local)
		}
	}
	return strings.TrimSpace(strings.Join(all, " "))
}

func (r testResponse) syncToken() string {
	return r.parseMultistatus().Child(davxml.NamespaceDAV, "sync-token").Text()
}

func assertEqual[T any](t testing.TB, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

// xmlDocument returns an XML document whose default namespace is DAV. The prefixes C and R stand
// for CalDAV and CardDAV, and S and A for Apple's two namespaces.
func xmlDocument(top, inner string) string {
	return `<?xml version="1.0" encoding="UTF-8"?><` + top + ` xmlns="DAV:" xmlns:C="` + davxml.NamespaceCalDAV + `" xmlns:R="` + davxml.NamespaceCardDAV +
		`" xmlns:S="` + davxml.NamespaceCalendarServer + `" xmlns:A="` + davxml.NamespaceAppleICal + `">` + inner + "</" + top + ">"
}

func propElement(names string) string {
	return "<prop><" + strings.Join(strings.Fields(names), "/><") + "/></prop>"
}

func (c *testClient) propfind(target, depth, names string) testResponse {
	return c.send("PROPFIND", target, xmlDocument("propfind", propElement(names)), "Depth", depth)
}

func (c *testClient) proppatch(target, set string) testResponse {
	return c.send("PROPPATCH", target, xmlDocument("propertyupdate", "<set><prop>"+set+"</prop></set>"))
}

func (c *testClient) report(target, name, inner string) testResponse {
	return c.send("REPORT", target, xmlDocument(name, inner), "Depth", "1")
}

func (c *testClient) syncCollection(target, token string) testResponse {
	return c.report(target, "sync-collection", "<sync-token>"+token+"</sync-token><sync-level>1</sync-level>"+propElement("getcontenttype getetag"))
}

func (c *testClient) multiget(names ...string) testResponse {
	return c.report(personalCalendar, "C:calendar-multiget", propElement("getetag C:calendar-data")+"<href>"+personalCalendar+strings.Join(names, "</href><href>"+personalCalendar)+"</href>")
}

func (c *testClient) calendarQuery(filter string) testResponse {
	return c.report(personalCalendar, "C:calendar-query", propElement("getetag")+`<C:filter><C:comp-filter name="VCALENDAR">`+filter+"</C:comp-filter></C:filter>")
}

// createItem creates an item with PUT and returns its ETag.
func (c *testClient) createItem(target, file string) string {
	c.t.Helper()
	return c.send("PUT", target, file, "If-None-Match", "*").expect(http.StatusCreated).etag()
}

func calendarObject(kind, uid string, lines ...string) string {
	return strings.Join(slices.Concat([]string{"BEGIN:VCALENDAR", "VERSION:2.0", "BEGIN:" + kind, "UID:" + uid}, lines, []string{"END:" + kind, "END:VCALENDAR", ""}), "\r\n")
}

func eventObject(uid, title string) string {
	return calendarObject("VEVENT", uid, "DTSTART:20260325T100000Z", "SUMMARY:"+title)
}

func vCardObject(uid string, lines ...string) string {
	return "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:" + uid + "\r\n" + strings.Join(lines, "\r\n") + "\r\nEND:VCARD\r\n"
}

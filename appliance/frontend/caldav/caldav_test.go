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

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/caldav"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/i18n"
)

const (
	principal = "/remote.php/dav/principals/users/robin/"
	calendars = "/remote.php/dav/calendars/robin/"
	books     = "/remote.php/dav/addressbooks/users/robin/"
	personal  = calendars + "Personal/"
	friends   = books + "Personal/"
)

// An app is a program of Robin's at the door of a box.
type app struct {
	t     testing.TB
	door  *caldav.Door
	store *spacetest.Store
	files *space.FS
	words *i18n.Words
}

func newApp(t testing.TB) *app {
	store := spacetest.New(t)
	return &app{t, caldav.New(organizer.New()), store, space.New(space.Config{Store: store, Account: "robin", Now: store.Now}), i18n.English()}
}

// A reply is an answer of the door; a refusal has its precondition as its body.
type reply struct {
	*httptest.ResponseRecorder
	t testing.TB
}

// ask sends a request; headers are names and values by turns.
func (a *app) ask(method, target, body string, headers ...string) reply {
	r := httptest.NewRequestWithContext(a.t.Context(), method, (&url.URL{Path: target}).EscapedPath(), strings.NewReader(body))
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	w := httptest.NewRecorder()
	err := a.door.Serve(caldav.Call{W: w, R: r, Login: "robin", FullName: "Robin <Test>", Files: a.files, Words: a.words})
	if err != nil && w.Body.Len() > 0 {
		a.t.Errorf("%s %s: %v behind an answer", method, target, err)
	}
	if refusal, ok := errors.AsType[*davxml.Refusal](err); ok {
		w.Code = refusal.Status
		w.Body.WriteString(refusal.Condition)
	} else if err != nil {
		w.Code = space.Explain(err).Status
	}
	return reply{w, a.t}
}

// is insists on a status, and on pieces of the body.
func (r reply) is(code int, pieces ...string) reply {
	r.t.Helper()
	if r.Code != code {
		r.t.Fatalf("got %d, want %d: %.2000s", r.Code, code, r.Body)
	}
	for _, p := range pieces {
		if !strings.Contains(r.Body.String(), p) {
			r.t.Errorf("no %s in %.3000s", p, r.Body)
		}
	}
	return r
}

func (r reply) etag() string { return r.Header().Get("ETag") }

func (r reply) document() *davxml.Element {
	r.t.Helper()
	e, err := davxml.Read(httptest.NewRequest("REPORT", "/", strings.NewReader(r.is(http.StatusMultiStatus).Body.String())))
	if err != nil || !e.Is(davxml.DAV, "multistatus") {
		r.t.Fatalf("%v: %s", err, r.Body)
	}
	return e
}

func hrefOf(response *davxml.Element) string {
	href, _ := url.PathUnescape(response.Child(davxml.DAV, "href").Text())
	return href
}

// names returns the last names of the responses, each with its status if it has one of its own.
func (r reply) names() string {
	r.t.Helper()
	var all []string
	for _, e := range r.document().All(davxml.DAV, "response") {
		all = append(all, path.Base(hrefOf(e)))
		if status := strings.Fields(e.Child(davxml.DAV, "status").Text()); len(status) > 1 {
			all[len(all)-1] += "=" + status[1]
		}
	}
	return strings.Join(all, " ")
}

// prop returns a property that was found: its text, or else what it has in it, with spaces between.
func (r reply) prop(href, local string) string {
	r.t.Helper()
	for _, e := range r.document().All(davxml.DAV, "response") {
		found := e.Child(davxml.DAV, "propstat")
		for _, p := range found.Child(davxml.DAV, "prop").Elements() {
			if hrefOf(e) == href && p.Name.Local == local && strings.Contains(found.Child(davxml.DAV, "status").Text(), "200") {
				return inside(p)
			}
		}
	}
	return "(none)"
}

func inside(e *davxml.Element) string {
	all := []string{e.Text()}
	for _, c := range e.Children {
		if more := inside(c) + c.Attr("name") + c.Attr("version"); more != "" {
			all = append(all, more)
		} else {
			all = append(all, c.Name.Local)
		}
	}
	return strings.TrimSpace(strings.Join(all, " "))
}

func (r reply) token() string { return r.document().Child(davxml.DAV, "sync-token").Text() }

func equal[T any](t testing.TB, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

// document returns one in which DAV needs no prefix, and C, R, S and A are CalDAV, CardDAV, and Apple's two.
func document(top, inner string) string {
	return `<?xml version="1.0" encoding="UTF-8"?><` + top + ` xmlns="DAV:" xmlns:C="` + davxml.CalDAV + `" xmlns:R="` + davxml.CardDAV +
		`" xmlns:S="` + davxml.CalServer + `" xmlns:A="` + davxml.AppleICal + `">` + inner + "</" + top + ">"
}

func props(names string) string {
	return "<prop><" + strings.Join(strings.Fields(names), "/><") + "/></prop>"
}

func (a *app) propfind(target, depth, names string) reply {
	return a.ask("PROPFIND", target, document("propfind", props(names)), "Depth", depth)
}

func (a *app) proppatch(target, set string) reply {
	return a.ask("PROPPATCH", target, document("propertyupdate", "<set><prop>"+set+"</prop></set>"))
}

func (a *app) report(target, name, inner string) reply {
	return a.ask("REPORT", target, document(name, inner), "Depth", "1")
}

func (a *app) sync(target, token string) reply {
	return a.report(target, "sync-collection", "<sync-token>"+token+"</sync-token><sync-level>1</sync-level>"+props("getcontenttype getetag"))
}

func (a *app) multiget(names ...string) reply {
	return a.report(personal, "C:calendar-multiget", props("getetag C:calendar-data")+"<href>"+personal+strings.Join(names, "</href><href>"+personal)+"</href>")
}

func (a *app) query(filter string) reply {
	return a.report(personal, "C:calendar-query", props("getetag")+`<C:filter><C:comp-filter name="VCALENDAR">`+filter+"</C:comp-filter></C:filter>")
}

// add puts a new item, and returns its ETag.
func (a *app) add(target, file string) string {
	a.t.Helper()
	return a.ask("PUT", target, file, "If-None-Match", "*").is(http.StatusCreated).etag()
}

func entry(kind, uid string, lines ...string) string {
	return strings.Join(slices.Concat([]string{"BEGIN:VCALENDAR", "VERSION:2.0", "BEGIN:" + kind, "UID:" + uid}, lines, []string{"END:" + kind, "END:VCALENDAR", ""}), "\r\n")
}

func event(uid, title string) string {
	return entry("VEVENT", uid, "DTSTART:20260325T100000Z", "SUMMARY:"+title)
}

func card(uid string, lines ...string) string {
	return "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:" + uid + "\r\n" + strings.Join(lines, "\r\n") + "\r\nEND:VCARD\r\n"
}

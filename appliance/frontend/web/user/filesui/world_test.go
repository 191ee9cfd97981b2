package filesui

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/jpeg"
	"io"
	"log/slog"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// world is the pages over spaces in memory, with no circle around them.
type world struct {
	t      testing.TB
	pages  *Pages
	site   *page.Site
	stores map[string]*spacetest.Store
}

// ada returns a new world, and a browser at which Ada is logged in.
func ada(t *testing.T) (*world, *browser) {
	t.Helper()
	w := &world{t: t, stores: map[string]*spacetest.Store{}}
	w.pages = New(Config{Spaces: w, People: w, Status: w, Ran: time.Now})
	t.Cleanup(w.pages.Close)
	var err error
	w.site, err = page.New(page.Config{
		Circle: w, Names: func() []string { return nil }, Domain: func() string { return "" },
		Logger: slog.New(slog.DiscardHandler), Now: time.Now, Ran: time.Now, Languages: i18n.All(),
	}, Templates, os.DirFS("../..")) // web has the page that says what went wrong
	if err != nil {
		t.Fatal(err)
	}
	return w, w.loggedIn("ada")
}

func (w *world) Claimed() bool         { return true }
func (w *world) Roster() *roster.State { return nil }

func (w *world) Accounts() ([]circlestate.Account, error) {
	return []circlestate.Account{{ID: idOf("ada"), Name: "ada", FullName: "Ada Brown"}}, nil
}

func (w *world) Report(context.Context) (status.Report, error) { return status.Report{}, nil }

func (w *world) RoomMade(ident.AccountID, *i18n.Words, int) ([]status.Line, error) { return nil, nil }

func (w *world) Space(_ context.Context, id ident.AccountID, name string) (*space.FS, error) {
	if id != idOf(name) {
		return nil, space.ErrNotFound
	}
	return space.New(space.Config{Store: w.store(name), Account: id}), nil
}

func idOf(login string) ident.AccountID { return ident.AccountID(fmt.Sprintf("%016x", login)) }

func (w *world) store(name string) *spacetest.Store {
	s := w.stores[name]
	if s == nil {
		s = spacetest.New(w.t)
		s.Houses = 2
		w.stores[name] = s
	}
	return s
}

// browser is that of somebody who is logged in: it keeps cookies and follows redirects.
type browser struct {
	t       testing.TB
	server  *http.ServeMux
	cookies map[string]string
	path    string // where it is
}

func (w *world) loggedIn(login string) *browser {
	b := &browser{t: w.t, server: http.NewServeMux(), cookies: map[string]string{}}
	for pattern, fn := range w.pages.Routes() {
		b.server.HandleFunc(pattern, func(answer http.ResponseWriter, r *http.Request) {
			q := w.site.Request(answer, r)
			q.Who = account.Session{Account: idOf(login), Name: login}
			q.Run(fn)
		})
	}
	return b
}

func (b *browser) do(r *http.Request) *http.Response {
	for name, value := range b.cookies {
		r.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	answer := httptest.NewRecorder()
	b.server.ServeHTTP(answer, r)
	res := answer.Result()
	for _, c := range res.Cookies() {
		b.cookies[c.Name] = c.Value
	}
	return res
}

// follow returns the text and the status of the page that a request leads to.
func (b *browser) follow(r *http.Request) (string, int) {
	b.path = r.RequestURI
	res := b.do(r)
	if res.StatusCode == http.StatusSeeOther {
		return b.get(res.Header.Get("Location"))
	}
	return b.body(res), res.StatusCode
}

func (b *browser) get(path string) (string, int) {
	return b.follow(httptest.NewRequest("GET", path, nil))
}

func (b *browser) send(path, kind string, body io.Reader) (string, int) {
	r := httptest.NewRequest("POST", path, body)
	r.Header.Set("Content-Type", kind)
	return b.follow(r)
}

func (b *browser) body(res *http.Response) string {
	text, err := io.ReadAll(res.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return string(text)
}

// post sends a form as a browser does, and returns the page that follows.
func (b *browser) post(path string, pairs ...string) (string, int) {
	values := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		values.Add(pairs[i], pairs[i+1])
	}
	return b.send(path, "application/x-www-form-urlencoded", strings.NewReader(values.Encode()))
}

// upload sends files, given as pairs of name and content.
func (b *browser) upload(path, field string, pairs ...string) (string, int) {
	var body bytes.Buffer
	mw := multipart.NewWriter(&body)
	for i := 0; i+1 < len(pairs); i += 2 {
		part, err := mw.CreateFormFile(field, pairs[i])
		if err != nil {
			b.t.Fatal(err)
		}
		io.WriteString(part, pairs[i+1])
	}
	mw.Close()
	return b.send(path, mw.FormDataContentType(), &body)
}

// has reports what a page lacks of what it should say.
func has(t *testing.T, body string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(body, want) {
			main := body[max(0, strings.Index(body, "<main")):]
			main = main[:min(len(main), 1500)]
			t.Errorf("the page lacks %q:\n%s", want, main)
		}
	}
}

func aPicture() string {
	var b strings.Builder
	jpeg.Encode(&b, image.NewGray(image.Rect(0, 0, 480, 320)), nil) // into memory it never fails
	return b.String()
}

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

// testEnv runs the file pages on in-memory spaces, without a circle.
type testEnv struct {
	t      testing.TB
	pages  *Pages
	site   *page.Renderer
	stores map[string]*spacetest.Store
}

// newEnvWithBrowser returns a new test environment, and a browser in which Ada is logged in.
func newEnvWithBrowser(t *testing.T) (*testEnv, *testBrowser) {
	t.Helper()
	w := &testEnv{t: t, stores: map[string]*spacetest.Store{}}
	w.pages = New(Config{Spaces: w, Accounts: w, Status: w, MonotonicNow: time.Now})
	t.Cleanup(w.pages.Close)
	var err error
	w.site, err = page.New(page.Config{
		Circle: w, HostNames: func() []string { return nil }, PublicDomain: func() string { return "" },
		Logger: slog.New(slog.DiscardHandler), Now: time.Now, MonotonicNow: time.Now, Languages: i18n.Languages(),
	}, Templates, os.DirFS("../..")) // package web has the template of the error page
	if err != nil {
		t.Fatal(err)
	}
	return w, w.newBrowser("ada")
}

func (w *testEnv) IsClaimed() bool       { return true }
func (w *testEnv) Roster() *roster.State { return nil }

func (w *testEnv) Accounts() ([]circlestate.Account, error) {
	return []circlestate.Account{{ID: testAccountID("ada"), LoginName: "ada", FullName: "Ada Brown"}}, nil
}

func (w *testEnv) Report(context.Context) (status.Report, error) { return status.Report{}, nil }

func (w *testEnv) EarlyPurgeEvents(ident.AccountID, *i18n.Translator, int) ([]status.EventLine, error) {
	return nil, nil
}

func (w *testEnv) Space(_ context.Context, id ident.AccountID, name string) (*space.FS, error) {
	if id != testAccountID(name) {
		return nil, space.ErrNotFound
	}
	return space.New(space.Config{Store: w.storeFor(name), Account: id}), nil
}

func testAccountID(login string) ident.AccountID { return ident.AccountID(fmt.Sprintf("%016x", login)) }

func (w *testEnv) storeFor(name string) *spacetest.Store {
	s := w.stores[name]
	if s == nil {
		s = spacetest.New(w.t)
		s.DurableCopies = 2
		w.stores[name] = s
	}
	return s
}

// testBrowser is the browser of a logged-in user. It stores cookies and follows redirects.
type testBrowser struct {
	t           testing.TB
	server      *http.ServeMux
	cookies     map[string]string
	currentPath string // URL of the last request
}

func (w *testEnv) newBrowser(login string) *testBrowser {
	b := &testBrowser{t: w.t, server: http.NewServeMux(), cookies: map[string]string{}}
	for pattern, fn := range w.pages.Routes().Authenticated {
		b.server.HandleFunc(pattern, func(rw http.ResponseWriter, r *http.Request) {
			q := w.site.NewRequest(rw, r)
			q.User = account.Session{Account: testAccountID(login), LoginName: login}
			q.Serve(fn)
		})
	}
	return b
}

func (b *testBrowser) do(r *http.Request) *http.Response {
	for name, value := range b.cookies {
		r.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	rw := httptest.NewRecorder()
	b.server.ServeHTTP(rw, r)
	res := rw.Result()
	for _, c := range res.Cookies() {
		b.cookies[c.Name] = c.Value
	}
	return res
}

// doAndFollow sends r and follows redirects. It returns the body and the status code of the final
// page.
func (b *testBrowser) doAndFollow(r *http.Request) (string, int) {
	b.currentPath = r.RequestURI
	res := b.do(r)
	if res.StatusCode == http.StatusSeeOther {
		return b.get(res.Header.Get("Location"))
	}
	return b.readBody(res), res.StatusCode
}

func (b *testBrowser) get(path string) (string, int) {
	return b.doAndFollow(httptest.NewRequest("GET", path, nil))
}

func (b *testBrowser) postRaw(path, contentType string, body io.Reader) (string, int) {
	r := httptest.NewRequest("POST", path, body)
	r.Header.Set("Content-Type", contentType)
	return b.doAndFollow(r)
}

func (b *testBrowser) readBody(res *http.Response) string {
	text, err := io.ReadAll(res.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return string(text)
}

// post submits a form as a browser does, and returns the resulting page.
func (b *testBrowser) post(path string, pairs ...string) (string, int) {
	values := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		values.Add(pairs[i], pairs[i+1])
	}
	return b.postRaw(path, "application/x-www-form-urlencoded", strings.NewReader(values.Encode()))
}

// upload uploads files, which are given as pairs of name and content.
func (b *testBrowser) upload(path, field string, pairs ...string) (string, int) {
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
	return b.postRaw(path, mw.FormDataContentType(), &body)
}

// wantText reports a test error for each of the texts that the page does not contain.
func wantText(t *testing.T, body string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(body, want) {
			main := body[max(0, strings.Index(body, "<main")):]
			main = main[:min(len(main), 1500)]
			t.Errorf("the page lacks %q:\n%s", want, main)
		}
	}
}

func testJPEG() string {
	var b strings.Builder
	jpeg.Encode(&b, image.NewGray(image.Rect(0, 0, 480, 320)), nil) // never fails, because it writes to memory
	return b.String()
}

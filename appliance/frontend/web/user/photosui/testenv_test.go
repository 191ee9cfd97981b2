package photosui

import (
	"bytes"
	"context"
	"fmt"
	"html"
	"io"
	"log/slog"
	"maps"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/media/phototest"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// testEnv runs the photo pages on in-memory spaces, without a circle.
type testEnv struct {
	t      testing.TB
	pages  *Pages
	site   *page.Renderer
	stores map[string]*spacetest.Store
}

// newTestEnv returns a new test environment and a browser in which the user Ada is logged in.
func newTestEnv(t testing.TB) (*testEnv, *testBrowser) {
	t.Helper()
	w := &testEnv{t: t, stores: map[string]*spacetest.Store{}}
	w.pages = &Pages{Library: photos.New(photos.Config{}), Spaces: w, Files: filesui.New(filesui.Config{Spaces: w, Accounts: w, Status: w, MonotonicNow: time.Now})}
	t.Cleanup(w.pages.Files.Close)
	var err error
	w.site, err = page.New(page.Config{
		Circle: w, HostNames: func() []string { return nil }, PublicDomain: func() string { return "" },
		Logger: slog.New(slog.DiscardHandler), Now: time.Now, MonotonicNow: time.Now, Languages: i18n.Languages(),
	}, Templates, filesui.Templates, os.DirFS("../..")) // package web has the error page template
	if err != nil {
		t.Fatal(err)
	}
	return w, w.newBrowser("ada")
}

func (w *testEnv) IsClaimed() bool       { return true }
func (w *testEnv) Roster() *roster.State { return nil }

func (w *testEnv) Accounts() ([]circlestate.Account, error) {
	return []circlestate.Account{{ID: accountIDFor("ada"), LoginName: "ada", FullName: "Ada Brown"}}, nil
}

func (w *testEnv) Report(context.Context) (status.Report, error) { return status.Report{}, nil }

func (w *testEnv) EarlyPurgeEvents(ident.AccountID, *i18n.Translator, int) ([]status.EventLine, error) {
	return nil, nil
}

func (w *testEnv) Space(_ context.Context, id ident.AccountID, name string) (*space.FS, error) {
	if id != accountIDFor(name) {
		return nil, space.ErrNotFound
	}
	return space.New(space.Config{Store: w.storeFor(name), Account: id}), nil
}

func accountIDFor(login string) ident.AccountID { return ident.AccountID(fmt.Sprintf("%016x", login)) }

func (w *testEnv) storeFor(name string) *spacetest.Store {
	s := w.stores[name]
	if s == nil {
		s = spacetest.New(w.t)
		s.DurableCopies = 2
		w.stores[name] = s
	}
	return s
}

// testBrowser simulates the browser of a logged-in user. It follows redirects.
type testBrowser struct {
	t          testing.TB
	server     *http.ServeMux
	currentURL string // the current URL
}

func (w *testEnv) newBrowser(login string) *testBrowser {
	b := &testBrowser{t: w.t, server: http.NewServeMux()}
	routes := w.pages.Routes().Authenticated
	maps.Copy(routes, w.pages.Files.Routes().Authenticated)
	for pattern, fn := range routes {
		b.server.HandleFunc(pattern, func(rec http.ResponseWriter, r *http.Request) {
			q := w.site.NewRequest(rec, r)
			q.User = account.Session{Account: accountIDFor(login), LoginName: login}
			q.Serve(fn)
		})
	}
	return b
}

func (b *testBrowser) do(r *http.Request) *http.Response {
	rec := httptest.NewRecorder()
	b.server.ServeHTTP(rec, r)
	return rec.Result()
}

// doAndFollow sends r, follows any redirects, and returns the body and status code of the final
// page.
func (b *testBrowser) doAndFollow(r *http.Request) (string, int) {
	b.currentURL = r.RequestURI
	res := b.do(r)
	if res.StatusCode == http.StatusSeeOther {
		to, _, _ := strings.Cut(res.Header.Get("Location"), "#")
		return b.get(to)
	}
	return b.readBody(res), res.StatusCode
}

func (b *testBrowser) get(path string) (string, int) {
	return b.doAndFollow(httptest.NewRequest("GET", path, nil))
}

func (b *testBrowser) postBody(path, contentType string, body io.Reader) (string, int) {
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

// postForm submits a form, given as name-value pairs, and returns the resulting page.
func (b *testBrowser) postForm(path string, pairs ...string) (string, int) {
	values := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		values.Add(pairs[i], pairs[i+1])
	}
	return b.postBody(path, "application/x-www-form-urlencoded", strings.NewReader(values.Encode()))
}

// uploadFiles uploads files, given as pairs of name and content.
func (b *testBrowser) uploadFiles(path, field string, pairs ...string) (string, int) {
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
	return b.postBody(path, mw.FormDataContentType(), &body)
}

// assertContains reports an error for each of wants that body does not contain.
func assertContains(t *testing.T, body string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(body, want) {
			main := body[max(0, strings.Index(body, "<main")):]
			main = main[:min(len(main), 1500)]
			t.Errorf("the page lacks %q:\n%s", want, main)
		}
	}
}

// adaFS returns Ada's view of her own space.
func (w *testEnv) adaFS() *space.FS {
	return space.New(space.Config{Store: w.storeFor("ada"), Account: accountIDFor("ada")})
}

// writeFile writes a file to Ada's space.
func (w *testEnv) writeFile(path string, content []byte) {
	w.t.Helper()
	dir, _ := space.Split(path)
	_, err := w.adaFS().EnsureFolder(w.t.Context(), dir)
	if err == nil {
		_, err = w.adaFS().Put(w.t.Context(), path, bytes.NewReader(content), space.PutOptions{})
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

// hasFile reports whether Ada's space has a file at path.
func (w *testEnv) hasFile(path string) bool {
	_, err := w.adaFS().Stat(w.t.Context(), path)
	return err == nil
}

// addPhotos adds n photos to Ada's space, one for every three hours before 2026, and returns their
// paths, newest first. The files contain no metadata, so their dates come from their names.
func (w *testEnv) addPhotos(n int) (paths []string) {
	for i := range n {
		at := time.Date(2025, 12, 31, 12, 0, 0, 0, time.UTC).Add(-3 * time.Hour * time.Duration(i))
		paths = append(paths, at.Format("/Photos/2006/01/IMG_20060102_150405.jpg"))
		w.writeFile(paths[i], []byte(paths[i]))
	}
	return paths
}

// gridPaths returns the paths of the photos in the grid of a page.
func gridPaths(body string) (paths []string) {
	for _, m := range regexp.MustCompile(`<li [^>]*><a href="/photo/ada([^"?]*)`).FindAllStringSubmatch(body, -1) {
		path, _ := url.PathUnescape(html.UnescapeString(m[1]))
		paths = append(paths, path)
	}
	return paths
}

// linkTarget returns the target of the link that has the given attribute, or "" if there is no such
// link.
func linkTarget(body, attribute string) string {
	if m := regexp.MustCompile(regexp.QuoteMeta(attribute) + ` href="([^"]*)"`).FindStringSubmatch(body); m != nil {
		return html.UnescapeString(m[1])
	}
	return ""
}

// submitUndo submits the undo form in the flash message of a page and returns the resulting page.
func (b *testBrowser) submitUndo(body string) string {
	b.t.Helper()
	_, form, _ := strings.Cut(body, `<div class="note`)
	form, _, _ = strings.Cut(form, "</form>")
	var pairs []string
	for _, m := range regexp.MustCompile(`name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(form, -1) {
		pairs = append(pairs, m[1], html.UnescapeString(m[2]))
	}
	body, _ = b.postForm("/photos/several", pairs...)
	return body
}

// testJPEG returns a JPEG that was taken at noon on the given day. Each seed produces different
// bytes.
func testJPEG(seed int, day string) []byte {
	when, _ := time.Parse(time.DateTime, day+" 12:00:00")
	return phototest.Photo{Seed: seed, TakenAt: when}.JPEG()
}

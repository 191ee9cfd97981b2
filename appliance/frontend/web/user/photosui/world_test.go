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

// world is the pages over spaces in memory, with no circle around them.
type world struct {
	t      testing.TB
	pages  *Pages
	site   *page.Site
	stores map[string]*spacetest.Store
}

// ada returns a new world, and a browser at which Ada is logged in.
func ada(t testing.TB) (*world, *browser) {
	t.Helper()
	w := &world{t: t, stores: map[string]*spacetest.Store{}}
	w.pages = &Pages{Library: photos.New(photos.Config{}), Spaces: w, Files: filesui.New(filesui.Config{Spaces: w, People: w, Status: w, Ran: time.Now})}
	t.Cleanup(w.pages.Files.Close)
	var err error
	w.site, err = page.New(page.Config{
		Circle: w, Names: func() []string { return nil }, Domain: func() string { return "" },
		Logger: slog.New(slog.DiscardHandler), Now: time.Now, Ran: time.Now, Languages: i18n.All(),
	}, Templates, filesui.Templates, os.DirFS("../..")) // web has the page that says what went wrong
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

// browser is that of somebody who is logged in: it follows redirects.
type browser struct {
	t      testing.TB
	server *http.ServeMux
	path   string // where it is
}

func (w *world) loggedIn(login string) *browser {
	b := &browser{t: w.t, server: http.NewServeMux()}
	routes := w.pages.Routes()
	maps.Copy(routes, w.pages.Files.Routes())
	for pattern, fn := range routes {
		b.server.HandleFunc(pattern, func(answer http.ResponseWriter, r *http.Request) {
			q := w.site.Request(answer, r)
			q.Who = account.Session{Account: idOf(login), Name: login}
			q.Run(fn)
		})
	}
	return b
}

func (b *browser) do(r *http.Request) *http.Response {
	answer := httptest.NewRecorder()
	b.server.ServeHTTP(answer, r)
	return answer.Result()
}

// follow returns the text and the status of the page that a request leads to.
func (b *browser) follow(r *http.Request) (string, int) {
	b.path = r.RequestURI
	res := b.do(r)
	if res.StatusCode == http.StatusSeeOther {
		to, _, _ := strings.Cut(res.Header.Get("Location"), "#")
		return b.get(to)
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

// fs is Ada's own view of her files.
func (w *world) fs() *space.FS {
	return space.New(space.Config{Store: w.store("ada"), Account: idOf("ada")})
}

// put gives Ada a file.
func (w *world) put(path string, content []byte) {
	w.t.Helper()
	dir, _ := space.Split(path)
	_, err := w.fs().ArriveFolder(w.t.Context(), dir)
	if err == nil {
		_, err = w.fs().Put(w.t.Context(), path, bytes.NewReader(content), space.PutOptions{})
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

// holds reports whether Ada has a file.
func (w *world) holds(path string) bool {
	_, err := w.fs().Stat(w.t.Context(), path)
	return err == nil
}

// fill gives Ada n photos, one every three hours before 2026, and returns their paths, the newest first.
// Their bytes tell nothing.
func (w *world) fill(n int) (paths []string) {
	for i := range n {
		at := time.Date(2025, 12, 31, 12, 0, 0, 0, time.UTC).Add(-3 * time.Hour * time.Duration(i))
		paths = append(paths, at.Format("/Photos/2006/01/IMG_20060102_150405.jpg"))
		w.put(paths[i], []byte(paths[i]))
	}
	return paths
}

// shown returns the paths of the photos in the rows of a page.
func shown(body string) (paths []string) {
	for _, m := range regexp.MustCompile(`<li [^>]*><a href="/photo/ada([^"?]*)`).FindAllStringSubmatch(body, -1) {
		path, _ := url.PathUnescape(html.UnescapeString(m[1]))
		paths = append(paths, path)
	}
	return paths
}

// linked returns where the link with an attribute leads, empty when there is none.
func linked(body, attribute string) string {
	if m := regexp.MustCompile(regexp.QuoteMeta(attribute) + ` href="([^"]*)"`).FindStringSubmatch(body); m != nil {
		return html.UnescapeString(m[1])
	}
	return ""
}

// undoes sends the form of a page's note.
func (b *browser) undoes(body string) string {
	b.t.Helper()
	_, form, _ := strings.Cut(body, `<div class="note`)
	form, _, _ = strings.Cut(form, "</form>")
	var pairs []string
	for _, m := range regexp.MustCompile(`name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(form, -1) {
		pairs = append(pairs, m[1], html.UnescapeString(m[2]))
	}
	body, _ = b.post("/photos/several", pairs...)
	return body
}

// shot returns a JPEG of a day at noon; each seed gives other bytes.
func shot(seed int, day string) []byte {
	when, _ := time.Parse(time.DateTime, day+" 12:00:00")
	return phototest.Photo{Seed: seed, When: when}.JPEG()
}

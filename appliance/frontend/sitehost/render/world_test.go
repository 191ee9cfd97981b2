package render

import (
	"context"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/templates"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

type files = map[string]string

// world is one site in a real catalog, and a press for it.
type world struct {
	testing.TB
	store *spacetest.Store
	maker *space.FS
	press *Press
	visit site.Visit
	// reading is called before each reading of names by the press.
	reading func()
}

func newWorld(t testing.TB, public files) *world {
	w := &world{TB: t, store: spacetest.New(t), reading: func() {}}
	w.maker, w.press = space.New(space.Config{Store: w.store, Account: "maker"}), New(w)
	w.visit = site.Visit{Site: site.Site{ID: 7, Name: "eggs", Title: "Eggs", Audience: circlestate.ForEverybody}, Base: "/~eggs/", Origin: "http://box.test"}
	w.put(site.Public, public)
	return w
}

func (w *world) Shown(site.Site) *space.FS {
	return space.New(space.Config{Store: watched{w.store, w}, ReadOnly: true})
}

type watched struct {
	*spacetest.Store
	w *world
}

func (s watched) Stat(ctx context.Context, p string) (catalog.Entry, error) {
	s.w.reading()
	return s.Store.Stat(ctx, p)
}

func (s watched) List(ctx context.Context, p, from string, limit int) ([]catalog.Entry, error) {
	s.w.reading()
	return s.Store.List(ctx, p, from, limit)
}

func (w *world) must(_ any, err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) put(top string, all files) {
	w.Helper()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		w.must(w.maker.ArriveFolder(w.Context(), path.Dir(top+"/"+name)))
		w.must(w.maker.Put(w.Context(), top+"/"+name, strings.NewReader(all[name]), space.PutOptions{}))
	}
}

func (w *world) move(from, to string) {
	w.Helper()
	w.must(w.maker.Move(w.Context(), from, to, space.MoveOptions{Overwrite: true}))
}

// ServeHTTP is what the gate does for somebody who may see the site.
func (w *world) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	v := w.visit
	v.Path = "/" + strings.TrimPrefix(r.URL.Path, v.Base)
	w.press.ServeSite(out, r, v)
}

type reply struct {
	*httptest.ResponseRecorder
	w    *world
	what string
}

// ask sends a request for an address below the top of the site; headers are pairs of name and value.
func (w *world) ask(method, address string, headers ...string) reply {
	u, err := url.ParseRequestURI(w.visit.Base + address)
	w.must(nil, err)
	r := &http.Request{Method: method, URL: u, Header: http.Header{"Accept": {"text/html"}}}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	out := httptest.NewRecorder()
	w.ServeHTTP(out, r.WithContext(w.Context()))
	return reply{out, w, method + " /" + address}
}

func (w *world) get(address string, headers ...string) reply {
	return w.ask(http.MethodGet, address, headers...)
}

func (r reply) is(status int) reply {
	r.w.Helper()
	if r.Code != status {
		r.w.Errorf("%s: status %d, want %d", r.what, r.Code, status)
	}
	return r
}

// has wants the parts in this order.
func (r reply) has(parts ...string) reply {
	r.w.Helper()
	rest := r.Body.String()
	for _, part := range parts {
		var ok bool
		if _, rest, ok = strings.Cut(rest, part); !ok {
			r.w.Errorf("%s lacks %q in its place:\n%.3000s", r.what, part, r.Body)
			break
		}
	}
	return r
}

func (r reply) lacks(parts ...string) reply {
	r.w.Helper()
	for _, part := range parts {
		if strings.Contains(r.Body.String(), part) {
			r.w.Errorf("%s has %q:\n%.3000s", r.what, part, r.Body)
		}
	}
	return r
}

func (r reply) says(header, want string) reply {
	r.w.Helper()
	if got := strings.Join(r.Header().Values(header), ", "); got != want {
		r.w.Errorf("%s: %s is %q, want %q", r.what, header, got, want)
	}
	return r
}

func (r reply) tag() string { return r.Header().Get("ETag") }

func starterFiles(t testing.TB, id, title string, w *i18n.Words) files {
	t.Helper()
	all := files{}
	from, err := templates.Files(id, title, w)
	if err == nil {
		err = fs.WalkDir(from, ".", func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				var b []byte
				b, err = fs.ReadFile(from, name)
				all[name] = string(b)
			}
			return err
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

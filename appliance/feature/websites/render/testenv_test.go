package render

import (
	"context"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/templatestest"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/i18n"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

type fileContents = map[string]string

// testEnv is one site in a real catalog, together with a Renderer for it.
type testEnv struct {
	testing.TB
	store    *spacetest.Store
	editorFS *space.FS
	renderer *Renderer
	visit    site.Visit
	// beforeRead is called before each Stat or List call of the renderer.
	beforeRead func()
}

func newTestEnv(t testing.TB, public fileContents) *testEnv {
	w := &testEnv{TB: t, store: spacetest.New(t), beforeRead: func() {}}
	w.editorFS, w.renderer = space.New(space.Config{Store: w.store, Account: "maker"}), New(w)
	w.visit = site.Visit{Site: site.Site{ID: 7, Name: "eggs", Title: "Eggs", Audience: circlestate.AudiencePublic}, BasePath: "/~eggs/", Origin: "http://box.test"}
	w.putFiles(site.PublicDir, public)
	return w
}

func (e *testEnv) ReadOnlyView(site.Site) *space.FS {
	return space.New(space.Config{Store: hookedStore{e.store, e}, ReadOnly: true})
}

// hookedStore is a store that calls the beforeRead hook of the test environment.
type hookedStore struct {
	*spacetest.Store
	w *testEnv
}

func (s hookedStore) Stat(ctx context.Context, p string) (catalog.Entry, error) {
	s.w.beforeRead()
	return s.Store.Stat(ctx, p)
}

func (s hookedStore) List(ctx context.Context, p, from string, limit int) ([]catalog.Entry, error) {
	s.w.beforeRead()
	return s.Store.List(ctx, p, from, limit)
}

func (e *testEnv) must(_ any, err error) { e.Helper(); testkit.Must(e, err) }

func (e *testEnv) putFiles(top string, all fileContents) {
	e.Helper()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		e.must(e.editorFS.EnsureFolder(e.Context(), path.Dir(top+"/"+name)))
		e.must(e.editorFS.Put(e.Context(), top+"/"+name, strings.NewReader(all[name]), space.PutOptions{}))
	}
}

func (e *testEnv) move(from, to string) {
	e.Helper()
	e.must(e.editorFS.Move(e.Context(), from, to, space.MoveOptions{Overwrite: true}))
}

// ServeHTTP does what package access does for a visitor who may see the site.
func (e *testEnv) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	v := e.visit
	v.Path = "/" + strings.TrimPrefix(r.URL.Path, v.BasePath)
	e.renderer.ServeSite(out, r, v)
}

// sendRequest sends a request for a path relative to the root of the site. headers are pairs of
// name and value.
func (e *testEnv) sendRequest(method, address string, headers ...string) pagetest.Response {
	u, err := url.ParseRequestURI(e.visit.BasePath + address)
	e.must(nil, err)
	r := &http.Request{Method: method, URL: u, Header: http.Header{"Accept": {"text/html"}}}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	return pagetest.Serve(e.TB, e, r.WithContext(e.Context()))
}

func (e *testEnv) get(address string, headers ...string) pagetest.Response {
	return e.sendRequest(http.MethodGet, address, headers...)
}

func starterFiles(t testing.TB, id, title string, w *i18n.Translator) fileContents {
	t.Helper()
	all := fileContents{}
	from, err := templatestest.RenderAnswered(id, title, w)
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

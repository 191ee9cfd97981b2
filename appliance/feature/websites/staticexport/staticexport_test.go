package staticexport_test

import (
	"context"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/render"
	"redhen/appliance/feature/websites/staticexport"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
)

type testSite struct{ fs *space.FS }

func (s testSite) ReadOnlyView(site.Site) *space.FS { return s.fs }

// RoundTrip responds as a box does for a site below /top/.
func (s testSite) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	render.New(s).ServeSite(w, r, site.Visit{Path: strings.TrimPrefix(r.URL.Path, "/top"), BasePath: "/top/"})
	resp := w.Result()
	resp.Request = r
	return resp, nil
}

func TestExport_RewritesLinksToRelativeFiles(t *testing.T) {
	s, dir := testSite{space.New(space.Config{Store: spacetest.New(t), Account: "ada"})}, t.TempDir()
	var names []string
	for name, text := range map[string]string{
		"index.md": "# Eggs\n\nSee [when](open/hours).", "a b.png": "picture", "_private.md": "secret", "open/hours.md": "# At six",
		"soon.md": "---\ndraft: true\n---\nsecret", "hugo.html": `<link href="/open/look.css" integrity="x" crossorigin>`,
		"open/look.css":   `p{background:url("/a%20b.png")}`,
		"open/index.html": `<P>Grüße <a href="/">a</a><a href='hours.md#six'>b</a><img srcset="../a%20b.png 2x"><A HREF=gone><a href="//hens.example/">`,
	} {
		in, _ := space.Split(site.PublicDir + "/" + name)
		if _, err := s.fs.EnsureFolder(t.Context(), in); err != nil {
			t.Fatal(err)
		}
		if _, err := s.fs.Put(t.Context(), site.PublicDir+"/"+name, strings.NewReader(text), space.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		names = append(names, name)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	missing := staticexport.Source{BasePath: "/top/", Fetch: func(_ context.Context, method, name string) (*http.Response, error) {
		to := &url.URL{Scheme: "http", Host: "box", Path: "/top/" + name}
		return (&http.Client{Transport: s}).Do(&http.Request{Method: method, URL: to, Header: http.Header{"Accept": {"text/html"}}})
	}}.Export(t.Context(), root, names)
	read := func(name string) string { b, _ := fs.ReadFile(root.FS(), name); return string(b) }
	for name, want := range map[string]string{
		"soon.md": "", "soon.html": "", "hugo.html": `<link href="open/look.css">`,
		"a b.png": "picture", "_private.html": "", "open/look.css": `p{background:url("../a%20b.png")}`,
		"open/index.html": "\ufeff" + `<P>Grüße <a href="../index.html">a</a><a href="hours.html#six">b</a><img srcset="../a%20b.png 2x"><A HREF=gone><a href="//hens.example/">`,
	} {
		if diff := cmp.Diff(want, read(name)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
	if page := read("index.html"); len(missing) > 0 || !strings.Contains(page, `href="open/hours.html"`) || strings.Contains(page, `href="/top`) {
		t.Errorf("missing: %v\n%s", missing, page)
	}
	if page := read("open/hours.html"); !strings.Contains(page, `href="../_style.css`) || read("_style.css") == "" {
		t.Errorf("a page without its style:\n%s", page)
	}
}

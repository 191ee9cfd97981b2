package docs

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// get sends a request to the manual. header alternates the names and values of its headers.
func get(method, target string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, nil)
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	w := httptest.NewRecorder()
	next := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	WithManual(next).ServeHTTP(w, r)
	return w
}

func mustLoad(t *testing.T) *parsedManual {
	t.Helper()
	l, err := loadManual()
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// Links to source files outside the manual are checked by TestReferences_NamedFilesExist.
func TestLinks_LeadToExistingPagesAndSections(t *testing.T) {
	l, linked := mustLoad(t), map[string]bool{}
	for _, p := range l.pages {
		for _, target := range p.linkTargets {
			path, fragment, _ := strings.Cut(target, "#")
			linked[path] = true
			if w := get("GET", path); w.Code != http.StatusOK || fragment != "" && !strings.Contains(w.Body.String(), ` id="`+fragment+`"`) {
				t.Errorf("%s links to %s, which does not exist", p.URLPath, target)
			}
		}
	}
	images, _ := fs.Glob(embeddedManualFiles, "images/*")
	for _, name := range images {
		if !linked[URLPrefix+name] && name != "images/hen.svg" {
			t.Errorf("no page shows %s", name)
		}
	}
}

func TestContents_ListEveryPage(t *testing.T) {
	l := mustLoad(t)
	for path, p := range l.pages {
		lists := func(c chapter) bool {
			return slices.ContainsFunc(c.Links, func(l link) bool { return l.URLPath == path })
		}
		if !p.IsIndex() && !slices.ContainsFunc(l.pages[p.Edition.IndexPath].chapters, lists) {
			t.Errorf("README.md does not list %s", path)
		}
	}
}

func TestWithManual_RoutesRequests(t *testing.T) {
	for _, c := range []struct {
		method, target string
		code           int
		text           string
	}{
		{"GET", "/help/", 200, "<h1"},
		{"GET", "/help", 302, "/help/"},
		{"GET", "/help/operator/network", 200, "4717"},
		{"GET", "/help/operator/network.md", 200, "4717"},
		{"GET", "/help/ARCHITECTURE", 200, "(raftnode/DESIGN.md in the source)"},
		{"GET", "/help/manual.css", 200, "--paper"},
		{"GET", "/help/nothing", 404, "no such page"},
		{"GET", "/help/layout.html", 404, "no such page"},
		{"GET", "/help/images/", 404, "no such page"},
		{"GET", "/help/images/../layout.html", 404, "no such page"},
		{"GET", "/help/?q=STOLEN+box", 200, `class="result"><a href="/help/`},
		{"GET", "/help/?q=%3Cxqz%3E%ff", 200, "Nothing was found for “&lt;xqz&gt;"},
		{"GET", "/help/?q=ryption", 200, "Nothing was found"},
		{"GET", "/help/?q=--", 200, "Nothing was found"},
		{"POST", "/help/", http.StatusTeapot, ""},
		{"GET", "/helper", http.StatusTeapot, ""},
	} {
		if w := get(c.method, c.target); w.Code != c.code || !strings.Contains(w.Body.String(), c.text) {
			t.Errorf("%s %s: status %d, want %d and the text %q", c.method, c.target, w.Code, c.code, c.text)
		}
	}
}

// The rule is that of https://github.com/Flet/github-slugger, which imitates GitHub.
func TestHeadingID_MatchesGitHub(t *testing.T) {
	for title, want := range map[string]string{
		"Ports and NAT": "ports-and-nat", "redhen.toml": "redhentoml", "GET /v1/box": "get-v1box", "What's new?": "whats-new", "snake_case and Wi-Fi": "snake_case-and-wi-fi",
	} {
		if got := headingID(title); got != want {
			t.Errorf("%q: %q, want %q", title, got, want)
		}
	}
}

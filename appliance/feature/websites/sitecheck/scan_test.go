package sitecheck

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

func scanWithHomePage(t *testing.T, page string) Report {
	files := map[string]string{"index.html": page, "css/a.css": "", "a.js": "", "posts/index.html": "", "sitemap.xml": "<loc>https://old.example/</loc>"}
	r := Report{}
	if err := r.Scan(site.Site{Name: "eggs", Audience: circlestate.AudiencePublic}, slices.Sorted(maps.Keys(files)), func(name string, _ int64) ([]byte, error) { return []byte(files[name]), nil }); err != nil {
		t.Fatal(err)
	}
	return r
}

var reportsByPage = map[string]Report{
	`<link href="/css/a.css"><script src="/~eggs/a.js"></script><base href="/">About localStorage`: {},
	`<script src="https://cdn.example/npm/a/1/a.js"></script><a href="https://b.example/posts/">`:  {},
	`<script src="webxdc.js"></script><script>localStorage.a = fetch("/a")</script>`:               {},
	`<link rel=stylesheet href=https://example.org/css/a.css>`:                                     {OtherBaseURL: {"https://example.org/"}},
	`<a href="https://old.example/posts/">`:                                                        {OtherBaseURL: {"https://old.example/"}},
	`<script src="/repo/a.js"></script><base href="/app/">`:                                        {OtherBaseURL: {"/app/", "/repo/"}},
	`<script src="/~eggs/_next/static/b.js"></script>`:                                             {},
	`<script src="/_next/static/b.js"></script>`:                                                   {NextJS: {"index.html"}},
	`<script type="module" src="/src/main.tsx"></script>`:                                          {SourceProject: {"index.html"}},
	`<script>navigator.serviceWorker.register("sw.js")</script>`:                                   {Workers: {"index.html"}},
	`<script>localStorage.getItem("theme")</script>`:                                               {Storage: {"index.html"}},
	`<script>addEventListener("popstate", route)</script>`:                                         {Router: {"index.html"}},
	`<button onclick="location.href = '/posts/'">`:                                                 {RootURLs: {"index.html"}},
}

func TestScan_FindsProblems(t *testing.T) {
	for page, want := range reportsByPage {
		if diff := cmp.Diff(want, scanWithHomePage(t, page)); diff != "" {
			t.Errorf("%s:\n%s", page, diff)
		}
	}
}

func TestWarnings_AcceptOwnHostAsBaseURL(t *testing.T) {
	got := Report{OtherBaseURL: {"https://eggs.example/", "https://old.example/"}}.Warnings(i18n.English(), []string{"eggs.example"})
	if len(got) != 1 || !strings.Contains(got[0].Text, "old.example") || strings.Contains(got[0].Text, "eggs.example") {
		t.Errorf("got %v", got)
	}
}

// FuzzScan checks that no page makes the scan fail or the report grow without bound.
func FuzzScan(f *testing.F) {
	for page := range reportsByPage {
		f.Add(page)
	}
	f.Fuzz(func(t *testing.T, page string) {
		if size := scanWithHomePage(t, page).Size(); size > 4*maxBaseURLs*maxURLBytes {
			t.Errorf("the report has %d bytes", size)
		}
	})
}

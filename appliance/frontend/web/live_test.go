package web

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"redhen/provision/pair"
)

// liveOnce returns the first piece that a live address sends.
func (b *browser) liveOnce(path string) string {
	ctx, end := context.WithCancel(b.t.Context())
	answer := flushed{httptest.NewRecorder(), end}
	r := httptest.NewRequest("GET", path, nil).WithContext(ctx)
	r.Host = b.host
	r.AddCookie(&http.Cookie{Name: sessionCookie, Value: b.cookies[sessionCookie]})
	b.w.server.ServeHTTP(answer, r) // ends when the browser leaves, after the first piece
	return answer.Body.String()
}

// TestHousesAreCountedUp: while copies are made, the line under the title and the
// drawing of a file say in how many houses everything is already.
func TestHousesAreCountedUp(t *testing.T) {
	w, b := ada(t)
	w.admit(2, "Oak Street", "Olive", "ben", "Ben Carter")
	b.upload("/files/ada?do=upload", "files", "hens.txt", "red hens")
	w.away[boxKey(2).BoxID()] = true
	has(t, b.liveOnce("/live/kept/ada"), "data: ", "Everything here is in one house: Mill Lane. Offline houses are not counted.")
	has(t, b.liveOnce("/live/where/ada/hens.txt"), "is not in reach", `class="egg"`)
	clear(w.away)
	has(t, b.liveOnce("/live/kept/ada"), "Everything here is in 2 houses")
	if body := b.liveOnce("/live/kept/ben"); len(body) == 0 || w.server.site.Live() != 0 {
		t.Errorf("somebody else’s: %q", body)
	}
}

// Rule: the script of the pages holds no connection: each look is a short request, and what
// the browser has already is not sent again.
func TestALookIsShort(t *testing.T) {
	_, b := ada(t)
	look := func(tag string) *http.Response {
		r := httptest.NewRequest("GET", "/live/home", nil)
		r.Header.Set("Accept", "text/html")
		r.Header.Set("If-None-Match", tag)
		return b.do(r)
	}
	res := look("")
	tag := res.Header.Get("ETag")
	if body := b.body(res); res.StatusCode != http.StatusOK || tag == "" || strings.Contains(body, "data: ") || !strings.Contains(body, "<section") {
		t.Fatalf("%d, tag %s: %s", res.StatusCode, tag, body)
	}
	if again := look(tag); again.StatusCode != http.StatusNotModified {
		t.Errorf("the same again: %d", again.StatusCode)
	}
}

// BenchmarkHome is what a box needs for the first page, and how much a browser loads for
// it: the page, its looks and its script.
func BenchmarkHome(b *testing.B) {
	w := newWorld(b)
	w.found()
	w.admit(2, "Oak Street", "Olive", "ben", "Ben Carter")
	person := w.loggedIn("ada")
	size := 0
	for b.Loop() {
		body, _ := person.get("/")
		size = len(body)
	}
	for _, path := range w.server.site.Assets() {
		body, _ := person.get(path)
		size += len(body)
	}
	b.ReportMetric(float64(size), "bytes")
	b.ReportMetric(float64(b.Elapsed().Milliseconds())/float64(b.N), "ms")
}

// Rule: a page that has become another one is loaded anew, all of it: the new one says whose
// circle this is at its top, and nobody waits for a try that has ended.
func TestAPageThatIsOverLeadsOn(t *testing.T) {
	for name, end := range map[string]struct {
		join func(*world) error
		want string
	}{
		"let in":  {func(w *world) error { w.found(); return nil }, "<span>Riverside</span>"},
		"refused": {func(*world) error { return &pair.Refusal{Code: pair.NameTaken} }, "The circle already has a box"},
	} {
		w := newWorld(t)
		ended := make(chan struct{})
		w.join = func(context.Context, func(pair.Progress)) error { <-ended; return end.join(w) }
		go w.server.Run(t.Context())
		b := w.browser()
		looks := func(live string) *http.Response {
			r := httptest.NewRequest("GET", live, nil)
			r.Header.Set("Accept", "text/html")
			return b.do(r)
		}
		b.post("/join", "house", "Oak Street", "person", "Ben", "password", password, "ticket", aTicket(t, w).Text())
		at := b.path
		if res := looks("/live" + at); res.StatusCode != http.StatusOK {
			t.Errorf("%s, before: %d", name, res.StatusCode)
		}
		close(ended)
		w.waitJoin()
		if res := looks("/live" + at); res.StatusCode != http.StatusSeeOther {
			t.Errorf("%s: %d", name, res.StatusCode)
		}
		body, _ := b.get(at)
		has(t, body, end.want)
		if strings.Contains(body, "data-live") {
			t.Errorf("%s: the page goes on looking", name)
		}
		if res := looks("/live/start"); res.StatusCode == http.StatusSeeOther != w.server.cfg.Circle.Claimed() {
			t.Errorf("%s: the first page of a box: %d", name, res.StatusCode)
		}
	}
}

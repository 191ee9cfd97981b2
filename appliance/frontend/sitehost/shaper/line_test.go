package shaper

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/site"
	"redhen/provision/ident"
)

const (
	tenMbit = 1_250_000
	atHome  = "192.168.1.7:1"
)

func stranger(n int) string { return fmt.Sprintf("198.51.%d.%d:1", 100+n/250, 1+n%250) }

// files answers /SIZE?KIND with so many bytes, and /0 after 25 seconds, as who waits for news.
type files struct{}

func (files) ServeSite(w http.ResponseWriter, r *http.Request, _ site.Visit) {
	size, _ := strconv.Atoi(r.URL.Path[1:])
	if size == 0 {
		<-time.After(25 * time.Second)
	}
	w.Header().Set("Content-Type", r.URL.RawQuery)
	w.Header().Set("Content-Length", strconv.Itoa(size))
	w.Header().Set("ETag", `"1"`)
	w.Write(make([]byte, size))
}

type got struct {
	*httptest.ResponseRecorder
	took time.Duration
}

func request(from, target string) (*httptest.ResponseRecorder, *http.Request) {
	w, r := httptest.NewRecorder(), httptest.NewRequest("GET", target, nil)
	w.Body, r.RemoteAddr = nil, from
	return w, r
}

func get(l *Line, from, target string, who ident.AccountID) got {
	w, r := request(from, target)
	begun := time.Now()
	l.Sites(files{}).ServeSite(w, r, site.Visit{Who: who})
	return got{w, time.Since(begun)}
}

func given(rate int64) Config { return Config{Sends: func() int64 { return rate }} }

func about(d time.Duration, seconds float64) bool {
	return d.Seconds() > seconds*0.9 && d.Seconds() < seconds*1.1
}

// Rule: the visitors of links and sites get half of the line together, and all get their page.
func TestOneShareForAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, begun := New(given(tenMbit)), time.Now()
		var all sync.WaitGroup
		for n := range 120 {
			all.Go(func() {
				if g := get(l, stranger(n), "/100000", ""); g.Code != 200 {
					t.Errorf("visitor %d: %d", n, g.Code)
				}
			})
		}
		all.Go(func() {
			w, r := request(stranger(200), "/")
			link, _ := l.Pace(w, r, func() error { return nil })
			link.Write(make([]byte, 3_000_000))
		})
		synctest.Wait()
		if g := get(l, atHome, "/3000000?video/mp4", ""); g.took != 0 {
			t.Errorf("somebody at home waited %v", g.took)
		}
		if all.Wait(); !about(time.Since(begun), 24) {
			t.Errorf("15 MB took %v, want 24 s", time.Since(begun))
		}
	})
}

// Rule: a film runs at 4 Mbit/s after a quick start, and the fourth is told in words that the box is busy.
func TestThreeFilms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(given(100 * tenMbit))
		var all sync.WaitGroup
		for n := range 3 {
			all.Go(func() {
				if g := get(l, stranger(n), "/15000000?video/mp4", ""); g.Code != 200 || !about(g.took, 26) {
					t.Errorf("film %d: %d after %v, want 26 s", n, g.Code, g.took)
				}
			})
		}
		synctest.Wait()
		if g := get(l, stranger(5), "/3000000?application/zip", ""); g.Code != 200 || g.took > time.Second {
			t.Errorf("a file beside them: %d after %v", g.Code, g.took)
		}
		g := get(l, stranger(4), "/3000000?video/mp4", "")
		if h := g.Header(); g.Code != 503 || h.Get("ETag")+h.Get("Content-Length") != "" || h.Get("Content-Type") == "video/mp4" {
			t.Errorf("the fourth film: %d %v", g.Code, h)
		}
		all.Wait()
	})
}

// Rule: neither those who wait for news nor one greedy address keep the next visitor out.
func TestNobodyTakesAllPlaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(given(tenMbit))
		var all sync.WaitGroup
		for n := range 100 {
			all.Go(func() { get(l, stranger(n), "/0", "") })
		}
		<-time.After(8 * time.Second)
		refused := make(chan bool, 300)
		for range cap(refused) {
			all.Go(func() {
				if g := get(l, stranger(300), "/50000", ""); g.Code == 503 && g.took == 0 {
					refused <- true
				}
			})
		}
		synctest.Wait()
		if g := get(l, stranger(301), "/1000", ""); g.Code != 200 || g.took > time.Second {
			t.Errorf("the next visitor: %d after %v", g.Code, g.took)
		}
		if all.Wait(); len(refused) != cap(refused)-maxFromSource || l.crowd.all+len(l.answers)+len(l.works)+len(l.crowd.sources) != 0 {
			t.Errorf("%d refused at once; %d are counted still, %d answers", len(refused), l.crowd.all, len(l.answers))
		}
	})
}

// Rule: a house that has sent its month rests for a day, over a restart too, and only for strangers.
func TestTheMonth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{File: filepath.Join(t.TempDir(), "sent"), Monthly: 3_000_000}
		l := New(cfg)
		get(l, atHome, "/5000000", "")
		if get(l, stranger(1), "/2000000", ""); l.Month().Spent() {
			t.Fatalf("spent too early: %+v", l.Month())
		}
		get(l, stranger(1), "/2000000", "")
		ended, end := context.WithCancel(t.Context())
		end()
		l.Run(ended)
		l = New(cfg)
		w, r := request(stranger(2), "/")
		if _, err := l.Pace(w, r, nil); !errors.Is(err, ErrSpent) || !about(time.Until(l.Month().Until), 86400) {
			t.Errorf("a link after the restart: %v, %+v", err, l.Month())
		}
		if g := get(l, stranger(2), "/10", ""); g.Code != 503 || g.Header().Get("Connection") != "close" {
			t.Errorf("a stranger: %d %v", g.Code, g.Header())
		}
		if ours, home := get(l, stranger(2), "/10", "ada"), get(l, atHome, "/10", ""); ours.Code != 200 || home.Code != 200 {
			t.Errorf("somebody of the circle: %d; at home: %d", ours.Code, home.Code)
		}
		for _, want := range []bool{true, false} {
			if <-time.After(13 * time.Hour); l.Month().Spent() != want {
				t.Errorf("spent: %v, want %v", !want, want)
			}
		}
	})
}

// Rule: where the keeper has said nothing, visitors get about half of a slow line, also while
// people take the rest of it again and again; of a fast one they get 20 Mbit/s.
func TestTheLineIsFoundOut(t *testing.T) {
	for _, c := range []struct {
		line        float64 // bytes a second
		people      bool    // fill it for 3 seconds of 8
		least, most float64
	}{{375_000, false, 0.45, 0.7}, {tenMbit, false, 0.45, 0.7}, {tenMbit, true, 0.4, 0.6}, {375_000, true, 0.4, 0.6}, {10 * tenMbit, false, 0.17, 0.21}} {
		synctest.Test(t, func(t *testing.T) {
			var queue, got float64 // bytes
			var wait time.Duration
			measure := func() { wait = time.Duration(queue / c.line * float64(time.Second)) }
			l := New(Config{Measure: measure, Trips: func() map[ident.BoxID]time.Duration {
				return map[ident.BoxID]time.Duration{"near": 20*time.Millisecond + wait, "far": 200*time.Millisecond + wait}
			}})
			const span = 600 // seconds
			for begun, last := time.Now(), time.Now(); time.Since(begun) < span*time.Second; last = time.Now() {
				l.Take(t.Context(), 2*slice)
				gone, sent := time.Since(last).Seconds()*c.line, float64(2*slice)
				if c.people && int(time.Since(begun).Seconds())%8 >= 5 {
					sent = max(sent, gone+c.line/4-queue)
				}
				l.Sent(netip.MustParseAddr("198.51.100.1"), int(sent))
				queue, got = min(max(queue+sent-gone, 0), c.line/2), got+2*slice
			}
			if part := got / span / c.line; part < c.least || part > c.most {
				t.Errorf("%+v: visitors got %.2f", c, part)
			}
		})
	}
}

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

	"redhen/provision/ident"
	"redhen/provision/slots"
)

const (
	tenMbit = 1_250_000
	lanAddr = "192.168.1.7:1"
)

func externalAddr(n int) string { return fmt.Sprintf("198.51.%d.%d:1", 100+n/250, 1+n%250) }

// fakeSiteServer responds to /SIZE?TYPE with SIZE bytes of that content type. It responds to /0
// after 25 seconds, like a long poll.
type fakeSiteServer struct{}

func (fakeSiteServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	size, _ := strconv.Atoi(r.URL.Path[1:])
	if size == 0 {
		<-time.After(25 * time.Second)
	}
	w.Header().Set("Content-Type", r.URL.RawQuery)
	w.Header().Set("Content-Length", strconv.Itoa(size))
	w.Header().Set("ETag", `"1"`)
	w.Write(make([]byte, size))
}

type timedResponse struct {
	*httptest.ResponseRecorder
	elapsed time.Duration
}

func newRequest(from, target string) (*httptest.ResponseRecorder, *http.Request) {
	w, r := httptest.NewRecorder(), httptest.NewRequest("GET", target, nil)
	w.Body, r.RemoteAddr = nil, from
	return w, r
}

func timedGet(l *Shaper, from, target string, who ident.AccountID) timedResponse {
	w, r := newRequest(from, target)
	start := time.Now()
	r = r.WithContext(slots.NewContext(r.Context(), slots.Anonymous(clientAddr(r))))
	slots.SetTarget(r.Context(), "", "site")
	l.ServeVisitor(w, r, Visitor{IsUser: who != ""}, fakeSiteServer{}.ServeHTTP)
	return timedResponse{w, time.Since(start)}
}

func configWithLimit(rate int64) Config {
	return Config{UploadBytesPerSecond: func() int64 { return rate }}
}

func isNearSeconds(d time.Duration, seconds float64) bool {
	return d.Seconds() > seconds*0.9 && d.Seconds() < seconds*1.1
}

// The visitors of share links and sites together get half of the uplink, and all of them receive
// their page.
func TestShaper_VisitorsShareHalfOfUplink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, start := New(configWithLimit(tenMbit)), time.Now()
		var all sync.WaitGroup
		for n := range 120 {
			all.Go(func() {
				if g := timedGet(l, externalAddr(n), "/100000", ""); g.Code != 200 {
					t.Errorf("visitor %d: %d", n, g.Code)
				}
			})
		}
		all.Go(func() {
			w, r := newRequest(externalAddr(200), "/")
			link, _ := l.Throttle(w, r, func() error { return nil })
			link.Write(make([]byte, 3_000_000))
		})
		synctest.Wait()
		if g := timedGet(l, lanAddr, "/3000000?video/mp4", ""); g.elapsed != 0 {
			t.Errorf("somebody at home waited %v", g.elapsed)
		}
		if all.Wait(); !isNearSeconds(time.Since(start), 24) {
			t.Errorf("15 MB took %v, want 24 s", time.Since(start))
		}
	})
}

// A video is sent at 4 Mbit/s after a fast start. A fourth concurrent video gets a message that the
// box is busy.
func TestShaper_LimitsVideoRateAndCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(configWithLimit(100 * tenMbit))
		var all sync.WaitGroup
		for n := range 3 {
			all.Go(func() {
				if g := timedGet(l, externalAddr(n), "/15000000?video/mp4", ""); g.Code != 200 || !isNearSeconds(g.elapsed, 26) {
					t.Errorf("film %d: %d after %v, want 26 s", n, g.Code, g.elapsed)
				}
			})
		}
		synctest.Wait()
		if g := timedGet(l, externalAddr(5), "/3000000?application/zip", ""); g.Code != 200 || g.elapsed > time.Second {
			t.Errorf("a file beside them: %d after %v", g.Code, g.elapsed)
		}
		g := timedGet(l, externalAddr(4), "/3000000?video/mp4", "")
		if h := g.Header(); g.Code != 503 || h.Get("ETag")+h.Get("Content-Length") != "" || h.Get("Content-Type") == "video/mp4" {
			t.Errorf("the fourth film: %d %v", g.Code, h)
		}
		all.Wait()
	})
}

func freeSlots(p *slots.Pool) (n int) {
	for ; ; n++ {
		if _, ok := p.TryAcquire(slots.Client{}); !ok {
			return n
		}
	}
}

// Neither long polls nor one greedy address keep the next visitor out.
func TestShaper_NoClientTakesAllSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(configWithLimit(tenMbit))
		var all sync.WaitGroup
		for n := range 100 {
			all.Go(func() { timedGet(l, externalAddr(n), "/0", "") })
		}
		<-time.After(8 * time.Second)
		refused := make(chan bool, 300)
		for range cap(refused) {
			all.Go(func() {
				if g := timedGet(l, externalAddr(300), "/50000", ""); g.Code == 503 && g.elapsed == 0 {
					refused <- true
				}
			})
		}
		synctest.Wait()
		if g := timedGet(l, externalAddr(301), "/1000", ""); g.Code != 200 || g.elapsed > time.Second {
			t.Errorf("the next visitor: %d after %v", g.Code, g.elapsed)
		}
		if all.Wait(); len(refused) != cap(refused)-maxActiveRequestsPerIP || len(l.requestCounter.sources) != 0 || freeSlots(l.requestCounter.all)+freeSlots(l.responseSlots)+freeSlots(l.computeSlots) != maxActiveRequests+maxResponses+4 {
			t.Errorf("%d refused at once, or slots are still held", len(refused))
		}
	})
}

// A house that has used its monthly quota refuses visitors for a day, even across a restart. It
// refuses only anonymous external visitors.
func TestShaper_EnforcesMonthlyQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{UsageFile: filepath.Join(t.TempDir(), "sent"), MonthlyQuotaBytes: 3_000_000}
		l := New(cfg)
		timedGet(l, lanAddr, "/5000000", "")
		if timedGet(l, externalAddr(1), "/2000000", ""); l.MonthlyUsage().IsExhausted() {
			t.Fatalf("spent too early: %+v", l.MonthlyUsage())
		}
		timedGet(l, externalAddr(1), "/2000000", "")
		ended, end := context.WithCancel(t.Context())
		end()
		l.Run(ended)
		l = New(cfg)
		w, r := newRequest(externalAddr(2), "/")
		if _, err := l.Throttle(w, r, nil); !errors.Is(err, ErrMonthlyQuotaExceeded) || !isNearSeconds(time.Until(l.MonthlyUsage().ResumesAt), 86400) {
			t.Errorf("a link after the restart: %v, %+v", err, l.MonthlyUsage())
		}
		if g := timedGet(l, externalAddr(2), "/10", ""); g.Code != 503 || g.Header().Get("Connection") != "close" {
			t.Errorf("a stranger: %d %v", g.Code, g.Header())
		}
		if ours, home := timedGet(l, externalAddr(2), "/10", "ada"), timedGet(l, lanAddr, "/10", ""); ours.Code != 200 || home.Code != 200 {
			t.Errorf("somebody of the circle: %d; at home: %d", ours.Code, home.Code)
		}
		for _, want := range []bool{true, false} {
			if <-time.After(13 * time.Hour); l.MonthlyUsage().IsExhausted() != want {
				t.Errorf("spent: %v, want %v", !want, want)
			}
		}
	})
}

// Without an upload limit from the keeper, visitors get about half of a slow uplink, even while
// users repeatedly fill the rest of it. On a fast uplink they get 20 Mbit/s.
func TestShaper_EstimatesUplinkCapacity(t *testing.T) {
	for _, c := range []struct {
		capacity           float64 // bytes per second
		userTraffic        bool    // users fill the uplink for 3 seconds out of 8
		minShare, maxShare float64
	}{{375_000, false, 0.45, 0.7}, {tenMbit, false, 0.45, 0.7}, {tenMbit, true, 0.4, 0.6}, {375_000, true, 0.4, 0.6}, {10 * tenMbit, false, 0.17, 0.21}} {
		synctest.Test(t, func(t *testing.T) {
			var queue, received float64 // bytes
			var wait time.Duration
			measure := func() { wait = time.Duration(queue / c.capacity * float64(time.Second)) }
			l := New(Config{RequestFreshRoundTripTimes: measure, RoundTripTimes: func() map[ident.BoxID]time.Duration {
				return map[ident.BoxID]time.Duration{"near": 20*time.Millisecond + wait, "far": 200*time.Millisecond + wait}
			}})
			const span = 600 // seconds
			for start, last := time.Now(), time.Now(); time.Since(start) < span*time.Second; last = time.Now() {
				l.WaitN(t.Context(), 2*bytesPerVisitorTurn)
				gone, sent := time.Since(last).Seconds()*c.capacity, float64(2*bytesPerVisitorTurn)
				if c.userTraffic && int(time.Since(start).Seconds())%8 >= 5 {
					sent = max(sent, gone+c.capacity/4-queue)
				}
				l.RecordSentBytes(netip.MustParseAddr("198.51.100.1"), int(sent))
				queue, received = min(max(queue+sent-gone, 0), c.capacity/2), received+2*bytesPerVisitorTurn
			}
			if part := received / span / c.capacity; part < c.minShare || part > c.maxShare {
				t.Errorf("%+v: visitors got %.2f", c, part)
			}
		})
	}
}

package webxdc

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
)

func TestAnUpdateIsKeptOnceUnderItsWritersAccount(t *testing.T) {
	h := newHouse(t)
	ann, bob := h.visitor("ann"), h.visitor("bob")
	large := strings.Repeat("<", 127_900)
	first := ann.sends("milk")
	bob.sends(large, "eggs")
	if again := ann.sends("milk"); again != first || first.Kept != 3 || first.OnItsWay {
		t.Errorf("got %+v, then %+v", first, again)
	}
	bob.wants("milk " + large + " eggs")
	bob.wants("")
	h.server = New(h.server.cfg, h) // after a start they are in the same order
	ann.wants("milk " + large + " eggs")
	p := key{personAt(ann.visit.Site, "ann"), first.ID}.path()
	if versions, err := h.maker.Versions(t.Context(), p); err != nil || len(versions) != 1 || versions[0].Author != "ann" {
		t.Errorf("got %+v, %v", versions, err)
	}
	h.Houses = 1
	if got := ann.sends("alone"); !got.OnItsWay {
		t.Errorf("in one house of several: %+v", got)
	}
	h.server.cfg.Houses = func() int { return 1 }
	if got := ann.sends("the only one"); got.OnItsWay {
		t.Errorf("in the only house: %+v", got)
	}
	h.Store.Fail(space.ErrUnreachable)
	h.wantRefusal(ann.post(ann.letter("k", "x")), http.StatusServiceUnavailable, `"again":2`)
	h.Store.Fail(space.ErrFull)
	h.wantRefusal(ann.post(ann.letter("k", "x")), http.StatusInsufficientStorage, "full")
}

func TestAnUpdateComesBehindThoseItsHouseKnew(t *testing.T) {
	h := newHouse(t)
	ann := h.visitor("ann")
	h.server.cfg.Now = func() time.Time { return time.Now().AddDate(5, 0, 0) }
	ann.sends("1")
	h.server = New(Config{Sites: h}, h)
	ann.sends("2", "3", "4")
	h.server = New(Config{Sites: h}, h)
	ann.wants("1 2 3 4")
}

// Three houses get the same updates in orders of their own, and a browser asks any of them at any time.
func TestAMarkMissesNothingAtAnyHouse(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 1))
		var houses [3]order
		mark, has := "", map[string]bool{}
		for range 150 {
			o := &houses[rng.IntN(3)]
			e := &entry{key: key{"c", strconv.Itoa(len(*o) + rng.IntN(4) - rng.IntN(len(*o)+1)*rng.IntN(2))}}
			if !slices.ContainsFunc(*o, func(p place) bool { return p.key == e.key }) {
				*o = o.with(e)
			}
			if rng.IntN(4) > 0 {
				continue
			}
			for i, p := range *o {
				if i < o.covered(mark) && !has[p.id] {
					t.Fatalf("seed %d: mark %s passes over %s", seed, mark, p.id)
				}
				has[p.id] = true
			}
			mark = o.mark()
		}
	}
}

func TestWhatComesLateIsHeardAtEitherHouse(t *testing.T) {
	mill, oak := newHouse(t), newHouse(t)
	ann := mill.visitor("ann")
	ann.sends("1", "2", "3")
	oak.visitor("ann").sends("2", "1", "3")
	ann.wants("1 2 3")
	ann.house = oak
	ann.wants("")
	ann.sends("alone")
	ann.wants("alone")
	ann.house = mill
	mill.visitor("bob").sends("meanwhile")
	ann.wants("meanwhile")
	late := key{personAt(ann.visit.Site, "cleo"), hash("late")}
	_, err := put(t.Context(), mill.maker, late.path(), []byte(`{"update":{"payload":"late"}}`), time.Now().Add(-time.Hour))
	mill.check(err)
	ann.wants("late")
}

func TestWhatCannotBeReadHoldsNothingUp(t *testing.T) {
	h := newHouse(t)
	ann := h.visitor("ann")
	large := strings.Repeat("x", 2*maxRecord)
	ann.sends("1", large, "2")
	h.lay(key{personAt(ann.visit.Site, "bob"), hash("odd")}.path(), "no JSON")
	h.lay(folder+"/a/notes.txt", "of a maker")
	h.lay(folder+"/notes.txt", "of a maker")
	h.LoseBytes()
	ann.wants("1 2")
	h.Advance(owedFor + time.Second)
	if now, err := h.server.listOf(7).current(t.Context(), h.maker); err != nil || now.order[len(now.order)-1].size < maxRecord {
		t.Errorf("it is not tried again: %v", err)
	}
}

// fill stores updates, past the limits of pace.
func (h *house) fill(n int) {
	for i := range n {
		_, err := put(h.Context(), h.maker, key{personAt(site.Site{}, "ann"), hash(strconv.Itoa(i))}.path(), []byte(`{"update":{"payload":"x"}}`), time.Now())
		h.check(err)
	}
}

func TestANewUpdateCostsLittleHoweverManyWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const there = pageUpdates + 1
		h := newHouse(t)
		h.fill(there)
		ann := h.visitor("ann")
		ann.wants(strings.TrimSpace(strings.Repeat("x ", there)))
		var waiting sync.WaitGroup
		began := time.Now()
		for range maxWaitingOfOne {
			tab := *ann
			waiting.Go(func() {
				if got := tab.hears("&wait=1"); got != "new" || time.Since(began) > 0 {
					t.Errorf("hears %.20q after %v", got, time.Since(began))
				}
			})
		}
		synctest.Wait()
		if p := decode[page](t, ann.do(http.MethodGet, "/_updates?wait=1&after="+ann.mark, "")); p.Pause == 0 {
			t.Error("one too many waits")
		}
		h.names.Store(0)
		ann.sends("new")
		waiting.Wait()
		if got := h.names.Load(); got > there/5 {
			t.Errorf("%d names were listed", got)
		}
		ann.wants("new")
		if got := ann.hears("&wait=1"); got != "" || time.Since(began) != longestWait {
			t.Errorf("hears %q after %v", got, time.Since(began))
		}
	})
}

func TestWaitingEndsWithTheDoor(t *testing.T) {
	h := newHouse(t)
	visit, entered := h.visitor("ann").visit, make(chan struct{})
	visit.Path = "/_updates"
	door := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, leave := h.server.waiting.enter(r, visit) // so that the door is known before it shuts
		leave()
		close(entered)
		h.server.ServeSite(w, r, visit)
	}))
	defer door.Close()
	go func() {
		<-entered
		door.Config.Shutdown(t.Context())
	}()
	resp, err := (&http.Client{Timeout: longestWait / 2}).Get(door.URL + "?wait=1")
	h.check(err)
	resp.Body.Close()
}

func TestWhoMayWriteWhat(t *testing.T) {
	h := newHouse(t)
	ann, guest := h.visitor("ann"), h.visitor("")
	h.wantRefusal(guest.post(ann.letter("k", "x")), http.StatusConflict, "who you are")
	h.wantRefusal(h.visitor("bob").post(ann.letter("k", "x")), http.StatusConflict, "who you are")
	other := guest.letter("k", "x")
	other.Secret = "guessed"
	h.wantRefusal(guest.post(other), http.StatusConflict, "who you are")
	h.wantRefusal(guest.post(guest.letter("k", strings.Repeat("x", maxStrangerUpdate))), http.StatusRequestEntityTooLarge, "128")
	h.wantRefusal(ann.post(ann.letter("k", strings.Repeat("x", 2*maxUpdate))), http.StatusRequestEntityTooLarge, "larger")
	for _, body := range []string{"", "[]", `{"key":"k"}`, `{"key":"k","update":{"info":1}}`, `{"update":{"payload":1}}`, "{\"key\":\"k\",\"update\":{\"payload\":\"\xff\"}}"} {
		h.wantRefusal(ann.do(http.MethodPost, "/_updates", body), http.StatusBadRequest, "cannot be read")
	}
	for _, ann.page = range []string{"https://other.hens.example", "null"} {
		h.wantRefusal(ann.post(ann.letter("k", "x")), http.StatusForbidden, "another page")
	}
	ann.wants("")
	ann.visit.Base = "/~eggs/=ticket/"
	ann.sends("from the sandbox")
}

func TestASiteThatIsNoAppKeepsAndTellsNothing(t *testing.T) {
	h := newHouse(t)
	guest := h.visitor("")
	guest.sends("while it was one")
	h.lay("/data/files/a", "a file")
	h.lay("/public/index.html", "<p>How to load webxdc.js by a &lt;script src=webxdc.js>")
	h.lay("/next/manifest.toml", "")
	h.wantRefusal(guest.post(guest.letter("k", "x")), http.StatusNotFound, "no entries")
	h.wantRefusal(guest.do(http.MethodGet, "/_updates", ""), http.StatusNotFound, "no entries")
	h.wantRefusal(guest.do(http.MethodGet, "/_file/a", ""), http.StatusNotFound, "no entries")
	maker := h.visitor("maker")
	maker.visit.Draft = true
	maker.sends("draft")
	h.lay("/public/games/GO.HTM", "<SCRIPT defer SRC=../webxdc.js></SCRIPT>")
	guest.wants("while it was one draft")
}

func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHouse(t)
		guest, ann := h.visitor(""), h.visitor("ann")
		for i := range strangerAMinute {
			guest.from = fmt.Sprintf("[2001:db8::%d]:1", i)
			guest.sends(strconv.Itoa(i))
		}
		h.wantRefusal(guest.post(guest.letter("k", "x")), http.StatusTooManyRequests, `"again":6`)
		for i := range siteASecond {
			ann.sends(strconv.Itoa(i))
		}
		h.wantRefusal(ann.post(ann.letter("k", "x")), http.StatusTooManyRequests, `"again":1`)
		neighbour := h.visitor("")
		neighbour.sends("from elsewhere")
		time.Sleep(6 * time.Second)
		guest.sends("later")
		ann.sends("later")
	})
}

func TestWhatASiteTakes(t *testing.T) {
	now := time.Now()
	for _, tt := range []struct {
		by               Address
		n                int
		size             int64
		age              time.Duration
		person, stranger int // their answers; zero is yes
	}{
		{"c", maxADay - 1, 1, 0, 0, 0},
		{"c", maxADay, 1, 0, 429, 429},
		{"s", maxADay / 2, 1, 0, 0, 429},
		{"c", maxUpdates - 1, 1, 25 * time.Hour, 0, 0},
		{"c", maxUpdates, 1, 25 * time.Hour, 507, 507},
		{"s", maxUpdates / 2, 1, 25 * time.Hour, 0, 507},
		{"s", 2, maxBytes / 4, 0, 0, 507},
		{"c", 2, maxBytes / 2, 0, 507, 507},
	} {
		at := now.Add(-tt.age).UnixMilli()
		has := slices.Repeat(order{{entry: &entry{key: key{tt.by, "there"}, size: tt.size, at: at, came: at}}}, tt.n)
		for k, want := range map[key]int{{"c", "new"}: tt.person, {"s", "new"}: tt.stranger, {tt.by, "there"}: 0} {
			if no := count(has, k, now).refuse(site.Visit{}, k, 100); (no == nil) != (want == 0) || no != nil && no.status != want {
				t.Errorf("%+v, for %v: got %+v", tt, k, no)
			}
		}
	}
}

func TestAnAppLearnsANameAndAHash(t *testing.T) {
	h := newHouse(t)
	setupOf := func(v *visitor) (set setup, script string) {
		script = v.do(http.MethodGet, "/some/folder/webxdc.js", "").Body.String()
		h.check(json.Unmarshal([]byte(strings.TrimSuffix(script[strings.LastIndex(script, "})(")+3:], ");\n")), &set))
		return set, script
	}
	ann := h.visitor("account-1")
	ann.visit.Called = `Ann "</script>`
	ann.sends("x")
	here, script := setupOf(ann)
	if heard := ann.do(http.MethodGet, "/_updates", "").Body.String(); here.Name != ann.visit.Called || here.Secret != "" || strings.Contains(script+heard, "account-1") {
		t.Errorf("got %+v and %s", here, heard)
	}
	ann.house = newHouse(t)
	atAnotherHouse, _ := setupOf(ann)
	ann.visit.Site.ID++
	if atAnotherSite, _ := setupOf(ann); atAnotherHouse.Addr != here.Addr || atAnotherSite.Addr == here.Addr {
		t.Errorf("got %s, %s and %s", here.Addr, atAnotherHouse.Addr, atAnotherSite.Addr)
	}
	one, _ := setupOf(h.visitor(""))
	if other, _ := setupOf(h.visitor("")); one.Addr == other.Addr || !one.Addr.Stranger() {
		t.Errorf("two strangers are %s and %s", one.Addr, other.Addr)
	}
}

func TestMakersTakeUpdatesAway(t *testing.T) {
	h := newHouse(t)
	ann, guest := h.visitor("ann"), h.visitor("")
	ann.sends("milk")
	guest.sends("buy", "pills")
	writers, more, err := Writers(t.Context(), h.maker, 1)
	if err != nil || !more || writers[0].Name != "A guest" || writers[0].Updates != 2 {
		t.Fatalf("got %+v, %v, %v", writers, more, err)
	}
	if n, err := Remove(t.Context(), h.maker, Address.Stranger); n != 2 || err != nil {
		t.Fatalf("got %d, %v", n, err)
	}
	ann.wants("milk")
	begun := func() int64 {
		return decode[page](t, ann.do(http.MethodGet, "/_updates?wait=1&after="+ann.mark, "")).Begun
	}
	before := begun()
	h.check(BeginAnew(t.Context(), h.maker))
	if after := begun(); before == 0 || after <= before {
		t.Errorf("browsers hear of %d, then of %d", before, after)
	}
	guest.wants("")
	ann.sends("anew")
	ann.wants("anew")
}

func TestFiles(t *testing.T) {
	h := newHouse(t)
	var picture bytes.Buffer
	h.check(png.Encode(&picture, image.NewGray(image.Rect(0, 0, 600, 40))))
	h.lay("/data/files/p1", picture.String())
	h.lay("/data/files/page.html", "<!doctype html><script>alert(1)</script>")
	h.lay("/data/files/drawing.svg", `<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>`)
	guest := h.visitor("")
	for target, want := range map[string]string{
		"p1": "image/png", "p1?w=100": "image/jpeg", "page.html": "application/octet-stream", "drawing.svg?w=100": "application/octet-stream",
		"none": "", "../../public/index.html": "", "": "",
	} {
		w := guest.do(http.MethodGet, "/_file/"+target, "")
		if got := w.Header().Get("Content-Type"); got != want || (want == "") != (w.Code == http.StatusTeapot) {
			t.Errorf("%s: got %d %q, want %q", target, w.Code, got, want)
		}
	}
	if small, _, err := image.DecodeConfig(guest.do(http.MethodGet, "/_file/p1?w=100", "").Body); err != nil || small.Width >= 300 {
		t.Errorf("got %+v, %v", small, err)
	}
}

func FuzzMark(f *testing.F) {
	o := order{}.with(&entry{key: key{"c", "a"}}).with(&entry{key: key{"c", "b"}})
	for _, mark := range []string{o.mark(), "", "0.0", "-1.0", "3.0-2.", "99999999999999999999.1"} {
		f.Add(mark)
	}
	f.Fuzz(func(t *testing.T, mark string) {
		if n := o.covered(mark); n > 0 && !strings.Contains(mark, strconv.FormatUint(o[n-1].sum, 16)) {
			t.Errorf("%q covers %d", mark, n)
		}
	})
}

// BenchmarkAnUpdateAtAFullSite sends one, and hears it.
func BenchmarkAnUpdateAtAFullSite(b *testing.B) {
	h := newHouse(b)
	h.fill(maxUpdates - 5000)
	h.Advance(48 * time.Hour)
	ann := h.visitor("ann")
	began := time.Now()
	ann.hears("")
	all := time.Since(began)
	for i := 0; b.Loop(); i++ {
		h.Advance(time.Second)
		ann.sends(strconv.Itoa(i))
		ann.wants(strconv.Itoa(i))
	}
	b.ReportMetric(float64(all.Milliseconds()), "ms/reading-all")
}

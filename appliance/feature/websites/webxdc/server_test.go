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

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
)

func TestSend_StoresUpdateOnceUnderAuthorAccount(t *testing.T) {
	h := newTestEnv(t)
	ann, bob := h.newVisitor("ann"), h.newVisitor("bob")
	large := strings.Repeat("<", 127_900)
	first := ann.sendUpdates("milk")
	bob.sendUpdates(large, "eggs")
	if again := ann.sendUpdates("milk"); again != first || first.DurableCopyCount != 3 || first.IsReplicating {
		t.Errorf("got %+v, then %+v", first, again)
	}
	bob.wantPayloads("milk " + large + " eggs")
	bob.wantPayloads("")
	h.server = New(h.server.cfg, h) // simulate a restart, which must not change the order of the updates
	ann.wantPayloads("milk " + large + " eggs")
	p := updateKey{userAddress(ann.visit.Site, "ann"), first.ID}.path()
	if versions, err := h.editorFS.Versions(t.Context(), p); err != nil || len(versions) != 1 || versions[0].Author != "ann" {
		t.Errorf("got %+v, %v", versions, err)
	}
	h.DurableCopies = 1
	if got := ann.sendUpdates("alone"); !got.IsReplicating {
		t.Errorf("in one house of several: %+v", got)
	}
	h.server.cfg.HouseCount = func() int { return 1 }
	if got := ann.sendUpdates("the only one"); got.IsReplicating {
		t.Errorf("in the only house: %+v", got)
	}
	h.Store.InjectError(space.ErrUnreachable)
	ann.post(ann.newSendRequest("k", "x")).WantStatus(http.StatusServiceUnavailable).WantHTML(`"again":2`)
	h.Store.InjectError(space.ErrFull)
	ann.post(ann.newSendRequest("k", "x")).WantStatus(http.StatusInsufficientStorage).WantHTML("@shared.full")
}

func TestSend_OrdersAfterKnownUpdatesDespiteClockSkew(t *testing.T) {
	h := newTestEnv(t)
	ann := h.newVisitor("ann")
	h.server.cfg.Now = func() time.Time { return time.Now().AddDate(5, 0, 0) }
	ann.sendUpdates("1")
	h.server = New(Config{SiteOpener: h}, h)
	ann.sendUpdates("2", "3", "4")
	h.server = New(Config{SiteOpener: h}, h)
	ann.wantPayloads("1 2 3 4")
}

// TestCursor_SkipsNoUpdateAtAnyHouse has three houses receive updates in different orders, while a
// browser polls any of them at any time. The cursor must never skip an update that the browser
// lacks.
func TestCursor_SkipsNoUpdateAtAnyHouse(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 1))
		var houses [3]updateOrder
		cursor, has := "", map[string]bool{}
		for range 150 {
			o := &houses[rng.IntN(3)]
			e := &indexEntry{updateKey: updateKey{"c", strconv.Itoa(len(*o) + rng.IntN(4) - rng.IntN(len(*o)+1)*rng.IntN(2))}}
			if !slices.ContainsFunc(*o, func(p orderedEntry) bool { return p.updateKey == e.updateKey }) {
				*o = o.withAppended(e)
			}
			if rng.IntN(4) > 0 {
				continue
			}
			for i, p := range *o {
				if i < o.receivedCount(cursor) && !has[p.id] {
					t.Fatalf("seed %d: mark %s passes over %s", seed, cursor, p.id)
				}
				has[p.id] = true
			}
			cursor = o.cursor()
		}
	}
}

func TestPoll_DeliversLateUpdatesAtEitherHouse(t *testing.T) {
	mill, oak := newTestEnv(t), newTestEnv(t)
	ann := mill.newVisitor("ann")
	ann.sendUpdates("1", "2", "3")
	oak.newVisitor("ann").sendUpdates("2", "1", "3")
	ann.wantPayloads("1 2 3")
	ann.testEnv = oak
	ann.wantPayloads("")
	ann.sendUpdates("alone")
	ann.wantPayloads("alone")
	ann.testEnv = mill
	mill.newVisitor("bob").sendUpdates("meanwhile")
	ann.wantPayloads("meanwhile")
	late := updateKey{userAddress(ann.visit.Site, "cleo"), shortHash("late")}
	_, err := writeRecord(t.Context(), mill.editorFS, late.path(), []byte(`{"update":{"payload":"late"}}`), time.Now().Add(-time.Hour))
	mill.mustSucceed(err)
	ann.wantPayloads("late")
}

func TestPoll_UnreadableUpdateDoesNotBlockOthers(t *testing.T) {
	h := newTestEnv(t)
	ann := h.newVisitor("ann")
	large := strings.Repeat("x", 2*maxInlineUpdateBytes)
	ann.sendUpdates("1", large, "2")
	h.writeFile(updateKey{userAddress(ann.visit.Site, "bob"), shortHash("odd")}.path(), "no JSON")
	h.writeFile(updatesDir+"/a/notes.txt", "of a maker")
	h.writeFile(updatesDir+"/notes.txt", "of a maker")
	h.MakeChunksUnavailable()
	ann.wantPayloads("1 2")
	h.AdvanceClock(unreadableRetryDelay + time.Second)
	if now, err := h.server.indexFor(7).snapshot(t.Context(), h.editorFS); err != nil || now.orderedUpdates[len(now.orderedUpdates)-1].size < maxInlineUpdateBytes {
		t.Errorf("it is not tried again: %v", err)
	}
}

// seedUpdates stores n updates directly, bypassing the rate limits.
func (e *testEnv) seedUpdates(n int) {
	for i := range n {
		_, err := writeRecord(e.Context(), e.editorFS, updateKey{userAddress(site.Site{}, "ann"), shortHash(strconv.Itoa(i))}.path(), []byte(`{"update":{"payload":"x"}}`), time.Now())
		e.mustSucceed(err)
	}
}

func TestLongPoll_ManyWaitersShareOneScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const existing = maxUpdatesPerPage + 1
		h := newTestEnv(t)
		h.seedUpdates(existing)
		ann := h.newVisitor("ann")
		ann.wantPayloads(strings.TrimSpace(strings.Repeat("x ", existing)))
		var waiting sync.WaitGroup
		began := time.Now()
		for range maxLongPollsPerVisitor {
			tab := *ann
			waiting.Go(func() {
				if got := tab.pollPayloads("&wait=1"); got != "new" || time.Since(began) > 0 {
					t.Errorf("hears %.20q after %v", got, time.Since(began))
				}
			})
		}
		synctest.Wait()
		if p := decodeResponse[updatesPage](t, ann.do(http.MethodGet, "/_updates?wait=1&after="+ann.cursor, "")); p.PauseSeconds == 0 {
			t.Error("one too many waits")
		}
		h.listedEntries.Store(0)
		ann.sendUpdates("new")
		waiting.Wait()
		if got := h.listedEntries.Load(); got > existing/5 {
			t.Errorf("%d names were listed", got)
		}
		ann.wantPayloads("new")
		if got := ann.pollPayloads("&wait=1"); got != "" || time.Since(began) != longPollTimeout {
			t.Errorf("hears %q after %v", got, time.Since(began))
		}
	})
}

func TestLongPoll_EndsOnServerShutdown(t *testing.T) {
	h := newTestEnv(t)
	visit, entered := h.newVisitor("ann").visit, make(chan struct{})
	visit.Path = "/_updates"
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, release := h.server.longPollLimiter.acquire(r, visit) // registers the shutdown hook before the server shuts down
		release()
		close(entered)
		h.server.ServeSite(w, r, visit)
	}))
	defer srv.Close()
	go func() {
		<-entered
		srv.Config.Shutdown(t.Context())
	}()
	resp, err := (&http.Client{Timeout: longPollTimeout / 2}).Get(srv.URL + "?wait=1")
	h.mustSucceed(err)
	resp.Body.Close()
}

func TestSend_RejectsUnauthorizedAndInvalidRequests(t *testing.T) {
	h := newTestEnv(t)
	ann, guest := h.newVisitor("ann"), h.newVisitor("")
	guest.post(ann.newSendRequest("k", "x")).WantStatus(http.StatusConflict).WantHTML("@shared.who")
	h.newVisitor("bob").post(ann.newSendRequest("k", "x")).WantStatus(http.StatusConflict).WantHTML("@shared.who")
	other := guest.newSendRequest("k", "x")
	other.PseudonymSecret = "guessed"
	guest.post(other).WantStatus(http.StatusConflict).WantHTML("@shared.who")
	guest.post(guest.newSendRequest("k", strings.Repeat("x", maxAnonymousUpdateBytes))).WantStatus(http.StatusRequestEntityTooLarge).WantHTML("128")
	ann.post(ann.newSendRequest("k", strings.Repeat("x", 2*maxUpdateBytes))).WantStatus(http.StatusRequestEntityTooLarge).WantHTML("larger")
	for _, body := range []string{"", "[]", `{"key":"k"}`, `{"key":"k","update":{"info":1}}`, `{"update":{"payload":1}}`, "{\"key\":\"k\",\"update\":{\"payload\":\"\xff\"}}"} {
		ann.do(http.MethodPost, "/_updates", body).WantStatus(http.StatusBadRequest).WantHTML("@shared.odd")
	}
	for _, ann.pageOrigin = range []string{"https://other.hens.example", "null"} {
		ann.post(ann.newSendRequest("k", "x")).WantStatus(http.StatusForbidden).WantHTML("another page")
	}
	ann.wantPayloads("")
	ann.visit.BasePath = "/~eggs/=ticket/"
	ann.sendUpdates("from the sandbox")
}

func TestServer_RejectsSiteThatIsNotAnApp(t *testing.T) {
	h := newTestEnv(t)
	guest := h.newVisitor("")
	guest.sendUpdates("while it was one")
	h.writeFile("/data/files/a", "a file")
	h.writeFile("/public/index.html", "<p>How to load webxdc.js by a &lt;script src=webxdc.js>")
	h.writeFile("/next/manifest.toml", "")
	guest.post(guest.newSendRequest("k", "x")).WantStatus(http.StatusNotFound).WantHTML("@shared.none")
	guest.do(http.MethodGet, "/_updates", "").WantStatus(http.StatusNotFound).WantHTML("@shared.none")
	guest.do(http.MethodGet, "/_file/a", "").WantStatus(http.StatusNotFound).WantHTML("@shared.none")
	editor := h.newVisitor("maker")
	editor.visit.IsDraft = true
	editor.sendUpdates("draft")
	h.writeFile("/public/games/GO.HTM", "<SCRIPT defer SRC=../webxdc.js></SCRIPT>")
	guest.wantPayloads("while it was one draft")
}

func TestSend_EnforcesRateLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestEnv(t)
		guest, ann := h.newVisitor(""), h.newVisitor("ann")
		for i := range maxAnonymousUpdatesPerMinute {
			guest.remoteAddr = fmt.Sprintf("[2001:db8::%d]:1", i)
			guest.sendUpdates(strconv.Itoa(i))
		}
		guest.post(guest.newSendRequest("k", "x")).WantStatus(http.StatusTooManyRequests).WantHTML(`"again":6`)
		for i := range maxSiteUpdatesPerSecond {
			ann.sendUpdates(strconv.Itoa(i))
		}
		ann.post(ann.newSendRequest("k", "x")).WantStatus(http.StatusTooManyRequests).WantHTML(`"again":1`)
		neighbour := h.newVisitor("")
		neighbour.sendUpdates("from elsewhere")
		time.Sleep(6 * time.Second)
		guest.sendUpdates("later")
		ann.sendUpdates("later")
	})
}

func TestSiteUsage_EnforcesQuotas(t *testing.T) {
	now := time.Now()
	for _, tt := range []struct {
		author                      VisitorAddress
		n                           int
		size                        int64
		age                         time.Duration
		userStatus, anonymousStatus int // expected HTTP status; zero means accepted
	}{
		{"c", maxSiteUpdatesPerDay - 1, 1, 0, 0, 0},
		{"c", maxSiteUpdatesPerDay, 1, 0, 429, 429},
		{"s", maxSiteUpdatesPerDay / 2, 1, 0, 0, 429},
		{"c", maxUpdatesPerSite - 1, 1, 25 * time.Hour, 0, 0},
		{"c", maxUpdatesPerSite, 1, 25 * time.Hour, 507, 507},
		{"s", maxUpdatesPerSite / 2, 1, 25 * time.Hour, 0, 507},
		{"s", 2, maxBytesPerSite / 4, 0, 0, 507},
		{"c", 2, maxBytesPerSite / 2, 0, 507, 507},
	} {
		at := now.Add(-tt.age).UnixMilli()
		has := slices.Repeat(updateOrder{{indexEntry: &indexEntry{updateKey: updateKey{tt.author, "there"}, size: tt.size, modTimeMillis: at, createdAtMillis: at}}}, tt.n)
		for k, want := range map[updateKey]int{{"c", "new"}: tt.userStatus, {"s", "new"}: tt.anonymousStatus, {tt.author, "there"}: 0} {
			if apiErr := measureUsage(has, k, now).checkQuota(site.Visit{}, k, 100); (apiErr == nil) != (want == 0) || apiErr != nil && apiErr.status != want {
				t.Errorf("%+v, for %v: got %+v", tt, k, apiErr)
			}
		}
	}
}

func TestScript_ExposesOnlyNameAndPseudonym(t *testing.T) {
	h := newTestEnv(t)
	fetchConfig := func(v *testVisitor) (set scriptConfig, script string) {
		script = v.do(http.MethodGet, "/some/folder/webxdc.js", "").Body
		h.mustSucceed(json.Unmarshal([]byte(strings.TrimSuffix(script[strings.LastIndex(script, "})(")+3:], ");\n")), &set))
		return set, script
	}
	ann := h.newVisitor("account-1")
	ann.visit.DisplayName = `Ann "</script>`
	ann.sendUpdates("x")
	here, script := fetchConfig(ann)
	if polled := ann.do(http.MethodGet, "/_updates", "").Body; here.SelfName != ann.visit.DisplayName || here.PseudonymSecret != "" || strings.Contains(script+polled, "account-1") {
		t.Errorf("got %+v and %s", here, polled)
	}
	ann.testEnv = newTestEnv(t)
	atAnotherHouse, _ := fetchConfig(ann)
	ann.visit.Site.ID++
	if atAnotherSite, _ := fetchConfig(ann); atAnotherHouse.SelfAddr != here.SelfAddr || atAnotherSite.SelfAddr == here.SelfAddr {
		t.Errorf("got %s, %s and %s", here.SelfAddr, atAnotherHouse.SelfAddr, atAnotherSite.SelfAddr)
	}
	one, _ := fetchConfig(h.newVisitor(""))
	if other, _ := fetchConfig(h.newVisitor("")); one.SelfAddr == other.SelfAddr || !one.SelfAddr.IsAnonymous() {
		t.Errorf("two strangers are %s and %s", one.SelfAddr, other.SelfAddr)
	}
}

func TestEditor_RemovesAndResetsUpdates(t *testing.T) {
	h := newTestEnv(t)
	ann, guest := h.newVisitor("ann"), h.newVisitor("")
	ann.sendUpdates("milk")
	guest.sendUpdates("buy", "pills")
	authors, more, err := ListAuthors(t.Context(), h.editorFS, 1)
	if err != nil || !more || authors[0].Name != "A guest" || authors[0].UpdateCount != 2 {
		t.Fatalf("got %+v, %v, %v", authors, more, err)
	}
	if n, err := RemoveUpdatesBy(t.Context(), h.editorFS, VisitorAddress.IsAnonymous); n != 2 || err != nil {
		t.Fatalf("got %d, %v", n, err)
	}
	ann.wantPayloads("milk")
	resetTime := func() int64 {
		return decodeResponse[updatesPage](t, ann.do(http.MethodGet, "/_updates?wait=1&after="+ann.cursor, "")).ResetTime
	}
	before := resetTime()
	h.mustSucceed(ResetUpdates(t.Context(), h.editorFS))
	if after := resetTime(); before == 0 || after <= before {
		t.Errorf("browsers hear of %d, then of %d", before, after)
	}
	guest.wantPayloads("")
	ann.sendUpdates("anew")
	ann.wantPayloads("anew")
}

func TestServeFile_ServesImagesInlineAndOthersAsDownloads(t *testing.T) {
	h := newTestEnv(t)
	var picture bytes.Buffer
	h.mustSucceed(png.Encode(&picture, image.NewGray(image.Rect(0, 0, 600, 40))))
	h.writeFile("/data/files/p1", picture.String())
	h.writeFile("/data/files/page.html", "<!doctype html><script>alert(1)</script>")
	h.writeFile("/data/files/drawing.svg", `<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>`)
	guest := h.newVisitor("")
	for target, want := range map[string]string{
		"p1": "image/png", "p1?w=100": "image/jpeg", "page.html": "application/octet-stream", "drawing.svg?w=100": "application/octet-stream",
		"none": "", "../../public/index.html": "", "": "",
	} {
		w := guest.do(http.MethodGet, "/_file/"+target, "")
		if got := w.Header.Get("Content-Type"); got != want || (want == "") != (w.StatusCode == http.StatusTeapot) {
			t.Errorf("%s: got %d %q, want %q", target, w.StatusCode, got, want)
		}
	}
	if small, _, err := image.DecodeConfig(strings.NewReader(guest.do(http.MethodGet, "/_file/p1?w=100", "").Body)); err != nil || small.Width >= 300 {
		t.Errorf("got %+v, %v", small, err)
	}
}

func FuzzMark(f *testing.F) {
	o := updateOrder{}.withAppended(&indexEntry{updateKey: updateKey{"c", "a"}}).withAppended(&indexEntry{updateKey: updateKey{"c", "b"}})
	for _, cursor := range []string{o.cursor(), "", "0.0", "-1.0", "3.0-2.", "99999999999999999999.1"} {
		f.Add(cursor)
	}
	f.Fuzz(func(t *testing.T, cursor string) {
		if n := o.receivedCount(cursor); n > 0 && !strings.Contains(cursor, strconv.FormatUint(o[n-1].prefixHash, 16)) {
			t.Errorf("%q covers %d", cursor, n)
		}
	})
}

// BenchmarkAnUpdateAtAFullSite measures sending one update to a nearly full site and receiving it.
func BenchmarkAnUpdateAtAFullSite(b *testing.B) {
	h := newTestEnv(b)
	h.seedUpdates(maxUpdatesPerSite - 5000)
	h.AdvanceClock(48 * time.Hour)
	ann := h.newVisitor("ann")
	began := time.Now()
	ann.pollPayloads("")
	all := time.Since(began)
	for i := 0; b.Loop(); i++ {
		h.AdvanceClock(time.Second)
		ann.sendUpdates(strconv.Itoa(i))
		ann.wantPayloads(strconv.Itoa(i))
	}
	b.ReportMetric(float64(all.Milliseconds()), "ms/reading-all")
}

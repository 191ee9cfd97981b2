package filesui

import (
	"context"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/frontend/web/webtest"
	"redhen/provision/slots"
)

// stalledClient is the response of a download whose client reads nothing until ctx is done.
type stalledClient struct {
	*httptest.ResponseRecorder
	ctx context.Context
}

func (c stalledClient) Write(b []byte) (int, error) {
	if c.Code != http.StatusOK {
		return c.ResponseRecorder.Write(b)
	}
	<-c.ctx.Done()
	return 0, c.ctx.Err()
}

// serveZip answers a user's request for an empty archive.
func (w *testEnv) serveZip(t *testing.T, b *budget.Budget, out http.ResponseWriter, user string) {
	defer func() {
		if p := recover(); p != nil && p != http.ErrAbortHandler {
			panic(p)
		}
	}()
	ctx := slots.NewContext(t.Context(), slots.Client{Visitor: user})
	b.Handler(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		q := &pageRequest{w.pages, w.Renderer.NewRequest(out, r)}
		err := q.sendZip("a", func(ctx context.Context, z *zipArchiver) {
			z.addTree(ctx, wideTree{}, z.out.Root())
		})
		if err != nil {
			t.Error(err)
		}
	})).ServeHTTP(out, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
}

func liveHeapBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestZip_SlowDownloadsOfOneUserLeaveMemoryForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, _ := newEnvWithBrowser(t)
		b := budget.New()
		start := func(user string) *httptest.ResponseRecorder {
			response := httptest.NewRecorder()
			response.Code = 0
			go w.serveZip(t, b, stalledClient{response, t.Context()}, user)
			synctest.Wait()
			return response
		}
		var flood []*httptest.ResponseRecorder
		for range 80 {
			flood = append(flood, start("ada"))
		}
		if got := start("ben").Code; got != http.StatusOK {
			t.Errorf("another user's download has the status %d", got)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		running := slices.IndexFunc(flood, func(r *httptest.ResponseRecorder) bool { return r.Code != http.StatusOK })
		if running < 20 || running > 30 {
			t.Fatalf("%d downloads are running", running)
		}
		for _, r := range flood[running:] {
			response := r.Result()
			response.Request = httptest.NewRequest(http.MethodGet, "/", nil)
			pagetest.Read(t, response, nil).WantStatus(http.StatusTooManyRequests).WantText("@zip.busy")
		}
	})
}

// The budget is only as good as the estimate of an archive's memory.
func TestZip_ReservesTheMemoryThatItKeeps(t *testing.T) {
	w, _ := newEnvWithBrowser(t)
	budget.New().Handler(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		q := &pageRequest{w.pages, w.Renderer.NewRequest(out, r)}
		before := liveHeapBytes()
		var archiver *zipArchiver
		err := q.sendZip("a", func(ctx context.Context, z *zipArchiver) {
			archiver = z
			z.addTree(ctx, wideTree{folderCount: 20}, z.out.Root())
		})
		used, reserved := liveHeapBytes()-before, budget.ListingSize(r.Context())
		runtime.KeepAlive(archiver)
		t.Logf("the archive uses %d KiB and has reserved %d KiB", used>>10, reserved>>10)
		if err != nil || used > reserved || 2*used < reserved {
			t.Errorf("the reservation does not match, or the download has failed: %v", err)
		}
	})).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodHead, "/", nil))
}

// Every listing in the budget relies on the space to charge what it reads.
func TestList_ChargesTheBudget(t *testing.T) {
	w, _ := newEnvWithBrowser(t)
	ada, _ := w.Space(t.Context(), webtest.AccountID("ada"), "ada")
	fillAwkwardLibrary(t, ada)
	budget.New().Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		list, err := budget.HoldCharged(r.Context(), func() ([]space.Info, error) { return ada.List(r.Context(), "/") })
		if charged := budget.ListingSize(r.Context()); err != nil || charged <= 512*int64(len(list)) {
			t.Errorf("%d entries have cost %d bytes: %v", len(list), charged, err)
		}
	})).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil))
}

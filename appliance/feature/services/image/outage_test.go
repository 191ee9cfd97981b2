package image

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/feature/services/objects/objectstest"
	"redhen/provision/testtier/testkit"
)

// brokenLine is a registry with an image of two layers. It cuts each connection for the second layer
// until it is repaired.
type brokenLine struct {
	reference, firstLayer string

	mu         sync.Mutex
	isRepaired bool
	requests   map[string]int // by the digest
}

func newBrokenLine(t *testing.T) *brokenLine {
	image := build(t, "amd64", "first", "second")
	layers := testkit.Value(image.Layers())
	l := &brokenLine{firstLayer: testkit.Value(layers[0].Digest()).String(), requests: map[string]int{}}
	secondLayer := testkit.Value(layers[1].Digest()).String()
	r := imagetest.NewRegistry(t, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			l.mu.Lock()
			l.requests[path.Base(req.URL.Path)]++
			isCut := !l.isRepaired && path.Base(req.URL.Path) == secondLayer
			l.mu.Unlock()
			if isCut {
				panic(http.ErrAbortHandler)
			}
			next.ServeHTTP(w, req)
		})
	})
	l.reference = r.Push(t, "wiki:1", image)
	return l
}

func (l *brokenLine) repair() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isRepaired = true
}

func (l *brokenLine) downloadsOfFirstLayer() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.requests[l.firstLayer]
}

func TestPull_WaitsForALostConnection(t *testing.T) {
	line := newBrokenLine(t)
	source := testkit.Value(Resolve(t.Context(), line.reference, keeper))
	waits := 0
	var last Progress
	err := source.Save(t.Context(), objectstest.New(), func(p Progress) {
		last = p
		if p.IsWaiting {
			waits++
		} else if waits == 1 || waits == 2 {
			t.Errorf("the outage seems over at %+v", p)
		}
		if waits == 3 {
			line.repair()
		}
	})
	if err != nil || waits != 3 || last.IsWaiting || last.DoneBytes != last.TotalBytes {
		t.Errorf("Save = %v after %d waits, with the progress %+v", err, waits, last)
	}
	if n := line.downloadsOfFirstLayer(); n != 1 {
		t.Errorf("the finished layer was downloaded %d times", n)
	}
}

func TestLayerCache_SparesTheNextAttemptTheFinishedLayers(t *testing.T) {
	forEachFile := func(c *LayerCache, do func(path string) error) {
		for _, f := range c.files("") {
			testkit.Must(t, do(filepath.Join(c.Dir, f.Name())))
		}
	}
	age := func(c *LayerCache, d time.Duration) {
		forEachFile(c, func(path string) error { return os.Chtimes(path, time.Time{}, time.Now().Add(-d)) })
	}
	for name, tc := range map[string]struct {
		isFull        bool
		between       func(*LayerCache)
		wantDownloads int
	}{
		"within a day":        {false, func(c *LayerCache) { age(c, 23*time.Hour) }, 1},
		"after a day":         {false, func(c *LayerCache) { age(c, 25*time.Hour) }, 2},
		"after a late error":  {false, func(c *LayerCache) { age(c, 25*time.Hour); c.Renew() }, 1},
		"after a success":     {false, func(c *LayerCache) { c.Clear() }, 2},
		"for another user":    {false, func(c *LayerCache) { c.Owner = "ben/wiki" }, 2},
		"with a full disk":    {true, func(*LayerCache) {}, 2},
		"with damaged layers": {false, func(c *LayerCache) { forEachFile(c, func(path string) error { return os.Truncate(path, 3) }) }, 2},
	} {
		line := newBrokenLine(t)
		o := keeper
		o.Layers = LayerCache{Dir: t.TempDir(), Owner: "anna/wiki", HasRoom: func(int64) bool { return !tc.isFull }}
		ctx, cancel := context.WithCancel(t.Context())
		err := testkit.Value(Resolve(ctx, line.reference, o)).Save(ctx, objectstest.New(), func(p Progress) {
			if p.IsWaiting {
				cancel()
			}
		})
		cancel()
		if !errors.Is(err, context.Canceled) {
			t.Fatalf("%s: the first attempt has ended with %v", name, err)
		}
		tc.between(&o.Layers)
		o.Layers.Prune()
		line.repair()
		if _, err := pull(t, objectstest.New(), line.reference, o); err != nil || line.downloadsOfFirstLayer() != tc.wantDownloads {
			t.Errorf("%s: %d downloads and the error %v, want %d", name, line.downloadsOfFirstLayer(), err, tc.wantDownloads)
		}
	}
}

// The errors have the shapes in which net/http returns them.
func TestIsOutage(t *testing.T) {
	r := &registry{ref: name.MustParseReference("wiki:1")}
	dialing := func(cause error) error { return &url.Error{Op: "Get", Err: &net.OpError{Op: "dial", Err: cause}} }
	for _, tc := range []struct {
		cause error
		want  bool
	}{
		{dialing(&net.DNSError{IsNotFound: true}), true},
		{dialing(syscall.ENETUNREACH), true},
		{&url.Error{Op: "Get", Err: errStalled}, true},
		{io.ErrUnexpectedEOF, true},
		{dialing(errLocalAddress), false},
		{dialing(errPlainHTTP), false},
		{&transport.Error{StatusCode: http.StatusBadGateway}, false},
		{&transport.Error{StatusCode: http.StatusUnauthorized}, false},
	} {
		if got := isOutage(r.explain(t.Context(), tc.cause)); got != tc.want {
			t.Errorf("isOutage(%v) = %t", tc.cause, got)
		}
	}
	if isOutage(damaged(io.ErrUnexpectedEOF)) {
		t.Error("a truncated archive counts as an outage")
	}
}

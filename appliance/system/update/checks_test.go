package update

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"path"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/images/update/releaseindex"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
)

// releaseServer is a web server with the files of a release. A file with nil content never arrives.
type releaseServer struct {
	mu       sync.Mutex
	files    map[string][]byte
	requests int
}

func (s *releaseServer) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests++
	content, ok := s.files[path.Base(r.URL.Path)]
	resp := &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(content))}
	if !ok {
		resp.StatusCode, resp.Status = http.StatusNotFound, "404 Not Found"
	} else if content == nil {
		body, w := io.Pipe()
		context.AfterFunc(r.Context(), func() { w.CloseWithError(context.Cause(r.Context())) })
		resp.Body = body
	}
	return resp, nil
}

func (s *releaseServer) put(name string, content []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files[name] = content
}

func (s *releaseServer) requestCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests
}

// publish replaces the index with one for release 11, which the named key signs.
func (s *releaseServer) publish(t *testing.T, key string, change func(*releaseindex.Index)) {
	x := releaseindex.Index{ReleaseName: "0.2", ReleaseNumber: 11, ExpiresAt: time.Now().Add(releaseindex.Lifetime),
		UpdateURLs: map[layout.Board]string{layout.AMD64: "https://releases.example/pc.update"}}
	if change != nil {
		change(&x)
	}
	file, err := x.Sign(testKey(key))
	if err != nil {
		t.Fatal(err)
	}
	s.put(releaseindex.FileName, file)
}

// newBoxWithIndex returns a box that runs release 10, and a server that offers release 11.
func newBoxWithIndex(t *testing.T) (*testBox, *releaseServer) {
	s := &releaseServer{files: map[string][]byte{"pc.update": buildUpdate(t, testKey("us"))}}
	s.publish(t, "us", nil)
	return newTestBox(t, func(c *Config) {
		c.UpdateFileDir, c.IndexURL, c.HTTPClient = t.TempDir(), "https://releases.example/"+releaseindex.FileName, &http.Client{Transport: s}
	}), s
}

// runFor runs the automatic updates for a while, and reports whether a release was installed.
func (b *testBox) runFor(d time.Duration, f AutoUpdateConfig) bool {
	if f.OnlinePeers == nil {
		f.OnlinePeers = func() []ident.BoxID { return nil }
	}
	if f.RequiresManualApproval == nil {
		f.RequiresManualApproval = func() bool { return false }
	}
	ctx, cancel := context.WithTimeout(b.t.Context(), d)
	defer cancel()
	if err := b.RunAutoUpdate(ctx, f); err != nil {
		b.t.Fatal(err)
	}
	return b.isRestartPending.Load()
}

func TestInstallLatest_InstallsOnlyFromValidIndex(t *testing.T) {
	for name, c := range map[string]struct {
		key     string
		change  func(*releaseindex.Index)
		want    error
		offered string
	}{
		"valid":          {"us", nil, nil, "0.2"},
		"forged":         {"them", nil, releaseindex.ErrBadSignature, ""},
		"expired":        {"us", func(x *releaseindex.Index) { x.ExpiresAt = time.Now() }, releaseindex.ErrExpired, ""},
		"older":          {"us", func(x *releaseindex.Index) { x.ReleaseNumber = 10 }, ErrOlderIndex, ""},
		"other board":    {"us", func(x *releaseindex.Index) { x.UpdateURLs = nil }, ErrNoFileForBoard, ""},
		"old file stays": {"us", func(x *releaseindex.Index) { x.ReleaseNumber = 12 }, ErrUnexpectedRelease, "0.2"},
		"local file":     {"us", func(x *releaseindex.Index) { x.UpdateURLs[layout.AMD64] = "missing" }, ErrDownloadFailed, "0.2"},
	} {
		b, server := newBoxWithIndex(t)
		if err := b.Check(t.Context()); err != nil || b.Announcement(time.Now()) != "0.2" {
			t.Fatalf("the first check: %v, %+v", err, b.CheckState())
		}
		server.publish(t, c.key, c.change)
		_, err := b.InstallLatest(t.Context())
		if !errors.Is(err, c.want) || b.isRestartPending.Load() != (c.want == nil) || b.Announcement(time.Now()) != c.offered {
			t.Errorf("%s: got %v and %+v, want %v", name, err, b.CheckState(), c.want)
		}
		if c.want != nil && (MessageKey(err) == "install.failed" || b.readFile("redhen/b/vmlinuz") != "old kernel of b") {
			t.Errorf("%s: %v has no message, or the card was changed", name, err)
		}
	}
}

func TestRunAutoUpdate_ChecksDailyAndAsksFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, server := newBoxWithIndex(t)
		if b.runFor(2*time.Hour, AutoUpdateConfig{HasKeeper: func() bool { return false }}); server.requestCount() != 0 {
			t.Error("a box without a keeper contacted the server")
		}
		for range 3 { // a restart causes no further check
			if b.runFor(20*time.Hour, AutoUpdateConfig{}) {
				t.Fatal("the box installed a release without being asked")
			}
		}
		if server.requestCount() != 3 || b.Announcement(time.Now()) != "0.2" {
			t.Errorf("%d checks in 60 hours found %+v", server.requestCount(), b.CheckState())
		}
		if got := b.Announcement(time.Now().Add(releaseindex.Lifetime)); got != "" {
			t.Errorf("%s is announced after its index has expired", got)
		}
		testkit.Must(t, b.SetCheckPolicy(new(false), nil))
		if b.runFor(30*time.Hour, AutoUpdateConfig{}); server.requestCount() != 3 {
			t.Error("the box checks although the keeper has turned that off")
		}
	})
}

func TestRunAutoUpdate_UnattendedRespectsPinPauseAndFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, server := newBoxWithIndex(t)
		testkit.Must(t, b.SetCheckPolicy(nil, new(true)))
		if b.runFor(time.Hour, AutoUpdateConfig{RequiresManualApproval: func() bool { return true }}) {
			t.Fatal("a pinned box installed a release")
		}
		testkit.Must(t, b.PostponeAutoUpdates(time.Now().Add(2*time.Hour)))
		if b.runFor(time.Hour, AutoUpdateConfig{}) || b.Announcement(time.Now()) != "" {
			t.Fatal("a paused box installed or announced a release")
		}
		_, err := b.RecordReleaseFailure(11, time.Now())
		testkit.Must(t, err)
		if b.runFor(23*time.Hour, AutoUpdateConfig{}) {
			t.Fatal("the box installed a release that has just failed")
		}
		server.put("pc.update", nil)
		if b.runFor(2*time.Hour, AutoUpdateConfig{}) || b.CheckState().InstallMessageKey == "" {
			t.Fatalf("a stalled download was not given up: %+v", b.CheckState())
		}
		server.put("pc.update", buildUpdate(t, testKey("us")))
		if b.runFor(20*time.Hour, AutoUpdateConfig{}) || !b.runFor(4*time.Hour, AutoUpdateConfig{}) {
			t.Errorf("the box did not try again after a day: %+v", b.CheckState())
		}
	})
}

// A keeper has updated a PC. A Raspberry Pi cannot use that file, and gets its own from the server.
func TestRunAutoUpdate_FollowsPeerOfAnotherBoard(t *testing.T) {
	for indexNumber, want := range map[uint64]bool{11: true, 12: false} {
		synctest.Test(t, func(t *testing.T) {
			b, server := newBoxWithIndex(t)
			b.cfg.RunningRelease.Board = layout.ARM64
			server.put("pi.update", buildUpdate(t, testKey("us"), func(h *bundle.Header) { h.Board, h.ReleaseNumber = layout.ARM64, indexNumber }))
			server.publish(t, "us", func(x *releaseindex.Index) {
				x.ReleaseNumber, x.UpdateURLs[layout.ARM64] = indexNumber, "https://releases.example/pi.update"
			})
			peer := newUpdatedPeer(t, 0)
			peer.CanaryPeriod = 3 * time.Hour
			if b.runFor(2*time.Hour, peer) {
				t.Fatal("the box followed before the release had run well")
			}
			if got := b.runFor(2*time.Hour, peer); got != want {
				t.Errorf("with release %d in the index, installed is %t", indexNumber, got)
			}
		})
	}
}

func TestRunAutoUpdate_NewKeeperMustAllowUnattendedInstallationAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := newBoxWithIndex(t)
		keeper := ident.AccountID("ada")
		b.cfg.Keeper = func() ident.AccountID { return keeper }
		testkit.Must(t, b.SetCheckPolicy(nil, new(true)))
		if keeper = ""; !b.CheckState().IsUnattended {
			t.Error("a box that cannot read its circle forgets the setting")
		}
		if keeper = "ben"; b.CheckState().IsUnattended || b.runFor(25*time.Hour, AutoUpdateConfig{}) {
			t.Fatal("the box follows the choice of its former keeper")
		}
		testkit.Must(t, b.SetCheckPolicy(nil, new(true)))
		if !b.runFor(time.Hour, AutoUpdateConfig{}) {
			t.Error("the box ignores the choice of its new keeper")
		}
	})
}

func TestRunAutoUpdate_ConsentWithoutKeeperEndsAtLaterHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := newBoxWithIndex(t)
		testkit.Must(t, b.SetCheckPolicy(nil, new(true)))
		b.cfg.Keeper = func() ident.AccountID { return "ada" }
		if !b.runFor(25*time.Hour, AutoUpdateConfig{}) {
			t.Fatal("the box ignores the setting of an older release")
		}
		if b.cfg.Keeper = func() ident.AccountID { return "ben" }; b.CheckState().IsUnattended {
			t.Error("the box follows the choice of its former keeper")
		}
	})
}

// The settings outlive an update, but a huge number from a stolen key does not.
func TestCheckState_StartsAnewWithEachRelease(t *testing.T) {
	b, server := newBoxWithIndex(t)
	server.publish(t, "us", func(x *releaseindex.Index) { x.ReleaseNumber = 1 << 60 })
	testkit.Must(t, errors.Join(b.SetCheckPolicy(nil, new(true)), b.Check(t.Context())))
	b.cfg.RunningRelease.ReleaseNumber = 9
	server.publish(t, "us", nil)
	if err := b.Check(t.Context()); err != nil || !b.CheckState().IsUnattended || b.CheckState().LatestNumber != 11 {
		t.Errorf("got %v and %+v", err, b.CheckState())
	}
}

func TestCheck_RefusesWithUnsetClock(t *testing.T) {
	b, _ := newBoxWithIndex(t)
	b.cfg.RunningRelease.ReleaseNumber = uint64(time.Now().Add(time.Hour).Unix())
	if err := b.Check(t.Context()); !errors.Is(err, ErrClockNotSet) {
		t.Errorf("got %v", err)
	}
}

func TestIsYearOld(t *testing.T) {
	made := time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)
	r := layout.ReleaseInfo{ReleaseNumber: uint64(made.Unix())}
	if IsYearOld(r, made.AddDate(1, 0, -1)) || !IsYearOld(r, made.AddDate(1, 0, 1)) || IsYearOld(layout.ReleaseInfo{ReleaseNumber: 10}, made) {
		t.Error("a release must be old after one year, and only if its number is a date")
	}
}

package update

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/images/update/slot"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/statedir"
)

func testKey(name string) ed25519.PrivateKey {
	sum := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(sum[:])
}

// testBox is an SD card simulated in a directory, and an updater that runs from slot A of that
// card.
type testBox struct {
	*Updater
	t   *testing.T
	dir string
}

// cardInDir returns the card in dir, as seen from the running slot.
func cardInDir(dir string, running layout.Slot) SDCardInstallTarget {
	return SDCardInstallTarget{slot.NewUEFILoader(dir, running), dir, func(s layout.Slot) string { return filepath.Join(dir, "root."+string(s)) }}
}

func newTestBox(t *testing.T, change ...func(*Config)) *testBox {
	t.Helper()
	b := &testBox{t: t, dir: t.TempDir()}
	name, entry := slot.EncodeBootEntry(layout.SlotA, "0.1", 1, "root=a")
	for path, content := range map[string]string{
		layout.BootEntriesDir + "/" + name: string(entry),
		"redhen/a/vmlinuz":                 "kernel of a",
		"redhen/b/vmlinuz":                 "old kernel of b",
		"redhen/b/overlays/old.dtbo":       "of another release",
		"root.a":                           "root of a",
		"root.b":                           strings.Repeat("old root of b", 100),
	} {
		path = filepath.Join(b.dir, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	cfg := Config{
		InstallTarget: cardInDir(b.dir, layout.SlotA), RunningRelease: layout.ReleaseInfo{Board: layout.AMD64, ReleaseName: "0.1", ReleaseNumber: 10, FormatLevel: 1},
		TrustedKeys: []ed25519.PublicKey{testKey("us").Public().(ed25519.PublicKey)},
	}
	for _, c := range change {
		c(&cfg)
	}
	b.Updater = New(cfg)
	return b
}

func (b *testBox) readFile(name string) string {
	b.t.Helper()
	content, err := os.ReadFile(filepath.Join(b.dir, name))
	if err != nil {
		return ""
	}
	return string(content)
}

func (b *testBox) bootEntries() (names []string) {
	b.t.Helper()
	list, err := os.ReadDir(filepath.Join(b.dir, layout.BootEntriesDir))
	if err != nil {
		b.t.Fatal(err)
	}
	for _, e := range list {
		names = append(names, e.Name())
	}
	return names
}

// updateFiles returns the files that the test update contains.
func updateFiles() map[string]string {
	return map[string]string{
		"root": "new root", "boot/vmlinuz": strings.Repeat("new kernel", 3000), "boot/overlays/hat.dtbo": "hat", "boot/overlays/README": "x",
	}
}

// buildUpdate builds an update file that is signed with k.
func buildUpdate(t testing.TB, k ed25519.PrivateKey, change ...func(*bundle.Header)) []byte {
	t.Helper()
	files := updateFiles()
	h := bundle.Header{Board: layout.AMD64, ReleaseName: "0.2", ReleaseNumber: 11, MaxFormatLevel: 1, Cmdlines: bundle.KernelCmdlines{UEFISlotA: "root=a", UEFISlotB: "root=b new"}}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		h.Files = append(h.Files, bundle.File{Name: name, Size: int64(len(files[name])), SHA256: sha256.Sum256([]byte(files[name]))})
	}
	for _, c := range change {
		c(&h)
	}
	var b bytes.Buffer
	err := bundle.Write(&b, h, k, func(name string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(files[name])), nil })
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestInstall_WritesInactiveSlot(t *testing.T) {
	b := newTestBox(t)
	release, err := b.Install(t.Context(), bytes.NewReader(buildUpdate(t, testKey("us"))))
	if err != nil || release != (layout.ReleaseInfo{Board: layout.AMD64, ReleaseName: "0.2", ReleaseNumber: 11, FormatLevel: 1}) {
		t.Fatalf("installed %+v, %v", release, err)
	}
	if got, want := b.bootEntries(), []string{"redhen-1-a.conf", "redhen-2-b+3.conf"}; !slices.Equal(got, want) {
		t.Errorf("entries %q, want %q", got, want)
	}
	if got := b.readFile(layout.BootEntriesDir + "/redhen-2-b+3.conf"); !strings.Contains(got, "options root=b new\n") {
		t.Errorf("entry %q", got)
	}
	for name, want := range updateFiles() {
		if rest, ok := strings.CutPrefix(name, bundle.BootFilePrefix); ok && b.readFile("redhen/b/"+rest) != want {
			t.Errorf("%s is %.40q", name, b.readFile("redhen/b/"+rest))
		}
	}
	if got := b.readFile("root.b"); !strings.HasPrefix(got, "new root") {
		t.Errorf("root %.40q", got)
	}
	if b.readFile("redhen/b/overlays/old.dtbo") != "" {
		t.Error("a file of the release before is still there")
	}
	if b.readFile("redhen/a/vmlinuz") != "kernel of a" || b.readFile("root.a") != "root of a" {
		t.Error("the slot that runs was changed")
	}
	if err := b.Run(t.Context()); !errors.Is(err, ErrRestartRequired) {
		t.Errorf("Run: %v, want ErrRestart", err)
	}
}

func TestInstall_RejectedUpdateChangesNothing(t *testing.T) {
	trial := func(c *Config) {
		c.InstallTarget = cardInDir(c.InstallTarget.(SDCardInstallTarget).BootDir, layout.SlotB)
	}
	for _, c := range []struct {
		name   string
		b      []byte
		want   error
		change func(*Config)
	}{
		{"unsigned", buildUpdate(t, nil), bundle.ErrUnsigned, nil},
		{"somebody else's", buildUpdate(t, testKey("them")), bundle.ErrBadSignature, nil},
		{"a picture", []byte("\x89PNG, and so on, and so on"), bundle.ErrNotBundle, nil},
		{"other board", buildUpdate(t, testKey("us"), func(h *bundle.Header) { h.Board = layout.ARM64 }), ErrWrongBoard, nil},
		{"older", buildUpdate(t, testKey("us"), func(h *bundle.Header) { h.ReleaseNumber = 9 }), ErrOlderRelease, nil},
		{"the same", buildUpdate(t, testKey("us"), func(h *bundle.Header) { h.ReleaseNumber = 10 }), ErrAlreadyInstalled, nil},
		{"below the level", buildUpdate(t, testKey("us")), ErrFormatLevelTooLow, func(c *Config) { c.CircleFormatLevel = func() uint64 { return 2 } }},
		{"on trial", buildUpdate(t, testKey("us")), ErrReleaseOnTrial, trial},
	} {
		b := newTestBox(t)
		if c.change != nil {
			b = newTestBox(t, c.change)
		}
		if c.want == ErrReleaseOnTrial {
			dir := filepath.Join(b.dir, layout.BootEntriesDir)
			if err := os.Rename(filepath.Join(dir, "redhen-1-a.conf"), filepath.Join(dir, "redhen-2-b+2-1.conf")); err != nil {
				t.Fatal(err)
			}
		}
		before := b.bootEntries()
		if _, err := b.Install(t.Context(), bytes.NewReader(c.b)); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
		if got := b.bootEntries(); !slices.Equal(got, before) || b.readFile("redhen/b/vmlinuz") != "old kernel of b" || !strings.HasPrefix(b.readFile("root.b"), "old root") {
			t.Errorf("%s: something was changed", c.name)
		}
		if words := DescribeError(nil, c.want); !strings.Contains(words, "Nothing was changed") || strings.Contains(words, c.want.Error()) {
			t.Errorf("%s: %q", c.name, words)
		}
	}
}

// TestInstall_NeverActivatesTruncatedUpdate truncates the update file at many offsets and checks
// that no truncated update is activated.
func TestInstall_NeverActivatesTruncatedUpdate(t *testing.T) {
	complete := buildUpdate(t, testKey("us"))
	for n := 0; n < len(complete); n += 1 + len(complete)/60 {
		b := newTestBox(t)
		if _, err := b.Install(t.Context(), bytes.NewReader(complete[:n])); err == nil {
			t.Errorf("%d of %d bytes were installed", n, len(complete))
		}
		if got, want := b.bootEntries(), []string{"redhen-1-a.conf"}; !slices.Equal(got, want) {
			t.Errorf("after %d bytes: entries %q, want %q", n, got, want)
		}
		// A complete update can still be installed afterwards.
		if _, err := b.Install(t.Context(), bytes.NewReader(complete)); err != nil {
			t.Errorf("after %d bytes: %v", n, err)
		}
	}
}

// TestInstall_FailsIfLeaseExpired covers a download that outlasts the update lease, the expiring
// lock that lets only one box of a circle update at a time. If another box has acquired the lease
// in the meantime, the installation fails, and the release that was written to the SD card is not
// activated.
func TestInstall_FailsIfLeaseExpired(t *testing.T) {
	asked, released := 0, false
	b := newTestBox(t, func(c *Config) {
		c.SetUpdateLease = func(_ context.Context, acquire bool) error {
			if !acquire {
				released = true
				return nil
			}
			if asked++; asked > 1 {
				return errors.New("another has it by now")
			}
			return nil
		}
	})
	if _, err := b.Install(t.Context(), bytes.NewReader(buildUpdate(t, testKey("us")))); !errors.Is(err, ErrOtherBoxUpdating) {
		t.Errorf("got %v, want ErrNotNow", err)
	}
	if got, want := b.bootEntries(), []string{"redhen-1-a.conf"}; !slices.Equal(got, want) || !released {
		t.Errorf("entries %q, want %q; given back: %t", got, want, released)
	}
}

func TestInstall_StopsWhenContextIsCancelled(t *testing.T) {
	b := newTestBox(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := b.Install(ctx, bytes.NewReader(buildUpdate(t, testKey("us")))); err == nil {
		t.Error("it was installed all the same")
	}
}

func TestInstall_RejectsConcurrentInstall(t *testing.T) {
	b := newTestBox(t)
	r, w := io.Pipe()
	done := make(chan error, 1)
	go func() { // ends when the pipe is closed
		_, err := b.Install(t.Context(), r)
		done <- err
	}()
	w.Write(buildUpdate(t, testKey("us"))[:20])
	if _, err := b.Install(t.Context(), bytes.NewReader(buildUpdate(t, testKey("us")))); !errors.Is(err, ErrInstallInProgress) {
		t.Errorf("got %v, want ErrBusy", err)
	}
	w.Close()
	if err := <-done; !errors.Is(err, bundle.ErrCorrupt) {
		t.Errorf("the first: %v, want ErrDamaged", err)
	}
}

// slowStream is a stream between two boxes.
type slowStream struct {
	net.Conn
	transferTime time.Duration // transfer time of a whole release
}

func (s slowStream) ReadFrom(r io.Reader) (int64, error) {
	time.Sleep(s.transferTime)
	return io.Copy(s.Conn, r)
}

func (s slowStream) CloseWrite() error { return nil }
func (s slowStream) Reset() error      { return s.Close() }

// newUpdatedPeer returns an [AutoUpdateConfig] with one peer that runs release 11. Downloading the
// release from that peer takes the given time.
func newUpdatedPeer(t *testing.T, transferTime time.Duration, change ...func(*bundle.Header)) AutoUpdateConfig {
	t.Helper()
	peer := newTestBox(t, func(c *Config) { c.UpdateFileDir = t.TempDir() })
	if _, err := peer.Install(t.Context(), bytes.NewReader(buildUpdate(t, testKey("us"), change...))); err != nil {
		t.Fatal(err)
	}
	peer.cfg.RunningRelease.ReleaseNumber = 11 // simulates the restart
	return AutoUpdateConfig{
		OnlinePeers: func() []ident.BoxID { return []ident.BoxID{"friend"} }, RequiresManualApproval: func() bool { return false }, CanaryPeriod: DefaultCanaryPeriod,
		OpenStream: func(context.Context, ident.BoxID) (p2papi.Stream, error) {
			return openStreamTo(peer, transferTime), nil
		},
	}
}

// openStreamTo returns a stream of [Protocol] on which peer answers.
func openStreamTo(peer *testBox, transferTime time.Duration) p2papi.Stream {
	local, remote := net.Pipe()
	go peer.HandleStream(peer.t.Context(), "me", slowStream{remote, transferTime}) // ends after it has answered
	return slowStream{local, 0}
}

// TestInstallFromPeer_ToleratesSlowUplink checks that a download may take hours, because a peer's
// uplink may be very slow and in use. An aborted download starts from the beginning, so with a
// short timeout it would occupy the uplink forever and never finish.
func TestInstallFromPeer_ToleratesSlowUplink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBox(t, func(c *Config) { c.UpdateFileDir = t.TempDir() })
		if err := b.installFromPeer(t.Context(), newUpdatedPeer(t, 2*time.Hour), "friend", ReleaseOffer{ReleaseNumber: 11}); err != nil {
			t.Error(err)
		}
	})
}

// TestRecordFailure_BacksOffExponentially checks that a failed release is retried after a day, and
// after longer periods for further failures. It is never blocked permanently, because a power cut
// or a network outage looks like a faulty release.
func TestRecordFailure_BacksOffExponentially(t *testing.T) {
	withStore := func(c *Config) { c.UpdateFileDir = t.TempDir() }
	b, now := newTestBox(t, withStore), time.Now().Add(48*time.Hour)
	from := newUpdatedPeer(t, 0)
	from.Now = func() time.Time { return now }
	wouldInstall := func() bool { box, _, _ := b.findBestOffer(t.Context(), from); return box != "" }
	if !wouldInstall() {
		t.Fatal("it does not take a release that is new to it")
	}
	for _, days := range []int{1, 2, 4, 8, 16, 16} {
		tried, backoff := now, time.Duration(days)*24*time.Hour
		for range 2 { // a repeated call must change nothing, because the real caller retries until it has logged the failure
			if got, err := b.RecordReleaseFailure(11, tried); err != nil || got != backoff {
				t.Fatalf("pause of %v, %v; want %v", got, err, backoff)
			}
		}
		if now = tried.Add(backoff - time.Minute); wouldInstall() {
			t.Errorf("tried again before %v are over", backoff)
		}
		if now = tried.Add(backoff); !wouldInstall() {
			t.Errorf("not tried again after %v", backoff)
		}
	}
}

// TestRecordFailure_TracksEachRelease checks that the failure of one release does not end the
// backoff of another. Peers may run several releases, and the box would otherwise alternate between
// them with a restart each time.
func TestRecordFailure_TracksEachRelease(t *testing.T) {
	b, now := newTestBox(t, func(c *Config) { c.UpdateFileDir = t.TempDir() }), time.Now()
	for _, number := range []uint64{11, 12} {
		if _, err := b.RecordReleaseFailure(number, now); err != nil {
			t.Fatal(err)
		}
	}
	for _, number := range []uint64{11, 12} {
		if !b.store.loadState().isInBackoff(number, now.Add(time.Hour)) {
			t.Errorf("release %d is taken again within the hour", number)
		}
	}
}

// TestRecordFailure_WritesOnce checks that an unchanged failure is not written again. A box whose
// peers are offline reports the outcome of its update every few seconds, and that many writes would
// wear out the SD card.
func TestRecordFailure_WritesOnce(t *testing.T) {
	b, now := newTestBox(t, func(c *Config) { c.UpdateFileDir = t.TempDir() }), time.Now()
	file, before := b.store.path(statedir.UpdateHistoryFile), now.Add(-time.Hour).Truncate(time.Second)
	_, first := b.RecordReleaseFailure(11, now)
	if err := errors.Join(first, os.Chtimes(file, before, before)); err != nil {
		t.Fatal(err)
	}
	if _, err := b.RecordReleaseFailure(11, now); err != nil {
		t.Fatal(err)
	}
	if st, err := os.Stat(file); err != nil || !st.ModTime().Equal(before) {
		t.Errorf("the same is written again: %v", err)
	}
}

// fakeLoader is a boot loader that records when the release was confirmed.
type fakeLoader struct {
	slot.Loader
	onTrial     bool
	confirmedAt time.Time
}

func (l *fakeLoader) OnTrial() (bool, error) { return l.onTrial, nil }
func (l *fakeLoader) ConfirmRunningRelease() error {
	l.onTrial, l.confirmedAt = false, time.Now()
	return nil
}

func TestRun_ConfirmsWhenHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		l := &fakeLoader{onTrial: true}
		u := New(Config{InstallTarget: SDCardInstallTarget{Loader: l}, CheckHealth: func(context.Context) error {
			if time.Since(begin) < time.Minute {
				return errors.New("not all friends are in reach")
			}
			return nil
		}})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := u.Run(ctx); err != nil {
			t.Error(err)
		}
		if got := l.confirmedAt.Sub(begin); got < time.Minute || got > time.Minute+5*time.Second {
			t.Errorf("confirmed after %v, want a minute", got)
		}
	})
}

func TestRun_NeverConfirmsWhenUnhealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLoader{onTrial: true}
		u := New(Config{InstallTarget: SDCardInstallTarget{Loader: l}, CheckHealth: func(context.Context) error { return errors.New("ill") }})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := u.Run(ctx); err != nil || !l.confirmedAt.IsZero() {
			t.Errorf("confirmed at %v, %v", l.confirmedAt, err)
		}
	})
}

func TestUploadHandler_InstallsAuthorizedPUT(t *testing.T) {
	b := newTestBox(t)
	allow := true
	handler := b.UploadHandler(func(w http.ResponseWriter, _ *http.Request) bool {
		if !allow {
			w.WriteHeader(http.StatusUnauthorized)
		}
		return allow
	})
	send := func(method string, body []byte) (int, string) {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(method, "/update", bytes.NewReader(body)))
		return w.Code, w.Body.String()
	}
	if code, text := send("GET", nil); code != http.StatusMethodNotAllowed || text == "" {
		t.Errorf("GET: %d %s", code, text)
	}
	if code, text := send("PUT", buildUpdate(t, nil)); code != http.StatusUnprocessableEntity || !strings.Contains(text, "isn’t signed") {
		t.Errorf("unsigned: %d %s", code, text)
	}
	allow = false
	if code, _ := send("PUT", buildUpdate(t, testKey("us"))); code != http.StatusUnauthorized || len(b.bootEntries()) != 1 {
		t.Errorf("a stranger: %d", code)
	}
	allow = true
	if code, text := send("PUT", buildUpdate(t, testKey("us"))); code != http.StatusOK || !strings.Contains(text, "Version 0.2 installed") {
		t.Errorf("good: %d %s", code, text)
	}
}

func TestDescribeError_CoversAllErrors(t *testing.T) {
	for _, err := range []error{bundle.ErrNewerFormat, bundle.ErrCorrupt, ErrInstallInProgress, ErrNotStaged, context.Canceled, errors.New("write /dev/vda3: input/output error")} {
		if got := DescribeError(nil, fmt.Errorf("install update: %w", err)); !strings.Contains(got, "Nothing was changed.") && !strings.Contains(got, "Nothing is lost.") {
			t.Errorf("%v: %q", err, got)
		}
	}
}

func TestReadTrustedKeys_ValidatesFile(t *testing.T) {
	const name = "etc/redhen/update.pub"
	good := hex.EncodeToString(testKey("us").Public().(ed25519.PublicKey))
	for text, want := range map[string]int{"": 0, good + "\n": 1, good + "\n" + good: 2, "nonsense": -1, good[:10]: -1, strings.Repeat(good+"\n", 9): -1} {
		keys, err := readTrustedKeys(fstest.MapFS{name: {Data: []byte(text)}})
		if (err != nil) != (want < 0) || err == nil && len(keys) != want {
			t.Errorf("%.40q: %d keys, %v; want %d", text, len(keys), err, want)
		}
	}
	if _, err := readTrustedKeys(fstest.MapFS{}); err == nil {
		t.Error("an image without the file trusts somebody")
	}
}

func TestLocalConfig_ReportsNoSlotsWithoutCard(t *testing.T) {
	if _, err := LocalConfig(); err != nil && !errors.Is(err, slot.ErrNoSlots) {
		t.Errorf("got %v", err)
	}
}

// TestInstall_RemovesLeftoverTempFile checks that a partial update file from a power cut is
// removed, so that it does not use disk space forever.
func TestInstall_RemovesLeftoverTempFile(t *testing.T) {
	b := newTestBox(t, func(c *Config) { c.UpdateFileDir = t.TempDir() })
	leftover := b.store.createTemp()
	leftover.Close()
	if _, err := b.Install(t.Context(), bytes.NewReader(buildUpdate(t, testKey("us")))); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(leftover.Name()); err == nil {
		t.Error("it is still there")
	}
}

// TestFindBestOffer_VariesPeer checks that the source of a download varies. A peer with a corrupt
// file still offers it, and must not block the other peers forever.
func TestFindBestOffer_VariesPeer(t *testing.T) {
	b, from := newTestBox(t), newUpdatedPeer(t, 0)
	from.OnlinePeers = func() []ident.BoxID { return []ident.BoxID{"one", "other"} }
	from.Now = func() time.Time { return time.Now().Add(2 * DefaultCanaryPeriod) }
	asked := map[ident.BoxID]bool{}
	for range 64 {
		testBox, _, _ := b.findBestOffer(t.Context(), from)
		asked[testBox] = true
	}
	if len(asked) != 2 {
		t.Errorf("it would fetch from %v alone", asked)
	}
}

func TestAutoUpdate_WaitsForUnsavedDataUnlessRequired(t *testing.T) {
	for _, c := range []struct{ isUnsaved, isRequired, want bool }{{false, false, true}, {true, false, false}, {true, true, true}} {
		synctest.Test(t, func(t *testing.T) {
			peer := newUpdatedPeer(t, 0)
			peer.HasUnsavedData = func() bool { return c.isUnsaved }
			peer.IsUpdateRequired = func() bool { return c.isRequired }
			peer.CanaryPeriod = time.Nanosecond
			if got := newStagingBox(t).runFor(15*time.Minute, peer); got != c.want {
				t.Errorf("%+v: installed is %t", c, got)
			}
		})
	}
}

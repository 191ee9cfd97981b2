package boot

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/core"
	"redhen/appliance/frontend/api"
	"redhen/board/boardtest"
	"redhen/images/layout"
	"redhen/provision/testtier/testkit"
)

const testPassword = "a good enough password"

// testTimeout is a generous limit for operations that take only a moment on an idle machine.
const testTimeout = 3 * time.Minute

// testBox is a box that runs in the test process.
type testBox struct {
	*Appliance
	cancel    context.CancelFunc
	runResult chan error
}

func testConfig(dir string) Config {
	return Config{Features: testFeatures(), Config: core.Config{
		StateDir: dir, HTTPAddr: "127.0.0.1:0", P2PListenIP: netip.MustParseAddr("127.0.0.1"), SecondVoterDelay: time.Second,
		PasswordHashCost: account.HashCost{Passes: 1, MemoryKiB: 8}, RaftLogSegmentBytes: 512 << 10,
	}}
}

// startBox starts a box that runs until the test ends.
func startBox(t testing.TB, dir string, options ...func(*Config)) *testBox {
	t.Helper()
	cfg := testConfig(dir)
	for _, c := range options {
		c(&cfg)
	}
	a, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	b := &testBox{a, cancel, make(chan error, 1)}
	go func() { b.runResult <- a.Run(ctx) }()
	t.Cleanup(func() { b.stop(t) })
	return b
}

// stop stops the box. It may be called more than once.
func (b *testBox) stop(t testing.TB) {
	t.Helper()
	b.cancel()
	select {
	case err := <-b.runResult:
		if err != nil {
			t.Errorf("box: %v", err)
		}
		b.runResult <- nil
	case <-time.After(testTimeout):
		t.Error("the box does not end")
	}
}

func (b *testBox) createCircle(t testing.TB) {
	t.Helper()
	err := b.Circle().Create(t.Context(), "Hens", circle.BoxLocation{HouseName: "Mill Lane", BoxName: "hen"}, circle.UserDetails{LoginName: "anna", Password: testPassword})
	testkit.Must(t, err)
}

// doRequest sends an HTTP request as the user anna, or anonymously if pass is empty.
func (b *testBox) doRequest(t *testing.T, method, path, pass string, body io.Reader) (status int, header http.Header, text string) {
	t.Helper()
	req, err := http.NewRequest(method, "http://"+b.Addr()+path, body)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Depth", "0")
	if pass != "" {
		req.SetBasicAuth("anna", pass)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b2, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, resp.Header, string(b2)
}

func TestFrontends_RouteAndAuthenticateRequests(t *testing.T) {
	b := startBox(t, t.TempDir())
	b.createCircle(t)
	if status, _, text := b.doRequest(t, "GET", "/healthz", "", nil); status != 200 || text != "ok\n" {
		t.Errorf("healthz: %d %q", status, text)
	}
	if status, _, text := b.doRequest(t, "GET", "/", "", nil); status != 200 || !strings.Contains(text, "<html") {
		t.Errorf("front page: %d", status)
	}
	status, head, _ := b.doRequest(t, "PROPFIND", "/dav/anna/", "", nil)
	if status != 401 || len(head.Values("WWW-Authenticate")) != 2 {
		t.Errorf("WebDAV without a password: %d, %q", status, head.Values("WWW-Authenticate"))
	}
	if status, _, _ := b.doRequest(t, "PROPFIND", "/dav/anna/", "a wrong password", nil); status != 401 {
		t.Errorf("WebDAV with a wrong password: %d", status)
	}
	quotaPattern := regexp.MustCompile(`<D:quota-available-bytes>[1-9]\d+<`)
	for _, path := range []string{"/", "/dav/", "/dav/anna/"} { // Windows starts at the root
		if status, head, _ := b.doRequest(t, "OPTIONS", path, "", nil); status != 200 || head.Get("MS-Author-Via") != "DAV" {
			t.Errorf("OPTIONS %s: %d, %v", path, status, head)
		}
		if status, _, text := b.doRequest(t, "PROPFIND", path, testPassword, nil); status != 207 || !quotaPattern.MatchString(text) || strings.Contains(text, " 0001 ") {
			t.Errorf("WebDAV at %s: %d, want the room there is, and a real date: %s", path, status, text)
		}
	}
	if status, _, _ := b.doRequest(t, "PROPFIND", "/dav/somebody/", testPassword, nil); status != 404 {
		t.Errorf("somebody else's space: %d", status)
	}
	if status, _, _ := b.doRequest(t, "GET", "/metrics", "", nil); status == 200 {
		t.Error("figures are shown to everybody")
	}
}

// A box still has its key, its circle and its files after a restart.
func TestRestart_PreservesKeyCircleAndFiles(t *testing.T) {
	dir := t.TempDir()
	b := startBox(t, dir)
	b.createCircle(t)
	if status, head, text := b.doRequest(t, "PUT", "/dav/anna/eggs.txt", testPassword, strings.NewReader("three")); status != 201 || head.Get("Redhen-Kept") != "1" {
		t.Fatalf("write: %d, kept %q, %s", status, head.Get("Redhen-Kept"), text)
	}
	before := b.BoxInfo()
	b.stop(t)
	restarted := startBox(t, dir)
	if now := restarted.BoxInfo(); now.ID != before.ID || now.CircleName != "Hens" || now.HouseName != "Mill Lane" || now.Name != "hen" || now.ClaimCode != "" {
		t.Errorf("after a restart: %+v, was %+v", now, before)
	}
	if status, _, text := restarted.doRequest(t, "GET", "/dav/anna/eggs.txt", testPassword, nil); status != 200 || text != "three" {
		t.Errorf("read after a restart: %d %q", status, text)
	}
}

// A request that is in progress when the box is told to stop still gets its response.
func TestShutdown_LetsUploadsFinish(t *testing.T) {
	b := startBox(t, t.TempDir())
	b.createCircle(t)
	body, send := io.Pipe()
	type answer struct {
		status int
		copies string
	}
	answered := make(chan answer, 1)
	go func() {
		req, err := http.NewRequest("PUT", "http://"+b.Addr()+"/dav/anna/late.txt", body)
		if err != nil {
			panic(err)
		}
		req.SetBasicAuth("anna", testPassword)
		req.Header.Set("Expect", "100-continue") // the client sends the body once the handler starts to read it
		resp, err := (&http.Client{Transport: &http.Transport{ExpectContinueTimeout: testTimeout}}).Do(req)
		if err != nil {
			t.Error(err)
			answered <- answer{}
			return
		}
		resp.Body.Close()
		answered <- answer{resp.StatusCode, resp.Header.Get("Redhen-Kept")}
	}()
	fmt.Fprint(send, "first half, ")
	b.cancel()
	waitUntilRefused(t, b.Addr())
	fmt.Fprint(send, "second half")
	send.Close()
	if got := <-answered; got != (answer{201, "1"}) {
		t.Errorf("upload during the end: %+v", got)
	}
}

// waitUntilRefused waits until connections to addr are refused.
func waitUntilRefused(t *testing.T, addr string) {
	t.Helper()
	waitUntil(t, "nobody listens any more", func() bool {
		c, err := net.Dial("tcp", addr)
		if err == nil {
			c.Close()
		}
		return err != nil
	})
}

// An Open that fails releases what it has acquired, so that a later Open succeeds.
func TestOpen_ReleasesResourcesOnFailure(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	cfg := testConfig(dir)
	cfg.HTTPAddr = l.Addr().String()
	if _, err := Open(cfg); err == nil {
		t.Fatal("opened on a port that is taken")
	}
	l.Close()
	cfg = testConfig(dir)
	a, err := Open(cfg)
	if err != nil {
		t.Fatalf("open after a failure: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := a.Run(ctx); err != nil {
		t.Errorf("run: %v", err)
	}
	if _, err := Open(Config{}); err == nil {
		t.Error("opened without a directory")
	}
}

func TestBoxInfo_HasClaimCodeUntilClaimed(t *testing.T) {
	b := startBox(t, t.TempDir())
	if about := b.BoxInfo(); about.IsClaimed || len(about.ClaimCode) != 8 {
		t.Errorf("fresh box: %+v", about)
	}
	b.createCircle(t)
	if about := b.BoxInfo(); !about.IsClaimed || about.ClaimCode != "" {
		t.Errorf("claimed box: %+v", about)
	}
}

func TestSocket_AccessibleOnlyToOwner(t *testing.T) {
	dir := t.TempDir()
	startBox(t, dir)
	info, err := os.Stat(filepath.Join(dir, api.SocketName))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("socket: %v, %v; want 0600", info.Mode(), err)
	}
}

// A box with a hung component does not answer health checks. The test simulates the hang with a
// node that is not running yet.
func TestHealthz_SilentWhileNodeHangs(t *testing.T) {
	a, err := Open(testConfig(t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	probe := func(ctx context.Context) string {
		w := httptest.NewRecorder()
		a.frontends.handleHealthz(w, httptest.NewRequestWithContext(ctx, "GET", "/healthz", nil))
		return w.Body.String()
	}
	shortCtx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if got := probe(shortCtx); got != "" {
		t.Errorf("it says %q", got)
	}
	ctx, cancel := context.WithCancel(context.Background())
	b := &testBox{a, cancel, make(chan error, 1)}
	go func() { b.runResult <- a.Run(ctx) }()
	t.Cleanup(func() { b.stop(t) })
	if got := probe(t.Context()); got != "ok\n" {
		t.Errorf("it says %q", got)
	}
}

// The event log records exactly once that a box hung and was restarted.
func TestEventLog_RecordsHangOnce(t *testing.T) {
	dir, machine := t.TempDir(), boardtest.NewFS("pi4")
	boardtest.SetFile(machine, layout.HangMarkerPath[1:], string(layout.EncodeHangMarker(time.Unix(1_800_000_000, 0))))
	withMachine := func(cfg *Config) { cfg.MachineFS = machine }
	b := startBox(t, dir, withMachine)
	b.createCircle(t)
	b.stop(t)
	const sentence = "Hen at Mill Lane stopped responding and restarted automatically."
	countEvents := func(b *testBox) (n int) {
		lines, err := b.core.Status.EventLog(nil, 100)
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range lines {
			if l.Description == sentence {
				n++
			}
		}
		return n
	}
	b = startBox(t, dir, withMachine)
	if !testkit.Poll(testTimeout, 100*time.Millisecond, func() bool { return countEvents(b) != 0 }) {
		lines, err := b.core.Status.EventLog(nil, 100)
		t.Fatalf("the diary does not say so: %+v, %v", lines, err)
	}
	b.stop(t)
	b = startBox(t, dir, withMachine) // the machine still reports the same hang, as it would after a crash
	if err := b.reportPreviousHang(t.Context()); err != nil || countEvents(b) != 1 {
		t.Errorf("it stands there %d times, %v", countEvents(b), err)
	}
}

// A request can arrive before the node has started its replicas, and so before it knows that they
// may have missed changes.
func TestCatchUp_WaitsUntilTheNodeRuns(t *testing.T) {
	a, err := Open(testConfig(t.TempDir()))
	testkit.Must(t, err)
	defer a.close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	start := time.Now()
	a.core.Node.WaitCaughtUp(ctx)
	if deadline, _ := ctx.Deadline(); time.Now().Before(deadline) {
		t.Errorf("the wait ended after %v, although the node does not run", time.Since(start))
	}
}

package boot

import (
	"context"
	"errors"
	"html"
	"image"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/degraded"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/appliance/system/update"
	"redhen/appliance/system/wifisetup"
	"redhen/board/panel"
	"redhen/board/wifi"
	"redhen/board/wifi/hotspot"
	"redhen/provision/ident"
	"redhen/provision/p2p/localname"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

var letterContent = strings.Repeat("dear hen, ", 20_000) // too large to be stored inline in the catalog

// newUsedStateDir returns the state directory and the ID of a stopped box that is the only member
// of its circle and stores one file, letter.txt.
func newUsedStateDir(t *testing.T) (dir string, id ident.BoxID) {
	t.Helper()
	dir = t.TempDir()
	b := startBox(t, dir)
	b.createCircle(t)
	if status, _, text := b.doRequest(t, "PUT", "/dav/anna/letter.txt", testPassword, strings.NewReader(letterContent)); status != 201 {
		t.Fatal(status, text)
	}
	waitUntil(t, "a plate", func() bool { return b.identityRecord.Get().Box != "" })
	b.stop(t)
	removeFiles(t, dir, statedir.ControlSocket)
	return dir, b.core.BoxID
}

var must = testkit.Must

func removeFiles(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		must(t, os.RemoveAll(filepath.Join(dir, name)))
	}
}

func withFastRetry(c *Config) { c.DegradedRetryDelay = 20 * time.Millisecond }

// assertDegraded checks that browsers, clients and commands all get the degraded reason with the
// given code.
func assertDegraded(t *testing.T, dir, webAddr string, code degraded.Code) {
	t.Helper()
	for _, request := range []string{"GET /", "GET /claim", "POST /claim", "POST /join", "POST /found", "POST /receive", "POST /wifi", "PUT /dav/anna/x", "POST /v1/anew"} {
		for _, w := range i18n.Languages() {
			method, path, _ := strings.Cut(request, " ")
			req, _ := http.NewRequest(method, "http://"+webAddr+path, nil)
			req.Header.Set("Accept-Language", w.Lang())
			resp, err := http.DefaultClient.Do(req)
			must(t, err)
			text, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			if resp.StatusCode != 503 || !strings.Contains(string(text), degraded.Reason{Code: code}.Fault(w).Description) || strings.Contains(string(text), "<html") != (method == "GET") {
				t.Fatalf("%s in %s: %d %.300s", request, w.Lang(), resp.StatusCode, text)
			}
		}
	}
	manualPath, section, _ := strings.Cut(degraded.Reason{Code: code}.Fault(nil).Code.ManualPath(), "#")
	for path, want := range map[string]string{"/": `href="` + manualPath + "#" + section + `"`, manualPath: `id="` + section + `"`} {
		resp, err := http.Get("http://" + webAddr + path)
		must(t, err)
		text, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if !strings.Contains(string(text), want) {
			t.Errorf("GET %s lacks %s: %d %.300s", path, want, resp.StatusCode, text)
		}
	}
	for _, client := range []*api.Client{api.NewClient(dir), newRemoteClient(webAddr)} {
		_, err := boxapi.GetStatus.Get(t.Context(), client)
		if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != string(code) {
			t.Errorf("status: %v, want %s", err, code)
		}
	}
}

// Any single remnant of a circle is enough for a box not to count as new. Such a box does not
// generate a new key.
func TestOpen_TreatsBoxAsNewOnlyWithoutCircleData(t *testing.T) {
	t.Parallel()
	used, _ := newUsedStateDir(t)
	for _, name := range []string{statedir.ChunksDir, statedir.RaftLogDir, statedir.ShardsDir, statedir.FallbackMembersFile, statedir.SignedBoxInfoFile} {
		dir := t.TempDir()
		must(t, os.Rename(filepath.Join(used, name), filepath.Join(dir, name)))
		if name != statedir.SignedBoxInfoFile { // skip this file: without the key, the box cannot tell whether the file dates from before a reset
			if a, err := Open(testConfig(dir)); err == nil {
				a.close()
			}
		}
		if err := os.Link(filepath.Join(used, statedir.KeyFile), filepath.Join(dir, statedir.KeyFile)); err != nil {
			t.Fatalf("a new key beside %s: %v", name, err)
		}
		b := startBox(t, dir)
		err := b.Circle().Create(t.Context(), "Foxes", circle.BoxLocation{HouseName: "Den", BoxName: "fox"}, circle.UserDetails{LoginName: "fox", Password: testPassword})
		if !errors.Is(err, circle.ErrAlreadyInCircle) || b.BoxInfo().ClaimCode != "" || slices.Contains(b.names.advertisedMDNSLabels(), localname.UnclaimedBoxLabel) {
			t.Errorf("with %s it is new: %v, %+v", name, err, b.BoxInfo())
		}
		b.stop(t)
	}
	removeFiles(t, used, statedir.FallbackMembersFile+statedir.SuffixNew)
	b := startBox(t, used) // only a key and state files are left
	b.stop(t)
	startBox(t, used).createCircle(t)
}

// A box without its circle state reports that on every interface, and ignores the SD card's
// instructions for a new box. A flag file on the card resets the box without deleting any data.
func TestDegraded_WithoutCircleState(t *testing.T) {
	t.Parallel()
	dir, old := newUsedStateDir(t)
	removeFiles(t, dir, statedir.ShardsDir, statedir.RaftLogDir)
	card := t.TempDir()
	withCard := func(c *Config) { c.BootDir = card }
	must(t, os.WriteFile(filepath.Join(card, "redhen-reset.txt"), nil, 0o600))
	b := startBox(t, dir, withFastRetry, withCard, func(c *Config) {
		c.WifiHardware = &wifisetup.Hardware{OpenRadio: func() (wifi.Radio, string, error) { return nil, "", os.ErrNotExist }}
	})
	assertDegraded(t, dir, b.Addr(), degraded.CodeNoCircleStateSoleBox)
	if s, light := b.currentPanel(t.Context()); light != panel.LEDError || s.ClaimCode.Value != "" || s.Title != "Mill Lane, hen" || !strings.Contains(s.StatusText, "account data is missing") {
		t.Errorf("screen: %q, %q, code %q, light %v", s.Title, s.StatusText, s.ClaimCode.Value, light)
	}
	if !slices.Contains(b.names.advertisedMDNSLabels(), "hen") || b.wifiController.HotspotPassword() == "" {
		t.Errorf("it answers to %q, or its own Wi-Fi is open", b.names.advertisedMDNSLabels())
	}
	if b.core.Node.CollectGarbage(t.Context()) == nil {
		t.Error("it takes the bytes of the files for garbage")
	}
	if !b.firstBoot.ImportedSettings().PasswordReset.Requested || b.core.Release.CheckHealth(t.Context()) == nil {
		t.Error("the card's wish is forgotten, or a release on trial would stay")
	}
	b.stop(t)

	flagFile := filepath.Join(card, "Redhen-Anew.txt.txt")
	must(t, os.WriteFile(flagFile, nil, 0o600))
	s := serveInBackground(t, dir, withCard)
	if now := s.waitUntilOperational(t); now.ID == old || now.ClaimCode == "" {
		t.Errorf("not fresh: %+v", now)
	}
	chunks, _ := filepath.Glob(filepath.Join(dir, statedir.PreResetDirPrefix+"*", statedir.ChunksDir, "??", "*"))
	if _, err := os.Stat(flagFile); err == nil || len(chunks) == 0 || len(statedir.UnknownFiles(os.DirFS(dir))) > 0 {
		t.Errorf("the order: %v; set aside: %q", err, chunks)
	}
}

// A lost key is restored from its backup copy. If both copies are lost, users can still read their
// files, but the box accepts no writes until the key is back.
func TestDegraded_WithoutKey(t *testing.T) {
	t.Parallel()
	dir, id := newUsedStateDir(t)
	removeFiles(t, dir, statedir.KeyFile)
	b := startBox(t, dir)
	if now := b.BoxInfo(); now.ID != id || !now.IsClaimed || b.archiveAndReset(b.DegradedReason()) == nil || boxapi.ResetBox.Run(t.Context(), api.NewClient(dir), api.None{}) == nil {
		t.Fatalf("not healed, or it begins anew all the same: %+v", now)
	}
	waitUntil(t, "the diary tells", func() bool {
		lines, _ := b.core.Status.EventLog(nil, 1)
		return len(lines) > 0 && strings.Contains(lines[0].Description, "The security key for")
	})
	b.stop(t)

	key, err := os.ReadFile(filepath.Join(dir, statedir.KeyFile))
	must(t, err)
	removeFiles(t, dir, statedir.KeyFile, statedir.BackupKeyFile)
	b = startBox(t, dir, withFastRetry)
	assertDegraded(t, dir, b.Addr(), degraded.CodeNoBoxKeySoleBox)
	if status, _, text := b.doRequest(t, "GET", "/dav/anna/letter.txt", testPassword, nil); text != letterContent {
		t.Errorf("WebDAV: %d", status)
	}
	if status, _, _ := b.doRequest(t, "GET", "/dav/anna/letter.txt", "", nil); status != 401 {
		t.Errorf("a stranger: %d", status)
	}
	if pages := crawlWebUI(t, b, "/login", "/files/anna", "/files/anna?pick"); pages["/get/anna/letter.txt?save"] != letterContent || !strings.Contains(pages["/files/anna"], "security key is missing") {
		t.Errorf("no letter for a browser, or no word of the key: %s", pages["/files/anna"])
	}
	must(t, os.WriteFile(filepath.Join(dir, statedir.KeyFile), key, 0o600))
	err = <-b.runResult
	if b.runResult <- nil; !errors.Is(err, raftnode.ErrRestartRequired) || !startBox(t, dir).BoxInfo().IsClaimed {
		t.Errorf("it does not go on with its key: %v", err)
	}
}

// crawlWebUI follows every link and submits every form as the user anna, except for the logout. It
// returns the response bodies by path, and fails the test on any server error.
func crawlWebUI(t *testing.T, b *testBox, from ...string) map[string]string {
	t.Helper()
	jar, _ := cookiejar.New(nil)
	linkPattern, pages := regexp.MustCompile(`<(a [^>]*href|form [^>]*method="post" action)="(/[^"]+)"`), map[string]string{}
	form := url.Values{"login": {"anna"}, "password": {testPassword}}.Encode()
	var visit func(method, path string)
	visit = func(method, path string) {
		req, _ := http.NewRequest(method, "http://"+b.Addr()+path, strings.NewReader(form))
		req.Header.Set("Origin", "http://"+b.Addr())
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		resp, err := (&http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}).Do(req)
		must(t, err)
		text, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if pages[path] = string(text); resp.StatusCode >= 500 {
			t.Errorf("%s %s is offered, and answers %d", method, path, resp.StatusCode)
		}
		for _, m := range linkPattern.FindAllStringSubmatch(string(text), -1) {
			to, post := html.UnescapeString(m[2]), strings.HasPrefix(m[1], "form")
			if _, seen := pages[to]; !seen && to != "/logout" || post && to == "/login" && method == "GET" {
				visit(map[bool]string{true: "POST", false: "GET"}[post], to)
			}
		}
	}
	for _, path := range from {
		visit("GET", path)
	}
	return pages
}

// startEvents receives the box info each time Serve starts a box or a fallback server.
type startEvents chan boxapi.BoxInfo

func serveInBackground(t *testing.T, dir string, options ...func(*Config)) startEvents {
	cfg, s := testConfig(dir), make(startEvents, 100)
	for _, c := range append(options, withFastRetry) {
		c(&cfg)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		defer close(s)
		if err := Serve(t.Context(), cfg, func(b boxapi.BoxInfo) error { s <- b; return nil }); err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	t.Cleanup(wg.Wait)
	return s
}

func (s startEvents) waitUntilOperational(t *testing.T) boxapi.BoxInfo {
	t.Helper()
	for timeout := time.After(testTimeout); ; {
		select {
		case b := <-s:
			if b.DegradedReason.IsZero() {
				return b
			}
		case <-timeout:
			t.Fatal("the box stays stuck")
		}
	}
}

// The cause of a failed start is shown at the usual address, and the box starts on its own once the
// cause is gone.
func TestServe_ShowsFallbackPageAfterFailedStart(t *testing.T) {
	testtier.LongOnly(t)
	t.Parallel()
	dir, id := newUsedStateDir(t)
	for _, name := range []string{".", statedir.RaftLogDir, statedir.ChunksDir, statedir.ShardsDir, statedir.JournalsDir} {
		t.Run("a file for "+name, func(t *testing.T) {
			path, away := filepath.Join(dir, name), filepath.Join(t.TempDir(), "away")
			must(t, errors.Join(os.Rename(path, away), os.WriteFile(path, nil, 0o600)))
			t.Cleanup(func() { must(t, errors.Join(os.Remove(path), os.Rename(away, path))) })
			d := &fakeDisplay{make(chan *image.RGBA, 100), make(chan panel.LEDState, 100)}
			s := serveInBackground(t, dir, func(c *Config) { c.ScreenAndLight.Light = fakeLight{d} })
			first := <-s
			assertDegraded(t, dir, first.WebAddress, map[bool]degraded.Code{true: degraded.CodeStateDirUnusable, false: degraded.CodeStartFailed}[name == "."])
			if light := <-d.lightStates; light != panel.LEDError {
				t.Errorf("light: %v", light)
			}
			must(t, errors.Join(os.Symlink(away, away+".link"), os.Rename(away+".link", path))) // replaces the file atomically
			if now := s.waitUntilOperational(t); now.ID != id || !now.IsClaimed || now.WebAddress != first.WebAddress {
				t.Errorf("afterwards: %+v", now)
			}
		})
	}
}

// Serve also falls back and retries if a start fails in its last step, and if a running box stops
// with an error.
func TestServe_RetriesAfterPanicOrStop(t *testing.T) {
	t.Parallel()
	dir, _ := newUsedStateDir(t)
	var calls atomic.Int32
	s := serveInBackground(t, dir, func(c *Config) {
		c.ListenAPISocket = func(dir string) (net.Listener, error) {
			l, err := api.Listen(dir)
			switch calls.Add(1) { // a fallback server opens the socket after each failure, so the box itself makes calls 1 and 3
			case 1:
				l.Close()
				panic("a bad byte")
			case 3:
				l.Close()
			}
			return l, err
		}
	})
	for _, want := range []degraded.Code{degraded.CodeStartFailed, "", degraded.CodeStoppedUnexpectedly, ""} {
		select {
		case got := <-s:
			if got.DegradedReason.Code != want {
				t.Fatalf("got %+v, want %q", got.DegradedReason, want)
			}
		case <-time.After(testTimeout):
			t.Fatalf("no start, want %q", want)
		}
	}
}

type onTrialSystem struct{ update.InstallTarget }

func (onTrialSystem) OnTrial() (bool, error) { return true, nil }

// Serve returns the error and runs no fallback server if a release is on trial or if the caller has
// to fix the problem.
func TestServe_ReturnsFatalErrors(t *testing.T) {
	t.Parallel()
	running, broken := startBox(t, t.TempDir()), t.TempDir()
	must(t, os.WriteFile(filepath.Join(broken, statedir.ChunksDir), nil, 0o600))
	for name, change := range map[string]func(*Config){
		"on trial":              func(c *Config) { c.StateDir, c.UpdateConfig = broken, &update.Config{InstallTarget: onTrialSystem{}} },
		"a second process":      func(c *Config) { c.StateDir = running.cfg.StateDir },
		"the port of the pages": func(c *Config) { c.HTTPAddr = running.Addr() },
		"the same, and stuck":   func(c *Config) { c.StateDir, c.HTTPAddr = broken, running.Addr() },
		"the port for boxes":    func(c *Config) { c.P2PPort = running.core.Host.Port() },
		"the port for visitors": func(c *Config) { c.HTTPSAddr = running.Addr() },
	} {
		cfg := testConfig(t.TempDir())
		change(&cfg)
		ctx, cancel := context.WithCancel(t.Context())
		if err := Serve(ctx, cfg, func(boxapi.BoxInfo) error { cancel(); return nil }); err == nil {
			t.Errorf("%s: it does not end", name)
		}
		cancel()
	}
}

// An interrupted creation of a circle can be repeated, both at once and after a restart.
func TestCreateCircle_CanRetryAfterInterruption(t *testing.T) {
	t.Parallel()
	cancelledCtx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, restart := range []bool{false, true} {
		b := startBox(t, t.TempDir())
		b.core.Node.Bootstrap(cancelledCtx, circlestate.CreateCircle{})
		waitUntil(t, "a replica", func() bool { return b.core.Node.ViewCircleState(func(circlestate.View) error { return nil }) == nil })
		if restart {
			b.stop(t)
			b = startBox(t, b.cfg.StateDir)
		}
		b.createCircle(t)
	}
}

// A degraded box accepts new Wi-Fi settings through its setup hotspot, whose password only the
// keeper has.
func TestDegraded_AcceptsWifiSettingsOnHotspot(t *testing.T) {
	cfg := testConfig(t.TempDir())
	cfg.WifiHardware = &wifisetup.Hardware{}
	must(t, cfg.Validate())
	a := &fallbackServer{machine: newMachine(cfg)}
	a.degradedReason.Store(&degraded.Reason{Code: degraded.CodeStartFailed})
	a.openFirstBoot(firstboot.Config{}, assumeBoxHasKeeper)
	handler := a.networkHandler()
	for at, want := range map[string]int{"192.168.1.5": 503, hotspot.BoxIP: 200} {
		for _, method := range []string{"GET", "POST"} {
			ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(at), Port: 80})
			w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, method, "http://"+at+"/wifi", strings.NewReader("other="+at))
			r.RemoteAddr = "192.168.1.20:4711"
			r.Header.Set("Origin", "http://"+at)
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			if handler.ServeHTTP(w, r); w.Code != want {
				t.Errorf("%s at %s: %d, want %d", method, at, w.Code, want)
			}
		}
	}
	if got := a.wifiController.KnownNetworks(); !slices.Equal(got, []string{hotspot.BoxIP}) {
		t.Errorf("it joins %q", got)
	}
}

func TestPanel_ShowsReleaseTooOld(t *testing.T) {
	d, cfg := &fakeDisplay{lightStates: make(chan panel.LEDState, 100)}, testConfig(t.TempDir())
	cfg.ScreenAndLight.Light, cfg.UpdateConfig = fakeLight{d}, &update.Config{InstallTarget: onTrialSystem{}}
	a, err := Open(cfg)
	must(t, err)
	a.core.Release.IsReleaseTooOld = true
	var wg sync.WaitGroup
	wg.Go(func() { a.Run(t.Context()) })
	t.Cleanup(wg.Wait)
	waitUntil(t, "a light", func() bool { return len(d.lightStates) > 0 })
	if s, _ := a.currentPanel(t.Context()); <-d.lightStates != panel.LEDError || !strings.Contains(s.StatusText, "needs an update") {
		t.Errorf("no trouble, or the screen says %q", s.StatusText)
	}
}

package appliance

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
	"redhen/appliance/health/degraded"
	"redhen/appliance/i18n"
	"redhen/appliance/system/update"
	"redhen/board/panel"
	"redhen/board/wifi/hotspot"
	"redhen/provision/ident"
	"redhen/provision/p2p/localname"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

var letter = strings.Repeat("dear hen, ", 20_000) // too long to lie in a state

// usedDisk is the state directory of a box that is alone in its circle, and has a letter.
func usedDisk(t *testing.T) (dir string, id ident.BoxID) {
	t.Helper()
	dir = t.TempDir()
	b := runBox(t, dir)
	b.found(t)
	if status, _, text := b.do(t, "PUT", "/dav/anna/letter.txt", password, strings.NewReader(letter)); status != 201 {
		t.Fatal(status, text)
	}
	awaits(t, "a plate", func() bool { return b.plate.Load().Box != "" })
	b.stop(t)
	remove(t, dir, statedir.Socket)
	return dir, b.id
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func remove(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		must(t, os.RemoveAll(filepath.Join(dir, name)))
	}
}

func hurried(c *Config) { c.TryAgain = 20 * time.Millisecond }

// wantStuck sees that browsers, programs and commands are told the same.
func wantStuck(t *testing.T, dir, pages string, code degraded.Code) {
	t.Helper()
	for _, ask := range []string{"GET /", "GET /claim", "POST /claim", "POST /join", "POST /found", "POST /receive", "POST /wifi", "PUT /dav/anna/x", "POST /v1/anew"} {
		for _, w := range i18n.All() {
			method, path, _ := strings.Cut(ask, " ")
			req, _ := http.NewRequest(method, "http://"+pages+path, nil)
			req.Header.Set("Accept-Language", w.Lang())
			resp, err := http.DefaultClient.Do(req)
			must(t, err)
			text, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			if resp.StatusCode != 503 || !strings.Contains(string(text), degraded.Reason{Code: code}.Fault(w).What) || strings.Contains(string(text), "<html") != (method == "GET") {
				t.Fatalf("%s in %s: %d %.300s", ask, w.Lang(), resp.StatusCode, text)
			}
		}
	}
	_, err := api.NewClient(dir).Status(t.Context())
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != string(code) {
		t.Errorf("status: %v, want %s", err, code)
	}
}

// Rule: any one thing of a circle is enough for a box not to be new, and then it gets no new key.
func TestABoxIsNewOnlyWhenNothingIsThere(t *testing.T) {
	t.Parallel()
	used, _ := usedDisk(t)
	for _, name := range []string{statedir.Chunks, statedir.Log, statedir.Shards, statedir.Members, statedir.Plate} {
		dir := t.TempDir()
		must(t, os.Rename(filepath.Join(used, name), filepath.Join(dir, name)))
		if name != statedir.Plate { // without its key, that may be of an earlier life
			if a, err := Open(config(dir)); err == nil {
				a.close()
			}
		}
		if err := os.Link(filepath.Join(used, statedir.Key), filepath.Join(dir, statedir.Key)); err != nil {
			t.Fatalf("a new key beside %s: %v", name, err)
		}
		b := runBox(t, dir)
		err := b.Circle().Found(t.Context(), "Foxes", circle.Place{House: "Den", Box: "fox"}, circle.Person{Login: "fox", Password: password})
		if !errors.Is(err, circle.ErrInCircle) || b.About().ClaimCode != "" || slices.Contains(b.answersTo(), localname.Fresh) {
			t.Errorf("with %s it is new: %v, %+v", name, err, b.About())
		}
		b.stop(t)
	}
	remove(t, used, statedir.Members+statedir.DotNew)
	b := runBox(t, used) // a key, and notes
	b.stop(t)
	runBox(t, used).found(t)
}

// Rule: a box without its records says so everywhere, does nothing that a card asks of a new one, and
// begins anew by a file there, with nothing thrown away.
func TestABoxWithoutItsRecords(t *testing.T) {
	t.Parallel()
	dir, old := usedDisk(t)
	remove(t, dir, statedir.Shards, statedir.Log)
	card := t.TempDir()
	withCard := func(c *Config) { c.Boot = card }
	must(t, os.WriteFile(filepath.Join(card, "redhen-reset.txt"), nil, 0o600))
	b := runBox(t, dir, hurried, withCard)
	wantStuck(t, dir, b.Addr(), degraded.RecordsAlone)
	if s, light := b.panelNow(t.Context()); light != panel.Trouble || s.Code.Value != "" || s.Name != "Mill Lane, hen" || !strings.Contains(s.State, "lost its records") {
		t.Errorf("screen: %q, %q, code %q, light %v", s.Name, s.State, s.Code.Value, light)
	}
	if !slices.Contains(b.answersTo(), "hen") || (&air{Appliance: b.Appliance, begun: time.Now()}).password() == "" {
		t.Errorf("it answers to %q, or its own Wi-Fi is open", b.answersTo())
	}
	if b.node.Sweep(t.Context()) == nil {
		t.Error("it takes the bytes of the files for garbage")
	}
	if !b.start.Seed().Reset.Wanted || b.healthy(t.Context()) == nil {
		t.Error("the card's wish is forgotten, or a release on trial would stay")
	}
	b.stop(t)

	order := filepath.Join(card, "Redhen-Anew.txt.txt")
	must(t, os.WriteFile(order, nil, 0o600))
	s := serveBox(t, dir, withCard)
	if now := s.awaitFree(t); now.ID == old || now.ClaimCode == "" {
		t.Errorf("not fresh: %+v", now)
	}
	chunks, _ := filepath.Glob(filepath.Join(dir, statedir.Former+"*", statedir.Chunks, "??", "*"))
	if _, err := os.Stat(order); err == nil || len(chunks) == 0 || len(statedir.Strays(os.DirFS(dir))) > 0 {
		t.Errorf("the order: %v; set aside: %q", err, chunks)
	}
}

// Rule: a key heals from its spare. Without one people fetch their files, and nothing is taken, until it is back.
func TestABoxWithoutItsKey(t *testing.T) {
	t.Parallel()
	dir, id := usedDisk(t)
	remove(t, dir, statedir.Key)
	b := runBox(t, dir)
	if now := b.About(); now.ID != id || !now.Claimed || b.SetAside() == nil || api.NewClient(dir).Anew(t.Context()) == nil {
		t.Fatalf("not healed, or it begins anew all the same: %+v", now)
	}
	awaits(t, "the diary tells", func() bool {
		lines, _ := b.watch.Diary(nil, 1)
		return len(lines) > 0 && strings.Contains(lines[0].What, "The key of")
	})
	b.stop(t)

	key, err := os.ReadFile(filepath.Join(dir, statedir.Key))
	must(t, err)
	remove(t, dir, statedir.Key, statedir.SpareKey)
	b = runBox(t, dir, hurried)
	wantStuck(t, dir, b.Addr(), degraded.KeyAlone)
	if status, _, text := b.do(t, "GET", "/dav/anna/letter.txt", password, nil); text != letter {
		t.Errorf("WebDAV: %d", status)
	}
	if status, _, _ := b.do(t, "GET", "/dav/anna/letter.txt", "", nil); status != 401 {
		t.Errorf("a stranger: %d", status)
	}
	if pages := browse(t, b, "/login", "/files/anna", "/files/anna?pick"); pages["/get/anna/letter.txt?save"] != letter || !strings.Contains(pages["/files/anna"], "lost its key") {
		t.Errorf("no letter for a browser, or no word of the key: %s", pages["/files/anna"])
	}
	must(t, os.WriteFile(filepath.Join(dir, statedir.Key), key, 0o600))
	err = <-b.ended
	if b.ended <- nil; !errors.Is(err, raftnode.ErrAnew) || !runBox(t, dir).About().Claimed {
		t.Errorf("it does not go on with its key: %v", err)
	}
}

// browse has anna follow every link and form but the log-out, and returns what she gets. All must work.
func browse(t *testing.T, b *box, from ...string) map[string]string {
	t.Helper()
	jar, _ := cookiejar.New(nil)
	offer, pages := regexp.MustCompile(`(<a [^>]*href|method="post" action)="(/[^"]+)"`), map[string]string{}
	form := url.Values{"login": {"anna"}, "password": {password}}.Encode()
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
		for _, m := range offer.FindAllStringSubmatch(string(text), -1) {
			to, post := html.UnescapeString(m[2]), strings.HasPrefix(m[1], "method")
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

// starts are those of a box that is served.
type starts chan api.Box

func serveBox(t *testing.T, dir string, change ...func(*Config)) starts {
	cfg, s := config(dir), make(starts, 100)
	for _, c := range append(change, hurried) {
		c(&cfg)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		defer close(s)
		if err := Serve(t.Context(), cfg, func(b api.Box) error { s <- b; return nil }); err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	t.Cleanup(wg.Wait)
	return s
}

func (s starts) awaitFree(t *testing.T) api.Box {
	t.Helper()
	for late := time.After(patience); ; {
		select {
		case b := <-s:
			if b.Stuck.IsZero() {
				return b
			}
		case <-late:
			t.Fatal("the box stays stuck")
		}
	}
}

// Rule: whatever ends a start is said at the usual address, and the box starts by itself once it can.
func TestAStartThatFailsHasAPage(t *testing.T) {
	t.Parallel()
	dir, id := usedDisk(t)
	for _, name := range []string{".", statedir.Log, statedir.Chunks, statedir.Shards, statedir.Journals} {
		t.Run("a file for "+name, func(t *testing.T) {
			path, away := filepath.Join(dir, name), filepath.Join(t.TempDir(), "away")
			must(t, errors.Join(os.Rename(path, away), os.WriteFile(path, nil, 0o600)))
			t.Cleanup(func() { must(t, errors.Join(os.Remove(path), os.Rename(away, path))) })
			d := &display{make(chan *image.RGBA, 100), make(chan panel.Light, 100)}
			s := serveBox(t, dir, func(c *Config) { c.Panel.Light = lamp{d} })
			first := <-s
			wantStuck(t, dir, first.Pages, map[bool]degraded.Code{true: degraded.NoFolder, false: degraded.NoStart}[name == "."])
			if light := <-d.lit; light != panel.Trouble {
				t.Errorf("light: %v", light)
			}
			must(t, errors.Join(os.Symlink(away, away+".link"), os.Rename(away+".link", path))) // in one step
			if now := s.awaitFree(t); now.ID != id || !now.Claimed || now.Pages != first.Pages {
				t.Errorf("afterwards: %+v", now)
			}
		})
	}
}

// Rule: so it is with a start that fails when all is open, and with a box that ends.
func TestABoxThatEndsIsTriedAgain(t *testing.T) {
	t.Parallel()
	dir, _ := usedDisk(t)
	var calls atomic.Int32
	s := serveBox(t, dir, func(c *Config) {
		c.Socket = func(dir string) (net.Listener, error) {
			l, err := api.Listen(dir)
			switch calls.Add(1) { // every other one is a stand-in's
			case 1:
				l.Close()
				panic("a bad byte")
			case 3:
				l.Close()
			}
			return l, err
		}
	})
	for _, want := range []degraded.Code{degraded.NoStart, "", degraded.Stopped, ""} {
		select {
		case got := <-s:
			if got.Stuck.Code != want {
				t.Fatalf("got %+v, want %q", got.Stuck, want)
			}
		case <-time.After(patience):
			t.Fatalf("no start, want %q", want)
		}
	}
}

type onTrial struct{ update.System }

func (onTrial) OnTrial() (bool, error) { return true, nil }

// Rule: no page stands in for a release on trial, nor for what its caller got wrong.
func TestWhatStillEndsABox(t *testing.T) {
	t.Parallel()
	running, broken := runBox(t, t.TempDir()), t.TempDir()
	must(t, os.WriteFile(filepath.Join(broken, statedir.Chunks), nil, 0o600))
	for name, change := range map[string]func(*Config){
		"on trial":              func(c *Config) { c.Dir, c.Update = broken, &update.Config{System: onTrial{}} },
		"a second process":      func(c *Config) { c.Dir = running.cfg.Dir },
		"the port of the pages": func(c *Config) { c.HTTP = running.Addr() },
		"the same, and stuck":   func(c *Config) { c.Dir, c.HTTP = broken, running.Addr() },
		"the port for boxes":    func(c *Config) { c.P2P = running.host.Port() },
		"the port for visitors": func(c *Config) { c.HTTPS = running.Addr() },
	} {
		cfg := config(t.TempDir())
		change(&cfg)
		ctx, end := context.WithCancel(t.Context())
		if err := Serve(ctx, cfg, func(api.Box) error { end(); return nil }); err == nil {
			t.Errorf("%s: it does not end", name)
		}
		end()
	}
}

// Rule: a founding that was cut short can be done again, at once and after a restart.
func TestAFoundingThatWasCutShort(t *testing.T) {
	t.Parallel()
	gone, end := context.WithCancel(t.Context())
	end()
	for _, restart := range []bool{false, true} {
		b := runBox(t, t.TempDir())
		b.node.Found(gone, circlestate.Found{})
		awaits(t, "a replica", func() bool { return b.node.Directory(func(circlestate.View) error { return nil }) == nil })
		if restart {
			b.stop(t)
			b = runBox(t, b.cfg.Dir)
		}
		b.found(t)
	}
}

// Rule: on its own network, whose password only its keeper has, a box that is stuck can be given another Wi-Fi.
func TestAStuckBoxTakesAnotherWifi(t *testing.T) {
	cfg := config(t.TempDir())
	cfg.Wifi = &Wifi{}
	must(t, cfg.validate())
	a := newAppliance(cfg)
	a.halted.Store(&degraded.Reason{Code: degraded.NoStart})
	a.openCard()
	door := a.air.atDoor(a.publicGate(nil), a.claimed)
	for at, want := range map[string]int{"192.168.1.5": 503, hotspot.Address: 200} {
		for _, method := range []string{"GET", "POST"} {
			ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(at), Port: 80})
			w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, method, "http://"+at+"/wifi", strings.NewReader("other="+at))
			r.RemoteAddr = "192.168.1.20:4711"
			r.Header.Set("Origin", "http://"+at)
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			if door.ServeHTTP(w, r); w.Code != want {
				t.Errorf("%s at %s: %d, want %d", method, at, w.Code, want)
			}
		}
	}
	if got := a.air.Known(); !slices.Equal(got, []string{hotspot.Address}) {
		t.Errorf("it joins %q", got)
	}
}

func TestThePanelOfABoxThatIsTooOld(t *testing.T) {
	d, cfg := &display{lit: make(chan panel.Light, 100)}, config(t.TempDir())
	cfg.Panel.Light, cfg.Update = lamp{d}, &update.Config{System: onTrial{}}
	a, err := Open(cfg)
	must(t, err)
	a.tooOld = true
	var wg sync.WaitGroup
	wg.Go(func() { a.Run(t.Context()) })
	t.Cleanup(wg.Wait)
	awaits(t, "a light", func() bool { return len(d.lit) > 0 })
	if s, _ := a.panelNow(t.Context()); <-d.lit != panel.Trouble || !strings.Contains(s.State, "needs an update") {
		t.Errorf("no trouble, or the screen says %q", s.State)
	}
}

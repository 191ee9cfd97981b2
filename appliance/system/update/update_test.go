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
	"redhen/provision/p2p"
	"redhen/provision/statedir"
)

func key(name string) ed25519.PrivateKey {
	sum := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(sum[:])
}

// box is a card in a folder, and the updater that runs on slot a of it.
type box struct {
	*Updater
	t   *testing.T
	dir string
}

// cardAt is the card in a folder, as a slot that runs sees it.
func cardAt(dir string, running layout.Slot) Card {
	return Card{slot.NewUEFI(dir, running), dir, func(s layout.Slot) string { return filepath.Join(dir, "root."+string(s)) }}
}

func newBox(t *testing.T, change ...func(*Config)) *box {
	t.Helper()
	b := &box{t: t, dir: t.TempDir()}
	name, entry := slot.Entry(layout.A, "0.1", 1, "root=a")
	for path, content := range map[string]string{
		layout.EntriesDir + "/" + name: string(entry),
		"redhen/a/vmlinuz":             "kernel of a",
		"redhen/b/vmlinuz":             "old kernel of b",
		"redhen/b/overlays/old.dtbo":   "of another release",
		"root.a":                       "root of a",
		"root.b":                       strings.Repeat("old root of b", 100),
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
		System: cardAt(b.dir, layout.A), Running: layout.About{Board: layout.AMD64, Release: "0.1", Number: 10, Level: 1},
		Keys: []ed25519.PublicKey{key("us").Public().(ed25519.PublicKey)},
	}
	for _, c := range change {
		c(&cfg)
	}
	b.Updater = New(cfg)
	return b
}

func (b *box) file(name string) string {
	b.t.Helper()
	content, err := os.ReadFile(filepath.Join(b.dir, name))
	if err != nil {
		return ""
	}
	return string(content)
}

func (b *box) entries() (names []string) {
	b.t.Helper()
	list, err := os.ReadDir(filepath.Join(b.dir, layout.EntriesDir))
	if err != nil {
		b.t.Fatal(err)
	}
	for _, e := range list {
		names = append(names, e.Name())
	}
	return names
}

// parts are the files of the update.
func parts() map[string]string {
	return map[string]string{
		"root": "new root", "boot/vmlinuz": strings.Repeat("new kernel", 3000), "boot/overlays/hat.dtbo": "hat", "boot/overlays/README": "x",
	}
}

// made makes an update file.
func made(t testing.TB, k ed25519.PrivateKey, change ...func(*bundle.Header)) []byte {
	t.Helper()
	files := parts()
	h := bundle.Header{Board: layout.AMD64, Release: "0.2", Number: 11, Level: 1, Lines: bundle.Lines{UEFIA: "root=a", UEFIB: "root=b new"}}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		h.Files = append(h.Files, bundle.File{Name: name, Size: int64(len(files[name])), Sum: sha256.Sum256([]byte(files[name]))})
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

func TestInstallFillsTheOtherSlot(t *testing.T) {
	b := newBox(t)
	fresh, err := b.Install(t.Context(), bytes.NewReader(made(t, key("us"))))
	if err != nil || fresh != (layout.About{Board: layout.AMD64, Release: "0.2", Number: 11, Level: 1}) {
		t.Fatalf("installed %+v, %v", fresh, err)
	}
	if got, want := b.entries(), []string{"redhen-1-a.conf", "redhen-2-b+3.conf"}; !slices.Equal(got, want) {
		t.Errorf("entries %q, want %q", got, want)
	}
	if got := b.file(layout.EntriesDir + "/redhen-2-b+3.conf"); !strings.Contains(got, "options root=b new\n") {
		t.Errorf("entry %q", got)
	}
	for name, want := range parts() {
		if rest, ok := strings.CutPrefix(name, bundle.BootDir); ok && b.file("redhen/b/"+rest) != want {
			t.Errorf("%s is %.40q", name, b.file("redhen/b/"+rest))
		}
	}
	if got := b.file("root.b"); !strings.HasPrefix(got, "new root") {
		t.Errorf("root %.40q", got)
	}
	if b.file("redhen/b/overlays/old.dtbo") != "" {
		t.Error("a file of the release before is still there")
	}
	if b.file("redhen/a/vmlinuz") != "kernel of a" || b.file("root.a") != "root of a" {
		t.Error("the slot that runs was changed")
	}
	if err := b.Run(t.Context()); !errors.Is(err, ErrRestart) {
		t.Errorf("Run: %v, want ErrRestart", err)
	}
}

func TestWhatIsRefusedChangesNothing(t *testing.T) {
	trial := func(c *Config) { c.System = cardAt(c.System.(Card).Boot, layout.B) }
	for _, c := range []struct {
		name   string
		b      []byte
		want   error
		change func(*Config)
	}{
		{"unsigned", made(t, nil), bundle.ErrUnsigned, nil},
		{"somebody else's", made(t, key("them")), bundle.ErrSigner, nil},
		{"a picture", []byte("\x89PNG, and so on, and so on"), bundle.ErrNoBundle, nil},
		{"other board", made(t, key("us"), func(h *bundle.Header) { h.Board = layout.ARM64 }), ErrBoard, nil},
		{"older", made(t, key("us"), func(h *bundle.Header) { h.Number = 9 }), ErrOlder, nil},
		{"the same", made(t, key("us"), func(h *bundle.Header) { h.Number = 10 }), ErrSame, nil},
		{"below the level", made(t, key("us")), ErrLevel, func(c *Config) { c.Level = func() uint64 { return 2 } }},
		{"on trial", made(t, key("us")), ErrOnTrial, trial},
	} {
		b := newBox(t)
		if c.change != nil {
			b = newBox(t, c.change)
		}
		if c.want == ErrOnTrial {
			dir := filepath.Join(b.dir, layout.EntriesDir)
			if err := os.Rename(filepath.Join(dir, "redhen-1-a.conf"), filepath.Join(dir, "redhen-2-b+2-1.conf")); err != nil {
				t.Fatal(err)
			}
		}
		before := b.entries()
		if _, err := b.Install(t.Context(), bytes.NewReader(c.b)); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
		if got := b.entries(); !slices.Equal(got, before) || b.file("redhen/b/vmlinuz") != "old kernel of b" || !strings.HasPrefix(b.file("root.b"), "old root") {
			t.Errorf("%s: something was changed", c.name)
		}
		if words := Explain(nil, c.want); !strings.Contains(words, "Nothing was changed") || strings.Contains(words, c.want.Error()) {
			t.Errorf("%s: %q", c.name, words)
		}
	}
}

// TestCutUpdateNeverStarts cuts the file after each of many bytes.
func TestCutUpdateNeverStarts(t *testing.T) {
	whole := made(t, key("us"))
	for n := 0; n < len(whole); n += 1 + len(whole)/60 {
		b := newBox(t)
		if _, err := b.Install(t.Context(), bytes.NewReader(whole[:n])); err == nil {
			t.Errorf("%d of %d bytes were installed", n, len(whole))
		}
		if got, want := b.entries(), []string{"redhen-1-a.conf"}; !slices.Equal(got, want) {
			t.Errorf("after %d bytes: entries %q, want %q", n, got, want)
		}
		// And a whole one goes in after it.
		if _, err := b.Install(t.Context(), bytes.NewReader(whole)); err != nil {
			t.Errorf("after %d bytes: %v", n, err)
		}
	}
}

// Over a slow line a file may come for longer than a turn lasts: whoever took the next one
// goes first, and the slot that was filled does not start.
func TestATurnThatRanOutIsNoTurn(t *testing.T) {
	asked, gave := 0, false
	b := newBox(t, func(c *Config) {
		c.Turn = func(_ context.Context, take bool) error {
			if !take {
				gave = true
				return nil
			}
			if asked++; asked > 1 {
				return errors.New("another has it by now")
			}
			return nil
		}
	})
	if _, err := b.Install(t.Context(), bytes.NewReader(made(t, key("us")))); !errors.Is(err, ErrNotNow) {
		t.Errorf("got %v, want ErrNotNow", err)
	}
	if got, want := b.entries(), []string{"redhen-1-a.conf"}; !slices.Equal(got, want) || !gave {
		t.Errorf("entries %q, want %q; given back: %t", got, want, gave)
	}
}

func TestInstallEndsWithItsContext(t *testing.T) {
	b := newBox(t)
	ctx, end := context.WithCancel(t.Context())
	end()
	if _, err := b.Install(ctx, bytes.NewReader(made(t, key("us")))); err == nil {
		t.Error("it was installed all the same")
	}
}

func TestOneAtATime(t *testing.T) {
	b := newBox(t)
	r, w := io.Pipe()
	done := make(chan error, 1)
	go func() { // ends when the pipe is closed
		_, err := b.Install(t.Context(), r)
		done <- err
	}()
	w.Write(made(t, key("us"))[:20])
	if _, err := b.Install(t.Context(), bytes.NewReader(made(t, key("us")))); !errors.Is(err, ErrBusy) {
		t.Errorf("got %v, want ErrBusy", err)
	}
	w.Close()
	if err := <-done; !errors.Is(err, bundle.ErrDamaged) {
		t.Errorf("the first: %v, want ErrDamaged", err)
	}
}

// stream is a stream between two boxes.
type stream struct {
	net.Conn
	slow time.Duration // for a whole release
}

func (s stream) ReadFrom(r io.Reader) (int64, error) {
	time.Sleep(s.slow)
	return io.Copy(s.Conn, r)
}

func (s stream) CloseWrite() error { return nil }
func (s stream) Reset() error      { return s.Close() }

// updated is a friend whose box runs release 11, over a line that takes so long for it.
func updated(t *testing.T, slow time.Duration) Friends {
	t.Helper()
	friend := newBox(t, func(c *Config) { c.Dir = t.TempDir() })
	if _, err := friend.Install(t.Context(), bytes.NewReader(made(t, key("us")))); err != nil {
		t.Fatal(err)
	}
	friend.cfg.Running.Number = 11 // it restarted
	return Friends{
		InReach: func() []ident.BoxID { return []ident.BoxID{"friend"} }, Pinned: func() bool { return false }, Canary: Canary,
		Open: func(context.Context, ident.BoxID) (p2p.Stream, error) {
			here, there := net.Pipe()
			go friend.Serve(t.Context(), "me", stream{there, slow}) // ends when it has answered
			return stream{here, 0}, nil
		},
	}
}

// Rule: a friend's uplink may be the slowest that people have, and be in use. What is broken off
// begins anew each time: it would take the line for ever, and never come.
func TestAnUpdateComesOverASlowLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t, func(c *Config) { c.Dir = t.TempDir() })
		if err := b.fetch(t.Context(), updated(t, 2*time.Hour), "friend", Offer{Number: 11}); err != nil {
			t.Error(err)
		}
	})
}

// A power cut or a line that is down looks like a release that does not do well. So it is
// left alone for a day, and for longer each time, but not for good.
func TestAReleaseThatFailedIsTriedAgain(t *testing.T) {
	shelf := func(c *Config) { c.Dir = t.TempDir() }
	b, now := newBox(t, shelf), time.Now().Add(48*time.Hour)
	from := updated(t, 0)
	from.Now = func() time.Time { return now }
	takes := func() bool { _, _, ok := b.best(t.Context(), from); return ok }
	if !takes() {
		t.Fatal("it does not take a release that is new to it")
	}
	for _, days := range []int{1, 2, 4, 8, 16, 16} {
		tried, pause := now, time.Duration(days)*24*time.Hour
		for range 2 { // the diary may be slow to be written
			if got, err := b.NoteFailed(11, tried); err != nil || got != pause {
				t.Fatalf("pause of %v, %v; want %v", got, err, pause)
			}
		}
		if now = tried.Add(pause - time.Minute); takes() {
			t.Errorf("tried again before %v are over", pause)
		}
		if now = tried.Add(pause); !takes() {
			t.Errorf("not tried again after %v", pause)
		}
	}
}

// Friends may run several releases. That one failed here does not make another that failed
// before come back: the box would go from one to the other, with a restart each time.
func TestReleasesThatFailedDoNotTakeTurns(t *testing.T) {
	b, now := newBox(t, func(c *Config) { c.Dir = t.TempDir() }), time.Now()
	for _, number := range []uint64{11, 12} {
		if _, err := b.NoteFailed(number, now); err != nil {
			t.Fatal(err)
		}
	}
	for _, number := range []uint64{11, 12} {
		if !b.shelf.notes().refuses(number, now.Add(time.Hour)) {
			t.Errorf("release %d is taken again within the hour", number)
		}
	}
}

// Rule: what stays as it is, is not written again. A box whose friends are away says every few
// seconds what became of its update, and a card dies of that.
func TestAFailureIsWrittenOnce(t *testing.T) {
	b, now := newBox(t, func(c *Config) { c.Dir = t.TempDir() }), time.Now()
	file, before := b.shelf.path(statedir.UpdateNotes), now.Add(-time.Hour).Truncate(time.Second)
	_, first := b.NoteFailed(11, now)
	if err := errors.Join(first, os.Chtimes(file, before, before)); err != nil {
		t.Fatal(err)
	}
	if _, err := b.NoteFailed(11, now); err != nil {
		t.Fatal(err)
	}
	if st, err := os.Stat(file); err != nil || !st.ModTime().Equal(before) {
		t.Errorf("the same is written again: %v", err)
	}
}

// loader is a boot loader that remembers.
type loader struct {
	slot.Loader
	trial     bool
	confirmed time.Time
}

func (l *loader) OnTrial() (bool, error) { return l.trial, nil }
func (l *loader) Confirm() error         { l.trial, l.confirmed = false, time.Now(); return nil }

func TestConfirmedWhenHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		l := &loader{trial: true}
		u := New(Config{System: Card{Loader: l}, Healthy: func(context.Context) error {
			if time.Since(begin) < time.Minute {
				return errors.New("not all friends are in reach")
			}
			return nil
		}})
		ctx, end := context.WithTimeout(t.Context(), time.Hour)
		defer end()
		if err := u.Run(ctx); err != nil {
			t.Error(err)
		}
		if got := l.confirmed.Sub(begin); got < time.Minute || got > time.Minute+5*time.Second {
			t.Errorf("confirmed after %v, want a minute", got)
		}
	})
}

func TestNeverConfirmedWhenIll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &loader{trial: true}
		u := New(Config{System: Card{Loader: l}, Healthy: func(context.Context) error { return errors.New("ill") }})
		ctx, end := context.WithTimeout(t.Context(), time.Hour)
		defer end()
		if err := u.Run(ctx); err != nil || !l.confirmed.IsZero() {
			t.Errorf("confirmed at %v, %v", l.confirmed, err)
		}
	})
}

func TestDoor(t *testing.T) {
	b := newBox(t)
	let := true
	door := b.Door(func(w http.ResponseWriter, _ *http.Request) bool {
		if !let {
			w.WriteHeader(http.StatusUnauthorized)
		}
		return let
	})
	ask := func(method string, body []byte) (int, string) {
		w := httptest.NewRecorder()
		door.ServeHTTP(w, httptest.NewRequest(method, "/update", bytes.NewReader(body)))
		return w.Code, w.Body.String()
	}
	if code, text := ask("GET", nil); code != http.StatusMethodNotAllowed || text == "" {
		t.Errorf("GET: %d %s", code, text)
	}
	if code, text := ask("PUT", made(t, nil)); code != http.StatusUnprocessableEntity || !strings.Contains(text, "not signed") {
		t.Errorf("unsigned: %d %s", code, text)
	}
	let = false
	if code, _ := ask("PUT", made(t, key("us"))); code != http.StatusUnauthorized || len(b.entries()) != 1 {
		t.Errorf("a stranger: %d", code)
	}
	let = true
	if code, text := ask("PUT", made(t, key("us"))); code != http.StatusOK || !strings.Contains(text, "Release 0.2 is installed") {
		t.Errorf("good: %d %s", code, text)
	}
}

func TestExplainHasWordsForEverything(t *testing.T) {
	for _, err := range []error{bundle.ErrNewer, bundle.ErrDamaged, ErrBusy, context.Canceled, errors.New("write /dev/vda3: input/output error")} {
		if got := Explain(nil, fmt.Errorf("install update: %w", err)); !strings.Contains(got, "goes on as before") {
			t.Errorf("%v: %q", err, got)
		}
	}
}

func TestTrustedKeys(t *testing.T) {
	const name = "etc/redhen/update.pub"
	good := hex.EncodeToString(key("us").Public().(ed25519.PublicKey))
	for text, want := range map[string]int{"": 0, good + "\n": 1, good + "\n" + good: 2, "nonsense": -1, good[:10]: -1, strings.Repeat(good+"\n", 9): -1} {
		keys, err := trusted(fstest.MapFS{name: {Data: []byte(text)}})
		if (err != nil) != (want < 0) || err == nil && len(keys) != want {
			t.Errorf("%.40q: %d keys, %v; want %d", text, len(keys), err, want)
		}
	}
	if _, err := trusted(fstest.MapFS{}); err == nil {
		t.Error("an image without the file trusts somebody")
	}
}

func TestHereIsNoCard(t *testing.T) {
	if _, err := Here(); err != nil && !errors.Is(err, slot.ErrNoSlots) {
		t.Errorf("got %v", err)
	}
}

// Half an update file, left by a power cut, does not take the room of people's files for ever.
func TestWhatACutLeftGoes(t *testing.T) {
	b := newBox(t, func(c *Config) { c.Dir = t.TempDir() })
	left := b.shelf.begin()
	left.Close()
	if _, err := b.Install(t.Context(), bytes.NewReader(made(t, key("us")))); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(left.Name()); err == nil {
		t.Error("it is still there")
	}
}

// A friend whose file has rotted offers it all the same, and must not stand before the others for ever.
func TestEveryFriendGetsATurn(t *testing.T) {
	b, from := newBox(t), updated(t, 0)
	from.InReach = func() []ident.BoxID { return []ident.BoxID{"one", "other"} }
	from.Now = func() time.Time { return time.Now().Add(2 * Canary) }
	asked := map[ident.BoxID]bool{}
	for range 64 {
		box, _, _ := b.best(t.Context(), from)
		asked[box] = true
	}
	if len(asked) != 2 {
		t.Errorf("it would fetch from %v alone", asked)
	}
}

package bootconfig

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/ident"
	"redhen/provision/pair/ticket"
	"redhen/provision/testtier"
)

var updateGolden = flag.Bool("update", false, "write testdata/cards/*.want")

func testGiftTicket(t testing.TB) string {
	t.Helper()
	key, err := ident.KeyFromSeed(make([]byte, 32))
	if err != nil {
		t.Fatal(err)
	}
	tk, err := ticket.New(key.BoxID(), ticket.Secret{1, 2, 3}, []netip.AddrPort{netip.MustParseAddrPort("192.0.2.7:4717")}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return tk.Text()
}

func testBoxID(t testing.TB) ident.BoxID {
	t.Helper()
	key, err := ident.KeyFromSeed(make([]byte, 32))
	if err != nil {
		t.Fatal(err)
	}
	return key.BoxID()
}

func testGiftSettings(t testing.TB) Settings {
	return Settings{
		HouseName: "Mill Lane", BoxName: "mill", KeeperLogin: "ann", JoinTicket: Secret(testGiftTicket(t)), ClaimCodeHash: HashClaimCode("7Q4-K2M"),
		TimeZone: "Europe/Berlin", WifiCountry: "DE", HotspotPassword: "hens23cluck", KeeperPassword: "the first password", InviterRoutes: []InviterRoute{
			{Box: testBoxID(t), Addr: netip.MustParseAddrPort("203.0.113.7:4717")},
			{Box: testBoxID(t), Addr: netip.MustParseAddrPort("[2001:db8::7]:4717")},
		},
		WifiNetworks: []WifiNetwork{
			{SSID: "Mill \"5G\" ü", Passphrase: "correct horse", Country: "DE"},
			{SSID: "caf\xe9", PMK: Secret(strings.Repeat("0a", 32)), Hidden: true},
			{SSID: "open"},
		},
	}
}

// TestImport_GoldenCards imports each directory in testdata/cards, which holds a card as tools and
// users write it. The matching .want file gives the expected settings, the problems, and the content of
// the card afterwards.
func TestImport_GoldenCards(t *testing.T) {
	dirs, err := filepath.Glob("testdata/cards/*")
	if err != nil || len(dirs) < 9 {
		t.Fatalf("%d cards, %v", len(dirs), err)
	}
	for _, dir := range dirs {
		if filepath.Ext(dir) == ".want" {
			continue
		}
		t.Run(filepath.Base(dir), func(t *testing.T) {
			m := newFakeDevice(loadTestCard(t, dir))
			before := m.snapshot()
			r := mustImportAndWipe(t, m)
			got := formatImportReport(r, before, m.snapshot())
			want := dir + ".want"
			if *updateGolden {
				if err := os.WriteFile(want, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			b, err := os.ReadFile(want)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(string(b), got); diff != "" {
				t.Error(diff)
			}
			again := mustImportAndWipe(t, m)
			if !again.Settings.Equal(r.Settings) || len(again.NewlyImportedFiles) != 0 {
				t.Errorf("the second start differs: %v, new %v", again.Settings, again.NewlyImportedFiles)
			}
		})
	}
}

func loadTestCard(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		b, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		files[e.Name()] = string(b)
	}
	return files
}

func formatImportReport(r ImportResult, before, after map[string]string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "== seed\n%s== read %q\n== problems\n", EncodeTOML(r.Settings), r.NewlyImportedFiles)
	for _, p := range r.Problems {
		fmt.Fprintf(&b, "%s (lost: %v)\n", p, p.IsSettingLost)
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		switch left, ok := after[name]; {
		case !ok:
			fmt.Fprintf(&b, "== %s removed\n", name)
		case left == before[name]:
			fmt.Fprintf(&b, "== %s untouched\n", name)
		default:
			fmt.Fprintf(&b, "== %s\n%s", name, left)
		}
	}
	return b.String()
}

func testGiftCardFiles(t *testing.T) map[string]string {
	return map[string]string{
		"redhen.toml":      string(EncodeTOML(testGiftSettings(t))),
		"redhen-wifi.txt":  "Upstairs\npassword of upstairs\n",
		"redhen-reset.txt": "password: a new password\n",
		"network-config":   "network:\n  version: 2\n  wifis:\n    wlan0:\n      access-points:\n        \"Imager\":\n          password: \"password of imager\"\n" + strings.Repeat("# filler\n", 200),
		"cmdline.txt":      "console=tty1 rootwait",
	}
}

func testSecrets(testing.TB) []string {
	return []string{"AE5WUJ54Z23KILL", "correct horse", strings.Repeat("0a", 32), "password of", "a new password", HashClaimCode("7Q4-K2M")}
}

func assertNoSecrets(t *testing.T, m *fakeDevice) {
	t.Helper()
	for name, f := range m.files {
		for _, s := range testSecrets(t) {
			if strings.Contains(string(f.current), s) {
				t.Errorf("%s still holds %q", name, s)
			}
		}
	}
}

func TestImport_MergesAllFilesAndWipes(t *testing.T) {
	m := newFakeDevice(testGiftCardFiles(t))
	r := mustImportAndWipe(t, m)
	want := testGiftSettings(t)
	want.PasswordReset = PasswordReset{Requested: true, NewPassword: "a new password"}
	want.WifiNetworks = slices.Concat([]WifiNetwork{{SSID: "Upstairs", Passphrase: "password of upstairs"}}, want.WifiNetworks, []WifiNetwork{{SSID: "Imager", Passphrase: "password of imager"}})
	if !r.Settings.Equal(want) {
		t.Errorf("got\n%s\nwant\n%s", EncodeTOML(r.Settings), EncodeTOML(want))
	}
	if stored, err := Load(m); err != nil || !stored.Equal(want) {
		t.Errorf("stored: %v, %v", stored, err)
	}
	if len(r.Problems) != 0 {
		t.Errorf("problems: %v", r.Problems)
	}
	assertNoSecrets(t, m)
	if got := string(m.files["cmdline.txt"].current); got != "console=tty1 rootwait\n" {
		t.Errorf("cmdline.txt: %q", got)
	}
	if _, ok := m.files["redhen-reset.txt"]; ok {
		t.Error("the request for a reset is still there")
	}
	if strings.Contains(string(m.stored), "seen") {
		t.Errorf("the store remembers wiped files:\n%s", m.stored)
	}
}

// TestImport_SurvivesPowerCutAtEveryWrite cuts the power at each write in turn. Every sector that
// was not synced keeps either its old or its new content.
func TestImport_SurvivesPowerCutAtEveryWrite(t *testing.T) {
	testtier.LongOnly(t)
	card := testGiftCardFiles(t)
	uninterrupted := newFakeDevice(card)
	want := mustImportAndWipe(t, uninterrupted).Settings
	steps := uninterrupted.writeOps
	if steps < 20 {
		t.Fatalf("only %d steps", steps)
	}
	for cut := 1; cut <= steps; cut++ {
		for s := range uint64(6) {
			m := newFakeDevice(card)
			m.rng = rand.New(rand.NewPCG(uint64(cut), s))
			m.powerCutAtOp = cut
			Import(m, m) // runs until the power is cut
			WipeSecrets(m, m, false)
			m.restart()
			if m.stored == nil {
				if diff := cmp.Diff(card, m.snapshot()); diff != "" {
					t.Fatalf("cut %d: nothing is stored, but the card changed: %s", cut, diff)
				}
			} else if got, err := Load(m); err != nil || !got.Equal(want) {
				t.Fatalf("cut %d: stored %v, %v", cut, got, err)
			}
			for range 1 + s%3 { // cut the power again at other points
				m.powerCutAtOp = 1 + m.rng.IntN(steps)
				Import(m, m)
				WipeSecrets(m, m, false)
				m.restart()
			}
			r := mustImportAndWipe(t, m)
			if !r.Settings.Equal(want) || len(r.Problems) != 0 {
				t.Fatalf("cut %d/%d: got\n%s\n%v", cut, s, EncodeTOML(r.Settings), r.Problems)
			}
			assertNoSecrets(t, m)
		}
	}
}

// TestImport_WriteProtectedCardIsImportedOnce checks that settings that the box has used and
// cleared, such as a password reset request, are not imported again, even though their files cannot
// be wiped from a write-protected card.
func TestImport_WriteProtectedCardIsImportedOnce(t *testing.T) {
	m := newFakeDevice(testGiftCardFiles(t))
	m.writeProtected = true
	r := mustImportAndWipe(t, m)
	if len(r.Problems) == 0 || !r.Settings.PasswordReset.Requested {
		t.Fatalf("got %v, %v", r.Settings, r.Problems)
	}
	used := r.Settings
	used.PasswordReset, used.JoinTicket = PasswordReset{}, ""
	if err := Save(m, used); err != nil {
		t.Fatal(err)
	}
	if r = mustImportAndWipe(t, m); !r.Settings.Equal(used) || len(r.NewlyImportedFiles) != 0 {
		t.Errorf("read twice: %v, new %q", r.Settings, r.NewlyImportedFiles)
	}
	m.writeProtected = false
	if r = mustImportAndWipe(t, m); !r.Settings.Equal(used) {
		t.Errorf("read when it could be wiped: %v", r.Settings)
	}
	assertNoSecrets(t, m)
	m.files["redhen-reset.txt"] = &memFile{current: []byte("password: a new password\n")}
	if r = mustImportAndWipe(t, m); !r.Settings.PasswordReset.Requested {
		t.Error("the same request at a later time is not heard")
	}
}

// TestImport_SurvivesTransientReadError checks that the box still remembers which files it has
// imported after a temporary failure to read the card.
func TestImport_SurvivesTransientReadError(t *testing.T) {
	m := newFakeDevice(testGiftCardFiles(t))
	m.writeProtected = true
	used := mustImportAndWipe(t, m).Settings
	used.PasswordReset = PasswordReset{}
	if err := Save(m, used); err != nil {
		t.Fatal(err)
	}
	for _, m.unreadableFile = range []string{".", passwordResetFileName, ""} {
		r := mustImportAndWipe(t, m)
		if !r.Settings.Equal(used) || m.unreadableFile != "" && len(r.Problems) == 0 {
			t.Errorf("%q: got %v, %v", m.unreadableFile, r.Settings, r.Problems)
		}
	}
}

func TestImport_RereadsEditedWipedFile(t *testing.T) {
	m := newFakeDevice(map[string]string{"redhen.toml": string(EncodeTOML(testGiftSettings(t)))})
	first := mustImportAndWipe(t, m).Settings
	f := m.files["redhen.toml"]
	if !isWiped(f.current) {
		t.Fatalf("left on the card:\n%s", f.current)
	}
	f.current = append(slices.Clone(f.current), "house = \"New Street\"\n"...)
	r := mustImportAndWipe(t, m)
	if r.Settings.HouseName != "New Street" || len(r.Settings.WifiNetworks) != len(first.WifiNetworks) || !slices.Equal(r.NewlyImportedFiles, []string{"redhen.toml"}) {
		t.Errorf("got %s, new %q", EncodeTOML(r.Settings), r.NewlyImportedFiles)
	}
}

func TestWipeSecrets_KeepsInvalidFileForCorrection(t *testing.T) {
	m := newFakeDevice(map[string]string{"redhen.toml": "house = \"Elm\"\nbox = \"a\tb\"\nkeeper = \"ann\"\n"})
	for range 2 {
		r := mustImportAndWipe(t, m)
		if r.Settings.HouseName != "Elm" || r.Settings.BoxName != "" || r.Settings.KeeperLogin != "ann" || len(r.Problems) != 1 || !r.Problems[0].IsSettingLost {
			t.Fatalf("got %v, %v", r.Settings, r.Problems)
		}
	}
	m.files["redhen.toml"].current = []byte("house = \"Elm\"\nbox = \"ab\"\n")
	if r := mustImportAndWipe(t, m); r.Settings.BoxName != "ab" || r.Settings.KeeperLogin != "ann" || len(r.Problems) != 0 {
		t.Errorf("got %v, %v", r.Settings, r.Problems)
	}
}

type diskFullStore struct{ *fakeDevice }

func (diskFullStore) Save([]byte) error { return errors.New("disk full") }

func TestImport_LeavesCardUnchangedIfSaveFails(t *testing.T) {
	m := newFakeDevice(testGiftCardFiles(t))
	r, err := Import(m, diskFullStore{m})
	if err == nil || r.Settings.HouseName != "Mill Lane" {
		t.Errorf("got %v, %v", r.Settings, err)
	}
	if diff := cmp.Diff(testGiftCardFiles(t), m.snapshot()); diff != "" {
		t.Errorf("the card changed: %s", diff)
	}
}

func TestImport_EmptyCardWritesNothing(t *testing.T) {
	m := newFakeDevice(map[string]string{"kernel8.img": "…", "cmdline.txt": "rootwait\n"})
	if r := mustImportAndWipe(t, m); m.writeOps != 0 || !r.Settings.IsZero() || len(r.Problems) != 0 {
		t.Errorf("%d writes, %v", m.writeOps, r)
	}
}

func TestImport_ReportsAndReplacesCorruptStore(t *testing.T) {
	m := newFakeDevice(map[string]string{"redhen-wifi.txt": "Upstairs\npassword of upstairs\n"})
	m.stored = []byte("house = \"Mi")
	r := mustImportAndWipe(t, m)
	if len(r.Problems) != 1 || len(r.Settings.WifiNetworks) != 1 {
		t.Errorf("got %v", r)
	}
	if s, err := Load(m); err != nil || len(s.WifiNetworks) != 1 {
		t.Errorf("stored %v, %v", s, err)
	}
}

func TestImport_EnforcesLimits(t *testing.T) {
	var many strings.Builder
	for i := range 40 {
		fmt.Fprintf(&many, "name: n%d\npassword: password\n", i)
	}
	m := newFakeDevice(map[string]string{
		"redhen.toml":     "house = \"Big\"\n" + strings.Repeat("#", MaxFileSize),
		"redhen-wifi.txt": many.String(),
		"user-data":       "\x7fELF\x00\x00\x01",
	})
	r := mustImportAndWipe(t, m)
	if r.Settings.HouseName != "" || len(r.Settings.WifiNetworks) != MaxWifiNetworks {
		t.Errorf("house %q, %d networks", r.Settings.HouseName, len(r.Settings.WifiNetworks))
	}
	for _, file := range []string{"redhen.toml", "redhen-wifi.txt", "user-data"} {
		if !slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.FileName == file && p.IsSettingLost }) {
			t.Errorf("nothing is said of %s: %v", file, r.Problems)
		}
	}
}

func TestImportWifiFromUSB_ReadsOnlyWifiAndNeverWrites(t *testing.T) {
	stick, box := newFakeDevice(testGiftCardFiles(t)), newFakeDevice(nil)
	r, err := ImportWifiFromUSB(stick, box)
	if err != nil || len(r.Settings.WifiNetworks) != 1 || r.Settings.HouseName != "" || r.Settings.PasswordReset.Requested {
		t.Errorf("got %v, %v", r.Settings, err)
	}
	if stick.writeOps != 0 {
		t.Errorf("%d writes to the stick", stick.writeOps)
	}
	if s, err := Load(box); err != nil || !s.Equal(r.Settings) {
		t.Errorf("stored %v, %v", s, err)
	}
}

func TestImport_OnRealFilesystem(t *testing.T) {
	card, data := t.TempDir(), FileStore(filepath.Join(t.TempDir(), "seed.toml"))
	for name, content := range testGiftCardFiles(t) {
		if err := os.WriteFile(filepath.Join(card, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	outside := filepath.Join(t.TempDir(), "user-data")
	if err := os.WriteFile(outside, []byte("hostname: outside\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(outside, filepath.Join(card, "user-data")); err != nil {
		t.Fatal(err)
	}
	r, err := Import(DirVolume(card), data)
	if err != nil || r.Settings.HouseName != "Mill Lane" || r.Settings.BoxName != "mill" || len(r.Problems) != 0 {
		t.Errorf("got %v, %v", r, err)
	}
	if problems := WipeSecrets(DirVolume(card), data, true); len(problems) != 0 {
		t.Error(problems)
	}
	for name := range testGiftCardFiles(t) {
		b, err := os.ReadFile(filepath.Join(card, name))
		if name == "redhen-reset.txt" && errors.Is(err, os.ErrNotExist) {
			continue
		}
		for _, s := range testSecrets(t) {
			if err != nil || strings.Contains(string(b), s) {
				t.Errorf("%s holds a secret, %v", name, err)
			}
		}
	}
	if again, err := Import(DirVolume(card), data); err != nil || !again.Settings.Equal(r.Settings) || len(again.NewlyImportedFiles) != 0 {
		t.Errorf("again: %v, %v", again, err)
	}
	if _, err := DirVolume(card).Open("user-data"); err == nil {
		t.Error("a link was followed")
	}
}

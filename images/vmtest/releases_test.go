//go:build night

package vmtest

import (
	"cmp"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/images/build"
	"redhen/images/layout"
)

// TestUpdate_ConsecutiveReleases sends a series of releases to a box of each architecture: a good
// one for slot b, a bad one, a good one for slot a, and another for slot b. Each good release boots
// and stays, and no file is lost.
func TestUpdate_ConsecutiveReleases(t *testing.T) {
	t.Parallel()
	for _, b := range []layout.Board{layout.AMD64, layout.ARM64} {
		t.Run(b.Arch(), func(t *testing.T) {
			requireEmulator(t, b)
			t.Parallel()
			u := updateFixture{t: t, dir: t.TempDir(), board: b}
			m := u.startBoxWithImage(imagePath(t, b))
			u.upgradeTo(m, "one", 1, layout.SlotB)
			u.checkCrashRollsBack(m, 2, layout.SlotB)
			u.waitForConfirmedRelease(m, "one")
			u.upgradeTo(m, "two", 3, layout.SlotA)
			u.upgradeTo(m, "three", 4, layout.SlotB)
			u.checkSurvivesPowerCut(m, "one", "two", "three")
		})
	}
}

// TestUpdate_FromEarlierReleases builds the PC images of redhen's earlier releases from git. They
// have gokrazy's kernel, and their updaters know no initramfs. Each box rolls back from a bad
// release with Debian's kernel, and then updates twice. The second update matters because it goes
// back into A/B slot a, which the first release's own loader code could not make the box boot.
func TestUpdate_FromEarlierReleases(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	for _, commit := range []string{"68d5f35", "581f3db"} {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			testUpdateFromCommit(t, commit)
		})
	}
}

func testUpdateFromCommit(t *testing.T, commit string) {
	u, module := updateFixture{t: t, dir: t.TempDir()}, t.TempDir()
	mustRun(t, exec.Command("git", "clone", "--quiet", "--no-checkout", "../..", module))
	mustRun(t, exec.Command("git", "-C", module, "checkout", "--quiet", commit))
	number, _, err := build.LastCommit(t.Context(), module)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKIXPublicKey(signingKey().Public())
	if err != nil {
		t.Fatal(err)
	}
	u.runMkimage(module, "-trust", u.writeKeyFile("PUBLIC KEY", der))
	m := u.startBoxWithImage(build.ImagePath(u.dir, u.targetBoard()))
	putFile(t, m, "old", "kept")
	u.checkCrashRollsBack(m, number-testReleaseNumber+1, layout.SlotA)
	if got := strings.Count(m.ConsoleOutput(), "redhen initramfs: mounted"); got != 1 {
		t.Errorf("%d of the three boots used an initramfs, want only the second", got)
	}
	checkCardCanEncrypt(t, m) // the bad release has added the ext4 feature, and the old kernel accepts it
	checkFile(t, m, "old", "kept")
	u.upgradeTo(m, "one", number-testReleaseNumber+2, layout.SlotB)
	waitUntil(t, m, "its circle has the level of this release", func() bool {
		var box struct{ Agreed uint64 }
		text, _ := newUser(t, m, "anna", testPassword).sendAPIRequest(http.MethodGet, "/v1/box", nil)
		return json.Unmarshal([]byte(text), &box) == nil && box.Agreed == layout.FormatLevel
	})
	u.upgradeTo(m, "two", number-testReleaseNumber+3, layout.SlotA)
	u.checkSurvivesPowerCut(m, "old", "one", "two")
}

// startBoxWithImage boots a fresh card with the given image and claims the box for Anna.
func (u updateFixture) startBoxWithImage(image string) *Machine {
	u.t.Helper()
	c := Config{Board: u.targetBoard(), Dir: u.dir, DiskImagePath: filepath.Join(u.dir, "card"), FirmwarePath: u.firmwarePath}
	if err := WriteCardImage(image, c.DiskImagePath, cardSize); err != nil {
		u.t.Fatal(err)
	}
	m := startMachine(u.t, c)
	waitForPage(u.t, m, "/", "Hello")
	claimBox(u.t, m)
	return m
}

// upgradeTo writes a file named after the release, installs a good release, and checks that it
// boots exactly once in the given slot.
func (u updateFixture) upgradeTo(m *Machine, release string, number uint64, wantSlot layout.Slot) {
	u.t.Helper()
	putFile(u.t, m, release, "kept")
	before := bootCount(m, wantSlot)
	u.mustInstall(m, u.buildUpdate(release, number, "", defaultTimeout))
	waitUntil(u.t, m, "slot "+string(wantSlot)+" starts", func() bool { return bootCount(m, wantSlot) > before })
	u.waitForConfirmedRelease(m, release)
	if got := bootCount(m, wantSlot) - before; got != 1 {
		u.t.Errorf("release %s was started %d times", release, got)
	}
}

// checkSurvivesPowerCut cuts the power and checks that the last of releases boots again, with the
// files that were written for all of them.
func (u updateFixture) checkSurvivesPowerCut(m *Machine, releases ...string) {
	u.t.Helper()
	m.CutPower()
	m = startMachine(u.t, m.Config)
	u.waitForConfirmedRelease(m, releases[len(releases)-1])
	if strings.Contains(m.ConsoleOutput(), "on trial") {
		u.t.Error("after a power cut the last release is on trial again")
	}
	for _, name := range releases {
		checkFile(u.t, m, name, "kept")
	}
}

// waitForConfirmedRelease checks that the box runs the given release, and waits until that release
// is confirmed.
func (u updateFixture) waitForConfirmedRelease(m *Machine, release string) {
	u.t.Helper()
	waitForPage(u.t, m, "/healthz", "ok")
	keeper := newUser(u.t, m, cmp.Or(u.keeper, "anna"), testPassword)
	waitUntil(u.t, m, "release "+release+" is confirmed", func() bool {
		var now struct {
			Release string
			Trial   bool
		}
		text, _ := keeper.sendAPIRequest(http.MethodGet, "/v1/update", nil)
		if err := json.Unmarshal([]byte(text), &now); err != nil || now.Release != release {
			u.t.Fatalf("want release %s, the box says %s", release, text)
		}
		return !now.Trial
	})
}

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
	"time"

	"redhen/images/build"
	"redhen/images/layout"
)

// TestUpdatesGoOn sends a box of each processor one release after the other: to slot b, a bad one,
// to slot a, and to slot b again. Each good one starts and stays, with all files.
func TestUpdatesGoOn(t *testing.T) {
	t.Parallel()
	for _, b := range layout.Boards() {
		t.Run(b.Arch(), func(t *testing.T) {
			need(t, b)
			t.Parallel()
			u := updates{t: t, dir: t.TempDir(), board: b}
			m := u.boxWith(image(t, b))
			u.takes(m, "one", 1, layout.B)
			u.installed(m, u.make("bad", 2, "crash", 10*time.Second))
			until(t, m, "the bad one is tried and given up", func() bool { return starts(m, layout.A) == 2 && starts(m, layout.B) == 2 })
			u.runs(m, "one")
			u.takes(m, "two", 3, layout.A)
			u.takes(m, "three", 4, layout.B)
			u.stays(m, "one", "two", "three")
		})
	}
}

// firstRelease is the commit of the first images, whose entries for the boot loader have no generation.
const firstRelease = "68d5f35"

// TestACardOfTheFirstReleaseComesAlong bakes that image from git, and takes it past the second
// update, which it could not start.
func TestACardOfTheFirstReleaseComesAlong(t *testing.T) {
	need(t, layout.AMD64)
	t.Parallel()
	u, module := updates{t: t, dir: t.TempDir()}, t.TempDir()
	must(t, exec.Command("git", "clone", "--quiet", "--no-checkout", "../..", module))
	must(t, exec.Command("git", "-C", module, "checkout", "--quiet", firstRelease))
	number, _, err := build.LastCommit(t.Context(), module)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKIXPublicKey(signer().Public())
	if err != nil {
		t.Fatal(err)
	}
	u.bakery(module, "-trust", u.keyFile("PUBLIC KEY", der))
	m := u.boxWith(build.Image(u.dir, u.of()))
	u.takes(m, "one", number-testNumber+1, layout.B)
	until(t, m, "its circle has the level of this release", func() bool {
		var box struct{ Agreed uint64 }
		text, _ := at(t, m, "anna", password).request(http.MethodGet, "/v1/box", nil)
		return json.Unmarshal([]byte(text), &box) == nil && box.Agreed == layout.Level
	})
	u.takes(m, "two", number-testNumber+2, layout.A)
	u.stays(m, "one", "two")
}

// boxWith is Anna's box, on a fresh card with an image.
func (u updates) boxWith(image string) *Machine {
	u.t.Helper()
	c := Config{Board: u.of(), Dir: u.dir, Disk: filepath.Join(u.dir, "card")}
	if err := Card(image, c.Disk, cardSize); err != nil {
		u.t.Fatal(err)
	}
	m := start(u.t, c)
	answers(u.t, m, "/", "Hello")
	claim(u.t, m)
	return m
}

// takes has a box keep a file of the name of a good release, and then start that once, in a slot.
func (u updates) takes(m *Machine, release string, number uint64, in layout.Slot) {
	u.t.Helper()
	write(u.t, m, release, "kept")
	before := starts(m, in)
	u.installed(m, u.make(release, number, "", patience))
	until(u.t, m, "slot "+string(in)+" starts", func() bool { return starts(m, in) > before })
	u.runs(m, release)
	if got := starts(m, in) - before; got != 1 {
		u.t.Errorf("release %s was started %d times", release, got)
	}
}

// stays cuts the power: the last of the releases that a box took starts again, with the files of all.
func (u updates) stays(m *Machine, releases ...string) {
	u.t.Helper()
	m.Cut()
	m = start(u.t, m.Config)
	u.runs(m, releases[len(releases)-1])
	if strings.Contains(m.Console(), "on trial") {
		u.t.Error("after a power cut the last release is on trial again")
	}
	for _, name := range releases {
		has(u.t, m, name, "kept")
	}
}

// runs waits until the release that a box runs is confirmed, and sees that it is the wanted one.
func (u updates) runs(m *Machine, release string) {
	u.t.Helper()
	answers(u.t, m, "/healthz", "ok")
	keeper := at(u.t, m, cmp.Or(u.keeper, "anna"), password)
	until(u.t, m, "release "+release+" is confirmed", func() bool {
		var now struct {
			Release string
			Trial   bool
		}
		text, _ := keeper.request(http.MethodGet, "/v1/update", nil)
		if err := json.Unmarshal([]byte(text), &now); err != nil || now.Release != release {
			u.t.Fatalf("want release %s, the box says %s", release, text)
		}
		return !now.Trial
	})
}

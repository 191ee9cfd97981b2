//go:build night

package vmtest

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/images/build"
	"redhen/images/layout"
)

// TestAHangIsEnded has a redhen hang that no update is about: it is started again, and the
// box when that does not help; the next one knows why.
func TestAHangIsEnded(t *testing.T) {
	need(t, layout.AMD64)
	t.Parallel()
	u := updates{t: t, dir: t.TempDir()}
	c := config(layout.AMD64, u.dir)
	c.Plain, c.Program = true, u.build("deaf")
	root, img, disk := filepath.Join(u.dir, "root"), filepath.Join(u.dir, "img"), filepath.Join(u.dir, "disk")
	if err := build.Root(t.Context(), c, u.copied("deaf"), root); err != nil {
		t.Fatal(err)
	}
	if err := build.Assemble(t.Context(), c, root, img); err != nil {
		t.Fatal(err)
	}
	if err := Card(img, disk, cardSize); err != nil {
		t.Fatal(err)
	}
	m := start(t, Config{Board: layout.AMD64, Disk: disk, Dir: u.dir, Direct: true, Line: layout.PatienceLine(20 * time.Second)})
	until(t, m, "redhen is started again", func() bool { return strings.Contains(m.Console(), "redhen does not answer; it is started again") })
	until(t, m, "the box restarts", func() bool { return starts(m, layout.A) == 2 })
	answers(t, m, "/", "run 3, after a hang: true")
}

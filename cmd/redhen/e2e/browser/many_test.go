//go:build night

package browser

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestManySmallFiles: a folder of 2,000 small files and a large one arrives over a line that breaks, and
// while people look at another page. Each is here once, and the page knows that all are new. Who stops is told so.
func TestManySmallFiles(t *testing.T) {
	box := newHouse(t, t.TempDir(), "mill")
	p := newPhone(t, "Anna", "")
	p.claims(box)
	l := newLine(t, box.HTTP, 1<<20, time.Second)
	top := filepath.Join(t.TempDir(), "Notes")
	files := map[string][]byte{"film.mp4": bytes.Repeat([]byte("hen "), 1<<18)}
	for i := range 2000 {
		files[fmt.Sprintf("%d/ü %d/%d.txt", i%3, i%20, i)] = bytes.Repeat(fmt.Appendf(nil, "%4d", i), 1024)
	}
	for name, b := range files {
		path := filepath.Join(top, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p.open(l.URL() + "/files")
	p.sees("Nothing is here yet")
	value[bool](p, `document.querySelector("#f-files").webkitdirectory = true`)
	p.uploadsAt(512 << 10)
	p.sends([]string{top})
	p.sees("00 of 2001 are sent")
	p.photo("many")
	p.insistsOn("/")
	p.sees("Is everything safe?", "of 2001 are sent")
	p.uploadsAt(-1)
	p.sees("Everything you sent has arrived.")
	p.tap("Show it")
	if p.sees("001 files are here."); p.shows("here already") || p.shows("a number behind") {
		p.fail("some came twice")
	}
	for _, name := range []string{"film.mp4", "0/ü 0/0.txt", "2/ü 1/1001.txt", "1/ü 19/1999.txt"} {
		if got := p.fetches(box, "/get/anna/Notes/"+name); !bytes.Equal(got, files[name]) {
			t.Errorf("%s: %d bytes are not its own", name, len(got))
		}
	}
	p.open(l.URL() + "/files/anna/Notes")
	value[bool](p, `document.querySelector("#f-files").webkitdirectory = true`)
	p.uploadsAt(512 << 10)
	p.sends([]string{top})
	p.sees("00 of 2001 are sent")
	value[bool](p, `document.querySelector("button.stop").click(), true`)
	p.sees("files are here.", "You stopped it, so the rest was not sent.")
}

//go:build bench

package bench

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// plain is Go's file server, in the house of a box.
type plain struct {
	process
	dir, base string
	http      *http.Client
}

func newPlain(t *testing.T, h house) plain {
	self, err := os.Executable()
	must(t, err)
	p := plain{dir: t.TempDir(), base: fmt.Sprintf("http://%s:8081/", h.home), http: newClient()}
	p.process = h.start(t, self, "-serve", p.dir)
	soon(t, func() error { return get(p.http, p.base, io.Discard) })
	return p
}

// serving returns what fetches the content from the server.
func (p plain) serving(t *testing.T, content io.Reader) (fetch func()) {
	f, err := os.CreateTemp(p.dir, "")
	must(t, err)
	defer f.Close()
	_, err = io.Copy(f, content)
	must(t, err)
	return func() { must(t, get(p.http, p.base+filepath.Base(f.Name()), io.Discard)) }
}

// beside returns the usual time of an answer, which must have these words, and that of its bytes from the plain server.
func (p plain) beside(t *testing.T, words string, ask func(io.Writer) error) (answer, floor time.Duration) {
	var body bytes.Buffer
	must(t, ask(&body))
	if !bytes.Contains(body.Bytes(), []byte(words)) {
		t.Fatalf("an answer lacks %q: %.500s", words, body.Bytes())
	}
	return usually(51, func() { must(t, ask(io.Discard)) }), usually(51, p.serving(t, &body))
}

// TestLists: a folder of 1,000 names, in the home network.
func TestLists(t *testing.T) {
	needs(t)
	c := newCircle(t, t.TempDir())
	d, p := c.person(t, c.boxes[0], "mia").at(c.boxes[0]), newPlain(t, c.houses[0])
	d.putMany(t, "notes", 1000, 1000, d.put)
	time.Sleep(4 * time.Second) // the state is written
	answer, floor := p.beside(t, "note 99.dat", func(w io.Writer) error { return d.ask("PROPFIND", "notes", w) })
	figure("list_by_program", ms(answer), "ms", ms(floor))
	browser := d.loggedIn(t)
	answer, floor = p.beside(t, "note 99.dat", func(w io.Writer) error { return get(browser, d.page("notes"), w) })
	figure("list_by_page", ms(answer), "ms", ms(floor))
}

// TestDownload: the processor's time for a GB in the home network, at the first read after a start and at the next.
func TestDownload(t *testing.T) {
	needs(t)
	const size = 1e9
	c := newCircle(t, t.TempDir())
	b := c.boxes[0]
	d, p := c.person(t, b, "mia").at(b), newPlain(t, b.house)
	floor := p.spends(t, p.serving(t, noise(size))).Seconds()
	must(t, d.put("film", noise(size)))
	download := func(name string) {
		soon(t, func() error { return d.has("film") })
		figure(name, b.process().spends(t, func() { must(t, d.ask(http.MethodGet, "film", io.Discard)) }).Seconds(), "s/GB", floor)
	}
	b.Stop()
	b.boot(t)
	download("download_first")
	download("download")
	b.Stop()
	t.Setenv("GODEBUG", "cpu.sha=off") // as on a Raspberry Pi 4
	b.boot(t)
	download("download_first_without_sha")
}

//go:build bench

package bench

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/raftnodetest"
)

const (
	million = 1_000_000
	nowhere = "ostrich" // in no name
)

// TestMillion: a box with 1,000,000 files in one space starts from a card of which nothing is in memory, is searched,
// loses its power, and stops. The floor of starts and stops is the same box before it was filled.
func TestMillion(t *testing.T) {
	needs(t, "mkfs.ext4")
	card := newCard(t)
	c := newCircle(t, card.dir)
	b := c.boxes[0]
	device, err := b.AddDevice(t.Context(), "keeper-"+b.name, "laptop")
	must(t, err)
	d := person{"keeper-" + b.name, device.Password}.at(b)
	d.putMany(t, "notes", 16, 20e3, d.put) // the million share their contents
	start := func(path string) (took time.Duration, megabytes float64) {
		card.chill(t)
		began, before := time.Now(), card.read(t)
		b.boot(t)
		soon(t, func() error { return d.ask("GET", path, io.Discard) })
		return time.Since(began), (card.read(t) - before) / 1e6
	}
	b.Stop()
	fewStart, fewRead := start("notes/note 0.dat")
	fewStop := took(b.Stop)

	must(t, raftnodetest.Fill(b.stateOfSpace(t), million))
	debug.FreeOSMemory()
	folder, name := raftnodetest.FilledName(million / 2)
	floor := ms(lookThroughNames(t))
	b.boot(t) // the box has never seen this state
	soon(t, func() error { return d.has(folder + "/" + name) })
	b.Stop()
	for _, after := range []string{"", "_after_power_cut"} {
		spent, read := start(folder + "/" + name)
		figure("million_start"+after, spent.Seconds(), "s", fewStart.Seconds())
		figure("million_start"+after+"_reads", read, "MB", fewRead)
		if after == "" {
			figure("million_search_first_ever", ms(took(d.search(t, d.loggedIn(t), nowhere, ""))), "ms", floor)
			soon(t, func() error { return b.hasOne("*" + statedir.DotNames) })
			d.putMany(t, "more", 300, 100, d.put)
			b.Kill()
		}
	}
	browser := d.loggedIn(t)
	figure("million_search_after_start", ms(took(d.search(t, browser, nowhere, ""))), "ms", floor)
	figure("million_search_none", ms(usually(11, d.search(t, browser, nowhere, ""))), "ms", floor)
	figure("million_search_one", ms(usually(11, d.search(t, browser, name, folder))), "ms", floor)
	figure("million_search_many", ms(usually(11, d.search(t, browser, ".jpg", "folder 0"))), "ms", floor)
	must(t, d.lists("more", 300))
	must(t, d.put("last", noise(100)))
	figure("million_stop", took(b.Stop).Seconds(), "s", fewStop.Seconds())
	start(folder + "/" + name)
	time.Sleep(3 * time.Second) // all that walks a state after a start has begun
	figure("million_stop_after_start", took(b.Stop).Seconds(), "s", fewStop.Seconds())
}

// stateOfSpace is the state file of the box's one space.
func (b *box) stateOfSpace(t *testing.T) string {
	entries, err := os.ReadDir(filepath.Join(b.Dir, statedir.Shards))
	must(t, err)
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".db" && !strings.HasPrefix(e.Name(), ident.CircleShard.String()) {
			return filepath.Join(b.Dir, statedir.Shards, e.Name())
		}
	}
	t.Fatal("no state of a space")
	return ""
}

// hasOne returns nil when a file of that pattern lies beside the states.
func (b *box) hasOne(pattern string) error {
	found, err := filepath.Glob(filepath.Join(b.Dir, statedir.Shards, pattern))
	if err == nil && len(found) == 0 {
		err = fmt.Errorf("%s has no %s", b.name, pattern)
	}
	return err
}

// lookThroughNames is how long a search takes where all names stand side by side in memory.
func lookThroughNames(t *testing.T) time.Duration {
	var names []byte
	for n := range million {
		_, name := raftnodetest.FilledName(n)
		names = append(names, name...)
	}
	return usually(11, func() {
		if bytes.Contains(names, []byte(nowhere)) {
			t.Fatal("a name has what none should have")
		}
	})
}

// search returns what asks the page, which must show a hit in that folder; without one, none.
func (d door) search(t *testing.T, session *http.Client, query, folder string) func() {
	return func() {
		var page strings.Builder
		must(t, get(session, d.page("")+"?q="+url.QueryEscape(query), &page))
		if got := page.String(); !strings.Contains(got, folder) || folder == "" && strings.Contains(got, "folder 0") {
			t.Fatalf("the search for %q: want hits in %q\n%s", query, folder, got)
		}
	}
}

package bench

import (
	"bytes"
	"fmt"
	"io"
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

const million = 1_000_000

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
	b.boot(t) // the box has never seen this state
	soon(t, func() error { return d.has(folder + "/" + name) })
	b.Stop()
	for _, after := range []string{"", "_after_power_cut"} {
		spent, read := start(folder + "/" + name)
		figure("million_start"+after, spent.Seconds(), "s", fewStart.Seconds())
		figure("million_start"+after+"_reads", read, "MB", fewRead)
		if after == "" {
			search(t, d, name)
			d.putMany(t, "more", 300, 100, d.put)
			b.Kill()
		}
	}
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

// search asks the page for one name, and for what no name has. The floor is a look through all names, side by side in memory.
func search(t *testing.T, d door, name string) {
	var names []byte
	for n := range million {
		_, name := raftnodetest.FilledName(n)
		names = append(names, name...)
	}
	floor := ms(usually(11, func() {
		if bytes.Contains(names, []byte("ostrich")) {
			t.Fatal("a name has what none should have")
		}
	}))
	browser := d.loggedIn(t)
	ask := func(query string, hit bool) func() {
		return func() {
			var page strings.Builder
			must(t, get(browser, fmt.Sprintf("%s?q=%s", d.page(""), url.QueryEscape(query)), &page))
			if strings.Contains(page.String(), "folder 0500") != hit {
				t.Fatalf("the search for %q: want a hit: %v\n%s", query, hit, page.String())
			}
		}
	}
	figure("million_search_first", ms(took(ask("ostrich", false))), "ms", floor)
	figure("million_search_none", ms(usually(11, ask("ostrich", false))), "ms", floor)
	figure("million_search_one", ms(usually(11, ask(name, true))), "ms", floor)
}

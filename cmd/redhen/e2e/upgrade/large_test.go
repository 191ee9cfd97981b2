//go:build e2e

package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
)

// Rule: a large state of the first release opens and switches while its box serves, and keeps every name.
func TestALargeStateSwitches(t *testing.T) {
	t.Parallel()
	manyFiles := 20_000 // a multiple of 1,000
	if testtier.Night {
		manyFiles = 1_000_000
	}
	old, now, fill := buildFirst(t, "redhen"), build(t, ""), buildFirst(t, "card/fill")
	c := found(t, old, 1)
	d := c.door(0, 0)
	for range 30 { // the filler needs so many entries
		c.writes(d, "note")
	}
	c.boxes[0].Stop()
	var state string
	for shard, path := range stateFiles(c.boxes[0]) {
		if shard != ident.CircleShard.String() {
			state = path
		}
	}
	run(t, "", fill, state, fmt.Sprint(manyFiles))
	opens := func(program string) time.Duration {
		c.boxes[0].Stop()
		began := time.Now()
		c.runs(0, program)
		c.soon(func() error { return d.shows("0/", files{"Straße 0.jpg": "Straße 0.jpg"}) })
		return time.Since(began)
	}
	t.Logf("%d files: the first release serves them after %v, this one after %v", manyFiles, opens(old), opens(now))
	began, longest, turn := time.Now(), time.Duration(0), 0
	c.until("the switch", func() bool {
		turn++
		asked, folder := time.Now(), turn%(manyFiles/1000)
		name := fmt.Sprintf("Straße %d.jpg", 1000*folder)
		must(t, d.shows(fmt.Sprint(folder, "/"), files{name: name}))
		if a := d.do("PUT", "note", name); a.code != http.StatusNoContent {
			t.Fatalf("a write meanwhile: %d %s", a.code, a.body)
		}
		longest = max(longest, time.Since(asked))
		said, err := os.ReadFile(c.boxes[0].Log)
		return err == nil && strings.Contains(string(said), "space has switched")
	})
	t.Logf("all is converted %v later; the longest of %d reads with a write took %v", time.Since(began), turn, longest)
	c.boxes[0].Stop()
	wantAllConverted(t, state, manyFiles)
}

func wantAllConverted(t *testing.T, path string, manyFiles int) {
	store, err := kv.Open(path)
	must(t, err)
	defer store.Close()
	must(t, store.View(func(r kv.Reader) error {
		v, found := catalog.View{Reader: r}, 0
		for _, dir := range v.List(catalog.Root, "", manyFiles) {
			for _, e := range v.List(dir.Node, "", manyFiles) {
				if same, _ := v.Named(dir.Node, strings.ReplaceAll(e.Name, "ß", "SS")); same.Node == e.Node {
					found++
				}
			}
		}
		if found != manyFiles {
			return fmt.Errorf("%d of %d files are found by their names", found, manyFiles)
		}
		return nil
	}))
}

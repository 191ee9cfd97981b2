//go:build e2e && night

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

// A large state file from the first release opens and is migrated while its box keeps serving.
// Every file can still be found by its name afterwards.
func TestMigration_ConvertsLargeStateWhileServing(t *testing.T) {
	t.Parallel()
	fileCount := 20_000 // a multiple of 1,000
	if testtier.Night {
		fileCount = 1_000_000
	}
	old, current, fill := buildFirstRelease(t, "redhen"), buildCurrent(t, ""), buildFirstRelease(t, "card/fill")
	c := createCircle(t, old, 1)
	d := c.newDAVClient(0, 0)
	for range 30 { // the helper program that fills the state file with test files needs this many Raft log entries
		c.writeFiles(d, "note")
	}
	c.boxes[0].Stop()
	var statePath string
	for shard, path := range stateFilePaths(c.boxes[0]) {
		if shard != ident.CircleShard.String() {
			statePath = path
		}
	}
	runCommand(t, "", fill, statePath, fmt.Sprint(fileCount))
	timeToServe := func(program string) time.Duration {
		c.boxes[0].Stop()
		began := time.Now()
		c.restartBox(0, program)
		c.retryUntilOK(func() error { return d.checkFiles("0/", fileContents{"Straße 0.jpg": "Straße 0.jpg"}) })
		return time.Since(began)
	}
	t.Logf("%d files: the first release serves them after %v, this one after %v", fileCount, timeToServe(old), timeToServe(current))
	began, longest, turn := time.Now(), time.Duration(0), 0
	c.waitUntil("the switch", func() bool {
		turn++
		asked, folder := time.Now(), turn%(fileCount/1000)
		name := fmt.Sprintf("Straße %d.jpg", 1000*folder)
		must(t, d.checkFiles(fmt.Sprint(folder, "/"), fileContents{name: name}))
		if a := d.requestFile("PUT", "note", name); a.statusCode != http.StatusNoContent {
			t.Fatalf("a write meanwhile: %d %s", a.statusCode, a.body)
		}
		longest = max(longest, time.Since(asked))
		logData, err := os.ReadFile(c.boxes[0].LogFile)
		return err == nil && strings.Contains(string(logData), "space has switched")
	})
	t.Logf("all is converted %v later; the longest of %d reads with a write took %v", time.Since(began), turn, longest)
	c.boxes[0].Stop()
	checkAllNamesConverted(t, statePath, fileCount)
}

func checkAllNamesConverted(t *testing.T, path string, fileCount int) {
	store, err := kv.Open(path)
	must(t, err)
	defer store.Close()
	must(t, store.View(func(r kv.Reader) error {
		v, found := catalog.View{Reader: r}, 0
		for _, dir := range v.List(catalog.RootNodeID, "", fileCount) {
			for _, e := range v.List(dir.Node, "", fileCount) {
				if same, _ := v.LookupFolded(dir.Node, strings.ReplaceAll(e.Name, "ß", "SS")); same.Node == e.Node {
					found++
				}
			}
		}
		if found != fileCount {
			return fmt.Errorf("%d of %d files are found by their names", found, fileCount)
		}
		return nil
	}))
}

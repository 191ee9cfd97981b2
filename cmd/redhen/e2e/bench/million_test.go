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

	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/raftnodetest"
)

const (
	millionFiles   = 1_000_000
	unmatchedQuery = "ostrich" // occurs in no file name
)

// TestMillion_StartSearchAndStop measures a box with 1,000,000 files in one space. The box starts
// from a disk with a cold cache, serves searches, loses power, and shuts down. The baseline for
// starts and stops is the same box before it was filled.
func TestMillion_StartSearchAndStop(t *testing.T) {
	requireTools(t, "mkfs.ext4")
	disk := newLoopDisk(t)
	c := newCircle(t, disk.mountPoint)
	b := c.boxes[0]
	appPassword, err := boxapi.AddAppPassword.Call(t.Context(), b.Client, boxapi.AddAppPasswordRequest{Login: "keeper-" + b.name, Label: "laptop"})
	must(t, err)
	d := testUser{"keeper-" + b.name, appPassword.Password}.clientFor(b)
	d.putMany(t, "notes", 16, 20e3, d.putFile) // the million files that are generated below reuse the contents of these 16
	start := func(path string) (elapsed time.Duration, megabytes float64) {
		disk.dropCaches(t)
		began, before := time.Now(), disk.bytesRead(t)
		b.startProcess(t)
		eventually(t, func() error { return d.davRequestNoBody("GET", path, io.Discard) })
		return time.Since(began), (disk.bytesRead(t) - before) / 1e6
	}
	b.Stop()
	baselineStart, baselineRead := start("notes/note 0.dat")
	baselineStop := timeCall(b.Stop)

	must(t, raftnodetest.AddGeneratedFilesToState(b.spaceStatePath(t), millionFiles))
	debug.FreeOSMemory()
	folder, name := raftnodetest.GeneratedFileName(millionFiles / 2)
	baseline := milliseconds(timeInMemorySearch(t))
	b.startProcess(t) // an unmeasured first start, because the box has never opened the generated database
	eventually(t, func() error { return d.checkExists(folder + "/" + name) })
	// A box indexes a space in the background once it has grown, without waiting for a search.
	eventually(t, func() error { return b.checkShardFileExists("*" + statedir.SuffixNameIndex) })
	b.Stop()
	for _, after := range []string{"", "_after_power_cut"} {
		spent, read := start(folder + "/" + name)
		printMeasurement("million_start"+after, spent.Seconds(), "s", baselineStart.Seconds())
		printMeasurement("million_start"+after+"_reads", read, "MB", baselineRead)
		if after == "" {
			printMeasurement("million_search_first_ever", milliseconds(timeCall(d.searchFunc(t, d.newWebSession(t), unmatchedQuery, ""))), "ms", baseline)
			d.putMany(t, "more", 300, 100, d.putFile)
			b.Kill()
		}
	}
	browser := d.newWebSession(t)
	printMeasurement("million_search_after_start", milliseconds(timeCall(d.searchFunc(t, browser, unmatchedQuery, ""))), "ms", baseline)
	printMeasurement("million_search_many_after_start", milliseconds(medianDuration(11, d.searchFunc(t, browser, ".jpg", "folder 0"))), "ms", baseline)
	// The box checks its database after a start. The baseline had the processor to itself.
	b.process().waitUntilIdle(t)
	printMeasurement("million_search_none", milliseconds(medianDuration(11, d.searchFunc(t, browser, unmatchedQuery, ""))), "ms", baseline)
	printMeasurement("million_search_one", milliseconds(medianDuration(11, d.searchFunc(t, browser, name, folder))), "ms", baseline)
	printMeasurement("million_search_many", milliseconds(medianDuration(11, d.searchFunc(t, browser, ".jpg", "folder 0"))), "ms", baseline)
	must(t, d.checkFileCount("more", 300))
	must(t, d.putFile("last", randomData(100)))
	printMeasurement("million_stop", timeCall(b.Stop).Seconds(), "s", baselineStop.Seconds())
	start(folder + "/" + name)
	time.Sleep(3 * time.Second) // let the box start its background scans of the database, so that the timed stop interrupts them
	printMeasurement("million_stop_after_start", timeCall(b.Stop).Seconds(), "s", baselineStop.Seconds())
}

// spaceStatePath returns the path of the database file that holds the state of the box's only
// space.
func (b *testBox) spaceStatePath(t *testing.T) string {
	entries, err := os.ReadDir(filepath.Join(b.StateDir, statedir.ShardsDir))
	must(t, err)
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".db" && !strings.HasPrefix(e.Name(), ident.CircleShard.String()) {
			return filepath.Join(b.StateDir, statedir.ShardsDir, e.Name())
		}
	}
	t.Fatal("no state of a space")
	return ""
}

// checkShardFileExists returns nil if the box's directory of shard (Raft group) state files
// contains a file that matches the pattern.
func (b *testBox) checkShardFileExists(pattern string) error {
	found, err := filepath.Glob(filepath.Join(b.StateDir, statedir.ShardsDir, pattern))
	if err == nil && len(found) == 0 {
		err = fmt.Errorf("%s has no %s", b.name, pattern)
	}
	return err
}

// timeInMemorySearch returns how long a search takes when all file names are stored contiguously in
// memory.
func timeInMemorySearch(t *testing.T) time.Duration {
	var names []byte
	for n := range millionFiles {
		_, name := raftnodetest.GeneratedFileName(n)
		names = append(names, name...)
	}
	return medianDuration(11, func() {
		if bytes.Contains(names, []byte(unmatchedQuery)) {
			t.Fatal("a name has what none should have")
		}
	})
}

// searchFunc returns a function that requests the search page. The page must show a hit in the
// given folder, or no hit if folder is empty.
func (c userClient) searchFunc(t *testing.T, session *http.Client, query, folder string) func() {
	return func() {
		var page strings.Builder
		must(t, httpGet(session, c.folderPageURL("")+"?q="+url.QueryEscape(query), &page))
		if got := page.String(); !strings.Contains(got, folder) || folder == "" && strings.Contains(got, "folder 0") {
			t.Fatalf("the search for %q: want hits in %q\n%s", query, folder, got)
		}
	}
}

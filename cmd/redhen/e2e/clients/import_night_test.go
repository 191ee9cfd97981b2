//go:build night

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"redhen/provision/statedir"
	"redhen/provision/testtier"
)

// BenchmarkImportMemory imports 2,000 HEIC photos. The box and its child processes together must
// stay below 512 MB.
func BenchmarkImportMemory(t *testing.B) {
	const photos = 2000
	dir := t.TempDir()
	writeHEICPhotos(t, dir, photos, min(40, photos), 4032, 3024)
	c := newCircle(t, 1)
	idle, begun, ended := processTreeRSS(c.boxes[0].PID()), time.Now(), make(chan string, 1)
	go func() {
		output, _ := c.runImport("", "--yes", dir)
		ended <- output
	}()
	peak, tick := idle, time.NewTicker(20*time.Millisecond)
	defer tick.Stop()
	for ; len(ended) == 0; <-tick.C {
		peak = max(peak, processTreeRSS(c.boxes[0].PID()))
	}
	output := <-ended
	first, _, _ := strings.Cut(output, "\n")
	t.Logf("%s In %.0f s; resident: %d MB before, at most %d MB", first, time.Since(begun).Seconds(), idle/1e6, peak/1e6)
	var thumbnailBytes int64
	for lastGrowth, deadline := time.Now(), time.Now().Add(time.Minute); time.Since(lastGrowth) < 15*time.Second && time.Now().Before(deadline); <-tick.C {
		peak = max(peak, processTreeRSS(c.boxes[0].PID()))
		if now := dirSize(filepath.Join(c.boxes[0].StateDir, statedir.ThumbnailsDir)); now != thumbnailBytes {
			thumbnailBytes, lastGrowth = now, time.Now()
		}
	}
	t.Logf("with up to a minute more, in which prints were made (%d kB): at most %d MB", thumbnailBytes/1e3, peak/1e6)
	if n, err := c.countPhotos(c.ctx); n != photos {
		t.Errorf("%d came (%v):\n%s", n, err, output)
	}
	testtier.CheckLimitIfBenchmark(t, "peak", int64(peak), 512e6)
}

// dirSize returns the total size in bytes of the entries directly in dir.
func dirSize(dir string) (bytes int64) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

// processTreeRSS returns the resident memory of a process and its descendants, in bytes. A process
// that has just exited counts as zero.
func processTreeRSS(pid int) (bytes int64) {
	statm, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	var size, pages int64
	fmt.Sscan(string(statm), &size, &pages)
	bytes = pages * int64(os.Getpagesize())
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			n, _ := strconv.Atoi(child)
			bytes += processTreeRSS(n)
		}
	}
	return bytes
}

//go:build e2e

package clients

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

// streamSizeMiB is the size in MiB of the file that is streamed. Pass -args -mib 4096 for a 4 GiB
// file.
var streamSizeMiB = flag.Int64("mib", 512, "MiB of the file that is streamed through a box")

// maxStreamingMemory is the limit for the peak memory of a box while a file of any size passes
// through it. See [testCircle.peakMemory] for what counts.
const maxStreamingMemory = 80 << 20

// TestStreaming_LargeFileAcrossBoxes uploads one large file to one box and downloads it from
// another.
func TestStreaming_LargeFileAcrossBoxes(t *testing.T) {
	t.Parallel()
	runStreamingScenario(t)
}

// BenchmarkStreaming runs the streaming scenario and fails if any box needs more than
// maxStreamingMemory. This includes a box that only receives a copy.
func BenchmarkStreaming(b *testing.B) { runStreamingScenario(b) }

func runStreamingScenario(t testing.TB) {
	c := newCircle(t, 3)
	size := *streamSizeMiB << 20
	for i := range c.boxes {
		t.Logf("%s before: at most %d MB", boxNames()[i], c.peakMemory(i)/1e6)
	}
	began := time.Now()
	a := c.putFile(0, "film.mkv", 1, size)
	t.Logf("PUT of %d MiB: %.1f s, kept in %d houses", *streamSizeMiB, time.Since(began).Seconds(), a.copies())
	c.waitUntilReplicated(0)
	t.Logf("at every house after %.1f s", time.Since(began).Seconds())
	for _, i := range []int{0, 2} {
		began = time.Now()
		got, err := c.davRequest(c.ctx, i, http.MethodGet, "film.mkv", nil)
		if err != nil || got.hash != a.hash {
			t.Errorf("GET at %s: %v, %v", boxNames()[i], got, err)
		}
		t.Logf("GET at %s: %.1f s", boxNames()[i], time.Since(began).Seconds())
	}
	for i := range c.boxes {
		testtier.CheckLimitIfBenchmark(t, boxNames()[i]+" peak", c.peakMemory(i), maxStreamingMemory)
	}
}

var memoryPattern = regexp.MustCompile(`(?s)VmHWM:\s+(\d+) kB.*RssFile:\s+(\d+) kB`)

// peakMemory returns the peak resident memory of box i so far, in bytes, without mapped files. Those
// are mostly the program's code. The kernel decides how much of it to map, and can drop it at any time.
func (c *testCircle) peakMemory(i int) int64 {
	c.t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.boxes[i].PID()))
	m := memoryPattern.FindSubmatch(b)
	if err != nil || m == nil {
		c.t.Fatalf("this machine does not tell how much memory a process had: %v", err)
	}
	peakKiB := testkit.Value(strconv.ParseInt(string(m[1]), 10, 64))
	mappedKiB := testkit.Value(strconv.ParseInt(string(m[2]), 10, 64))
	return (peakKiB - mappedKiB) << 10
}

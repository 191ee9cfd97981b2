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
)

// streamSizeMiB is how large the file of TestStreaming_LargeFileAcrossBoxes is: -args -mib 4096 for one of 4 GiB.
var streamSizeMiB = flag.Int64("mib", 512, "MiB of the file that is streamed through a box")

// maxStreamingMemory is the most that a box may ever have had in memory while a file of
// any size goes through it.
const maxStreamingMemory = 128 << 20

// TestStreaming_LargeFileAcrossBoxes sends one large file through one box and reads it at another.
func TestStreaming_LargeFileAcrossBoxes(t *testing.T) {
	t.Parallel()
	runStreamingScenario(t)
}

// BenchmarkStreaming fails if any box needs more than maxStreamingMemory for that, also one that only
// receives a copy.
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
		testtier.CheckLimit(t, boxNames()[i]+" peak", c.peakMemory(i), maxStreamingMemory)
	}
}

var peakRSSPattern = regexp.MustCompile(`VmHWM:\s+(\d+) kB`)

// peakMemory is the most memory that a box ever had, in bytes.
func (c *testCircle) peakMemory(i int) int64 {
	c.t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.boxes[i].PID()))
	m := peakRSSPattern.FindSubmatch(b)
	if err != nil || m == nil {
		c.t.Fatalf("this machine does not tell how much memory a process had: %v", err)
	}
	kb, err := strconv.ParseInt(string(m[1]), 10, 64)
	if err != nil {
		c.t.Fatal(err)
	}
	return kb << 10
}

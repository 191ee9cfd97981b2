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

// mib is how large the file of TestStreaming is: -args -mib 4096 for one of 4 GiB.
var mib = flag.Int64("mib", 512, "MiB of the file that is streamed through a box")

// memoryBound is the most that a box may ever have had in memory while a file of
// any size goes through it.
const memoryBound = 128 << 20

// TestStreaming sends one large file through one box and reads it at another.
func TestStreaming(t *testing.T) {
	t.Parallel()
	stream(t)
}

// BenchmarkStreaming fails if any box needs more than memoryBound for that, also one that only
// receives a copy.
func BenchmarkStreaming(b *testing.B) { stream(b) }

func stream(t testing.TB) {
	c := newCircle(t, 3)
	size := *mib << 20
	for i := range c.boxes {
		t.Logf("%s before: at most %d MB", boxNames()[i], c.peak(i)/1e6)
	}
	began := time.Now()
	a := c.put(0, "film.mkv", 1, size)
	t.Logf("PUT of %d MiB: %.1f s, kept in %d houses", *mib, time.Since(began).Seconds(), a.kept())
	c.awaitSafe(0)
	t.Logf("at every house after %.1f s", time.Since(began).Seconds())
	for _, i := range []int{0, 2} {
		began = time.Now()
		got, err := c.dav(c.ctx, i, http.MethodGet, "film.mkv", nil)
		if err != nil || got.sum != a.sum {
			t.Errorf("GET at %s: %v, %v", boxNames()[i], got, err)
		}
		t.Logf("GET at %s: %.1f s", boxNames()[i], time.Since(began).Seconds())
	}
	for i := range c.boxes {
		testtier.Limit(t, boxNames()[i]+" peak", c.peak(i), memoryBound)
	}
}

var highWater = regexp.MustCompile(`VmHWM:\s+(\d+) kB`)

// peak is the most memory that a box ever had, in bytes.
func (c *circle) peak(i int) int64 {
	c.t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.boxes[i].PID()))
	m := highWater.FindSubmatch(b)
	if err != nil || m == nil {
		c.t.Fatalf("this machine does not tell how much memory a process had: %v", err)
	}
	kb, err := strconv.ParseInt(string(m[1]), 10, 64)
	if err != nil {
		c.t.Fatal(err)
	}
	return kb << 10
}

//go:build night

package vmtest

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"redhen/images/layout"
)

// TestPowerCut_KeepsAcknowledgedWrites cuts the power of a box ten times while a user writes files.
// After each cut it checks that every acknowledged file is still there.
func TestPowerCut_KeepsAcknowledgedWrites(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	c, m := startClaimedBox(t, Config{DirectBoot: true})
	const cuts = 10
	acked := 0 // files 0 to acked-1 were acknowledged
	for cut := range cuts {
		before := acked
		// The early cuts come during the first few writes, and the later ones after many writes.
		acked = writeUntilPowerCut(t, m, acked, time.Duration(500+700*cut)*time.Millisecond)
		t.Logf("cut %d came after %d more writes", cut+1, acked-before)
		m = startMachine(t, c)
		waitForPage(t, m, "/healthz", "ok")
		for i := range acked {
			checkFile(t, m, testFileName(i), testFileContent(i))
		}
	}
	if acked < cuts {
		t.Errorf("only %d writes were kept in all: the cuts came too early to show anything", acked)
	}
	code, partial := mustDAVRequest(t, m, http.MethodGet, testFileName(acked), "")
	if code != http.StatusNotFound && (code != http.StatusOK || partial != testFileContent(acked)) {
		t.Errorf("the write that the last cut met is there in part: %d, %d bytes of %d", code, len(partial), len(testFileContent(acked)))
	}
}

// writeUntilPowerCut writes files, starting with number n, and cuts the power in the middle of a
// write after the given delay. It returns the number of the first file that was not acknowledged.
func writeUntilPowerCut(t *testing.T, m *Machine, n int, after time.Duration) int {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	last := make(chan int, 1)
	go func() { // exits when the machine is off
		for ; ; n++ {
			if code, _, err := doDAVRequest(ctx, m, http.MethodPut, testFileName(n), testFileContent(n)); err != nil || code/100 != 2 {
				last <- n
				return
			}
		}
	}()
	time.Sleep(after)
	m.CutPower()
	cancel()
	return <-last
}

func testFileName(i int) string { return fmt.Sprintf("note %04d.txt", i) }

// testFileContent returns the content of test file i. It is different for each file, and between
// one line and half a megabyte long.
func testFileContent(i int) string {
	return strings.Repeat(fmt.Sprintf("note %d of the hens\n", i), 1+i%7*i%7*700)
}

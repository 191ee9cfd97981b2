package appliancetest_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/testtier"
)

// backgroundWriter writes a small file to a box every half second and records which writes were
// acknowledged.
type backgroundWriter struct {
	box  *appliancetest.Box
	stop func()

	mu          sync.Mutex
	ackedCopies map[string]int // by path, the number of houses in the acknowledgement
	maxLatency  time.Duration
	writeErrors []error
}

// startBackgroundWriter starts writing files as the user zoe on the given box, until the writer is
// stopped.
func startBackgroundWriter(t *testing.T, box *appliancetest.Box) *backgroundWriter {
	t.Helper()
	round := time.Now().UnixMilli()
	ctx, cancel := context.WithCancel(context.Background())
	d := &backgroundWriter{box: box, ackedCopies: map[string]int{}}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; ctx.Err() == nil; i++ {
			d.writeFile(ctx, fmt.Sprintf("/%s %d-%d.txt", box.Name, round, i))
			time.Sleep(500 * time.Millisecond)
		}
	}()
	d.stop = func() { cancel(); <-done }
	t.Cleanup(d.stop)
	return d
}

func (w *backgroundWriter) writeFile(ctx context.Context, path string) {
	start := time.Now()
	a, err := w.box.TryWrite(ctx, "zoe", path, []byte(path))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.maxLatency = max(w.maxLatency, time.Since(start))
	switch {
	case err == nil:
		w.ackedCopies[path] = a.DurableCopyCount
	case ctx.Err() == nil:
		w.writeErrors = append(w.writeErrors, err)
	}
}

// stopAndVerify stops the writer and checks that every running box has every acknowledged file.
func (w *backgroundWriter) stopAndVerify(t *testing.T, c appliancetest.ThreeHouses) {
	t.Helper()
	w.stop()
	writesByCopies := map[int]int{}
	for path, n := range w.ackedCopies {
		writesByCopies[n]++
		for _, b := range c.Boxes() {
			if b.Appliance != nil {
				b.WaitForFile("zoe", path, []byte(path), time.Minute)
			}
		}
	}
	t.Logf("%s: answers by houses %v, slowest %v", w.box.Name, writesByCopies, w.maxLatency)
	if len(w.ackedCopies) == 0 || len(w.writeErrors) > 0 {
		t.Errorf("%s: %d writes answered, %d failed: %v", w.box.Name, len(w.ackedCopies), len(w.writeErrors), w.writeErrors)
	}
}

// TestJoin_SurvivesCrashAfterAdmission checks that a box that crashes just after its admission does
// not need a second ticket.
func TestJoin_SurvivesCrashAfterAdmission(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		joiner := c.StartBox("late", "Late House", c.Net.AddMachine())
		a := joiner.StartJoin(c.Oak.CreateTicket(), "lena")
		a.WaitUntilPending(c.Oak)
		if err := c.Oak.Circle().Inviter().Approve(t.Context(), joiner.ID()); err != nil {
			t.Fatal(err)
		}
		if err := a.WaitForResult(); err != nil {
			t.Fatal(err)
		}
		t.Logf("the circle is known already: %v", joiner.BoxInfo().IsClaimed)
		joiner.Crash()
		joiner.Start()
		c.WaitUntil("late knows its circle", time.Minute, func() bool { return joiner.BoxInfo().IsClaimed })
		c.WaitForReplication(3, 2*time.Minute)
	})
}

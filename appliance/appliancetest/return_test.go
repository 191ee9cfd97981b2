//go:build !race || long

package appliancetest_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
)

// diarist writes a small file at a box every half second, and knows which were answered.
type diarist struct {
	at   *appliancetest.Box
	stop func()

	mu      sync.Mutex
	answers map[string]int // by path: houses that had it, as answered
	slowest time.Duration
	failed  []error
}

// keepWriting has zoe write at a box until stop.
func keepWriting(t *testing.T, at *appliancetest.Box) *diarist {
	t.Helper()
	round := time.Now().UnixMilli()
	ctx, cancel := context.WithCancel(context.Background())
	d := &diarist{at: at, answers: map[string]int{}}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; ctx.Err() == nil; i++ {
			d.write(ctx, fmt.Sprintf("/%s %d-%d.txt", at.Name, round, i))
			time.Sleep(500 * time.Millisecond)
		}
	}()
	d.stop = func() { cancel(); <-done }
	t.Cleanup(d.stop)
	return d
}

func (d *diarist) write(ctx context.Context, path string) {
	begun := time.Now()
	a, err := d.at.TryWrite(ctx, "zoe", path, []byte(path))
	d.mu.Lock()
	defer d.mu.Unlock()
	d.slowest = max(d.slowest, time.Since(begun))
	switch {
	case err == nil:
		d.answers[path] = a.Kept
	case ctx.Err() == nil:
		d.failed = append(d.failed, err)
	}
}

// check stops writing and looks at every box for everything that was answered.
func (d *diarist) check(t *testing.T, c houses) {
	t.Helper()
	d.stop()
	kept := map[int]int{}
	for path, n := range d.answers {
		kept[n]++
		for _, b := range c.Boxes() {
			if b.Appliance != nil {
				b.Shows("zoe", path, []byte(path), time.Minute)
			}
		}
	}
	t.Logf("%s: answers by houses %v, slowest %v", d.at.Name, kept, d.slowest)
	if len(d.answers) == 0 || len(d.failed) > 0 {
		t.Errorf("%s: %d writes answered, %d failed: %v", d.at.Name, len(d.answers), len(d.failed), d.failed)
	}
}

// A box that crashes in the moment after it was let in needs no second ticket.
func TestACrashRightAfterJoining(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		late := c.Box("late", "Late House", c.Net.Spot())
		a := late.Ask(c.oak.Invite(), "lena")
		a.AwaitPending(c.oak)
		if err := c.oak.Circle().Desk().Approve(t.Context(), late.ID()); err != nil {
			t.Fatal(err)
		}
		if err := a.Answer(); err != nil {
			t.Fatal(err)
		}
		t.Logf("the circle is known already: %v", late.About().Claimed)
		late.Crash()
		late.Start()
		c.Until("late knows its circle", time.Minute, func() bool { return late.About().Claimed })
		c.AwaitComplete(3, 2*time.Minute)
	})
}

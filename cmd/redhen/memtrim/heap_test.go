package memtrim

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Rule: memory goes back once, when the work is over; not during it, not while idle, and not again for what stays in use.
func TestMemoryGoesBackAfterABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		steps := []struct{ allocates, held, live uint64 }{ // in MiB
			{1, 25, 10}, {1, 14, 10}, {1, 19, 10}, // the start, and idle
			{500, 90, 40}, {500, 90, 40}, {1, 90, 30}, {1, 31, 30}, // a burst of which much stays
			{1, 12, 10}, {1, 28, 10}, // that has gone by itself; a password
		}
		ctx, end := context.WithTimeout(t.Context(), time.Duration(len(steps))*every+time.Second)
		defer end()
		began, step := time.Now(), -1
		var now use
		var got []int
		trim(ctx, func() use {
			if at := int(time.Since(began)/every) - 1; at > step {
				step, now = at, use{steps[at].held << 20, now.allocated + steps[at].allocates<<20}
			}
			return now
		}, func() { got, now.held = append(got, step), steps[step].live<<20 })
		if want := []int{0, 5, 8}; !slices.Equal(got, want) {
			t.Errorf("released at %v, want %v", got, want)
		}
	})
}

// Rule: what was in a pool goes, too.
func TestReleaseGivesItToTheSystem(t *testing.T) {
	var pool sync.Pool
	for range 8 {
		pool.Put(new([8 << 20]byte))
	}
	before := read()
	release()
	if after := read(); after.held > before.held/2 || before.allocated < 64<<20 {
		t.Errorf("%+v, then %+v", before, after)
	}
	runtime.KeepAlive(&pool)
}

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

// Memory is released once, when a burst of work is over. It is not released during the burst or
// while the process is idle, and memory that stays in use does not cause another release.
func TestTrim_ReleasesMemoryAfterBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		steps := []struct{ allocatedMiB, heldMiB, liveMiB uint64 }{ // in MiB
			{1, 25, 10}, {1, 14, 10}, {1, 19, 10}, // startup, then idle
			{500, 90, 40}, {500, 90, 40}, {1, 90, 30}, {1, 31, 30}, // a burst after which much memory stays in use
			{1, 12, 10}, {1, 28, 10}, // the runtime has released the burst's memory by itself; then a password is hashed
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(len(steps))*pollInterval+time.Second)
		defer cancel()
		began, step := time.Now(), -1
		var now heapStats
		var got []int
		trimLoop(ctx, func() heapStats {
			if at := int(time.Since(began)/pollInterval) - 1; at > step {
				step, now = at, heapStats{steps[at].heldMiB << 20, now.totalAllocBytes + steps[at].allocatedMiB<<20}
			}
			return now
		}, func() { got, now.heapBytesFromOS = append(got, step), steps[step].liveMiB<<20 })
		if want := []int{0, 5, 8}; !slices.Equal(got, want) {
			t.Errorf("released at %v, want %v", got, want)
		}
	})
}

// Memory that was held by a sync.Pool is released too.
func TestReleaseMemory_FreesPooledMemory(t *testing.T) {
	var pool sync.Pool
	for range 8 {
		pool.Put(new([8 << 20]byte))
	}
	before := readHeapStats()
	releaseMemory()
	if after := readHeapStats(); after.heapBytesFromOS > before.heapBytesFromOS/2 || before.totalAllocBytes < 64<<20 {
		t.Errorf("%+v, then %+v", before, after)
	}
	runtime.KeepAlive(&pool)
}

func TestAdjustGCPercent_LowersTargetOnlyWhileHeapStaysLarge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		liveMiB, step := []uint64{10, 200, 10, 70, 70, 70, 10}, -1
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(len(liveMiB))*pollInterval+time.Second)
		defer cancel()
		var got [][2]int
		adjustGCPercent(ctx, nil, func() uint64 { step++; return liveMiB[step] << 20 }, func(percent int) int {
			got = append(got, [2]int{step, percent})
			return 0
		})
		if want := [][2]int{{1, 30}, {2, defaultGCPercent}, {3, 90}, {4, largeHeapGCPercent}, {6, defaultGCPercent}}; !slices.Equal(got, want) {
			t.Errorf("the steps and percentages are %v, want %v", got, want)
		}
	})
}

func TestSignalCollections_SignalsEachOne(t *testing.T) {
	collected := make(chan struct{}, 1)
	signalCollections(t.Context(), collected)
	deadline := time.Now().Add(time.Minute)
	for signals := 0; signals < 3; {
		runtime.GC()
		select {
		case <-collected:
			signals++
		case <-time.After(10 * time.Millisecond): // the next cleanup may have been added after the collection
			if time.Now().After(deadline) {
				t.Fatalf("got only %d signals", signals)
			}
		}
	}
}

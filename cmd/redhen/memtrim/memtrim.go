// Package memtrim gives memory back to the system when a burst of work is over. Go by itself collects
// only when more is allocated, or after two minutes, and takes minutes more to let go of what is free.
package memtrim

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	pollInterval      = 15 * time.Second
	maxIdleAllocBytes = 16 << 20 // bytes: so much is allocated between two looks when little goes on
	heapSlackBytes    = 12 << 20 // bytes: the heap of an idle box grows by less between two collections
)

// Trim looks after the heap of this process until ctx ends.
func Trim(ctx context.Context) { trimLoop(ctx, readHeapStats, releaseMemory) }

// heapStats is what the heap has of the system, and all that was ever allocated; in bytes.
type heapStats struct{ heldBytes, totalAllocBytes uint64 }

func trimLoop(ctx context.Context, readStats func() heapStats, freeMemory func()) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	last, minHeld := readStats(), uint64(0) // held since the last release; a start is a burst, too
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := readStats()
		if now.totalAllocBytes-last.totalAllocBytes < maxIdleAllocBytes && now.heldBytes > minHeld+heapSlackBytes {
			freeMemory()
			now = readStats()
			minHeld = now.heldBytes
		}
		last, minHeld = now, min(minHeld, now.heldBytes)
	}
}

func readHeapStats() heapStats {
	s := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
	}
	metrics.Read(s)
	return heapStats{s[0].Value.Uint64() + s[1].Value.Uint64() + s[2].Value.Uint64(), s[3].Value.Uint64()}
}

func releaseMemory() {
	runtime.GC() // what a sync.Pool has outlives one collection
	debug.FreeOSMemory()
}

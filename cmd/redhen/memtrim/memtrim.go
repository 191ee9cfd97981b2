// Package memtrim returns memory to the operating system after a burst of work. On its own, the Go
// runtime collects garbage only when more memory is allocated or after two minutes, and it takes
// several more minutes to release the free memory.
package memtrim

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	pollInterval             = 15 * time.Second
	maxIdleAllocBytesPerPoll = 16 << 20 // an idle process allocates less than this between two polls
	heapSlackBytes           = 12 << 20 // an idle box's heap grows by less than this between two collections
)

// RunTrimmer polls the heap of this process and releases unused memory after each burst of work.
// Unless GOGC is set, it also has a large heap collected more often. It runs until ctx is done.
func RunTrimmer(ctx context.Context) {
	if os.Getenv("GOGC") == "" {
		collected := make(chan struct{}, 1)
		signalCollections(ctx, collected)
		go adjustGCPercent(ctx, collected, readLiveHeapBytes, debug.SetGCPercent)
	}
	trimLoop(ctx, readHeapStats, releaseMemory)
}

// heapStats holds the heap memory obtained from the operating system and the cumulative total of
// all allocations, both in bytes.
type heapStats struct{ heapBytesFromOS, totalAllocBytes uint64 }

func trimLoop(ctx context.Context, readStats func() heapStats, freeMemory func()) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	last, minHeld := readStats(), uint64(0) // minHeld is the smallest heap since memory was last released; 0 lets the first idle poll release it
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := readStats()
		if now.totalAllocBytes-last.totalAllocBytes < maxIdleAllocBytesPerPoll && now.heapBytesFromOS > minHeld+heapSlackBytes {
			freeMemory()
			now = readStats()
			minHeld = now.heapBytesFromOS
		}
		last, minHeld = now, min(minHeld, now.heapBytesFromOS)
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
	runtime.GC() // an extra collection, because the contents of a sync.Pool survive the first one
	debug.FreeOSMemory()
}

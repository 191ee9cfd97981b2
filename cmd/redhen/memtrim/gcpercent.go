package memtrim

import (
	"context"
	"runtime"
	"runtime/metrics"
	"time"
)

// By default, the heap grows to twice its live size between two collections. That wastes too much
// memory on a small board if the box keeps a large index, such as that of 250,000 photos.
const (
	defaultGCPercent   = 100
	largeHeapGCPercent = 20
	largeHeapBytes     = 48 << 20
)

// maxBurstGrowthBytes limits how far a heap that has only just become large grows between two collections.
const maxBurstGrowthBytes = 64 << 20

// adjustGCPercent lowers the garbage collector's target percentage while the live heap is large at
// two successive polls. A short burst of work keeps a faster setting, which is adjusted whenever
// collected signals the end of a collection.
func adjustGCPercent(ctx context.Context, collected <-chan struct{}, readLiveBytes func() uint64, setPercent func(int) int) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var live, previous uint64
	percent, staysLarge := defaultGCPercent, false
	for {
		select {
		case <-ctx.Done():
			return
		case <-collected:
			live = readLiveBytes()
		case <-tick.C:
			live = readLiveBytes()
			staysLarge = min(live, previous) > largeHeapBytes
			previous = live
		}
		want := largeHeapGCPercent
		if !staysLarge {
			want = burstGCPercent(live)
		}
		if want != percent {
			setPercent(want)
		}
		percent = want
	}
}

// burstGCPercent returns the target percentage that keeps the growth within maxBurstGrowthBytes. It is a
// multiple of ten, because every change stops the program for a moment.
func burstGCPercent(liveBytes uint64) int {
	percent := int(10 * maxBurstGrowthBytes / max(liveBytes, 1) * 10)
	return min(max(percent, largeHeapGCPercent), defaultGCPercent)
}

// signalCollections signals the end of each garbage collection until ctx is done.
func signalCollections(ctx context.Context, collected chan struct{}) {
	type garbage struct{ _ *garbage } // small objects without pointers may share their memory with live ones
	runtime.AddCleanup(new(garbage), func(struct{}) {
		select {
		case collected <- struct{}{}:
		default:
		}
		if ctx.Err() == nil {
			signalCollections(ctx, collected)
		}
	}, struct{}{})
}

func readLiveHeapBytes() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

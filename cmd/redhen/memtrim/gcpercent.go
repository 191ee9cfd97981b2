package memtrim

import (
	"context"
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

// adjustGCPercent lowers the garbage collector's target percentage while the live heap is large at
// two successive polls. A short burst of work thus keeps the faster default.
func adjustGCPercent(ctx context.Context, readLiveBytes func() uint64, setPercent func(int) int) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for previous, percent := uint64(0), defaultGCPercent; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		live, want := readLiveBytes(), defaultGCPercent
		if min(live, previous) > largeHeapBytes {
			want = largeHeapGCPercent
		}
		if want != percent {
			setPercent(want)
		}
		previous, percent = live, want
	}
}

func readLiveHeapBytes() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

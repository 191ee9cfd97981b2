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
	every = 15 * time.Second
	calm  = 16 << 20 // bytes: so much is allocated between two looks when little goes on
	slack = 12 << 20 // bytes: the heap of an idle box grows by less between two collections
)

// Trim looks after the heap of this process until ctx ends.
func Trim(ctx context.Context) { trim(ctx, read, release) }

// use is what the heap has of the system, and all that was ever allocated; in bytes.
type use struct{ held, allocated uint64 }

func trim(ctx context.Context, read func() use, release func()) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	last, least := read(), uint64(0) // held since the last release; a start is a burst, too
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := read()
		if now.allocated-last.allocated < calm && now.held > least+slack {
			release()
			now = read()
			least = now.held
		}
		last, least = now, min(least, now.held)
	}
}

func read() use {
	s := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
	}
	metrics.Read(s)
	return use{s[0].Value.Uint64() + s[1].Value.Uint64() + s[2].Value.Uint64(), s[3].Value.Uint64()}
}

func release() {
	runtime.GC() // what a sync.Pool has outlives one collection
	debug.FreeOSMemory()
}

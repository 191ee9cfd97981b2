package raftnode

import (
	"sync/atomic"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
)

// discardCounter counts the bytes of the objects that a replica has permanently replaced or deleted.
// No quota covers them, and the regular sweep would remove their chunks only after a week.
type discardCounter struct {
	storedBytes    atomic.Int64 // the size of the space after the last object write
	discardedBytes atomic.Int64
}

// count records an applied object write. v is the state after it.
func (c *discardCounter) count(v catalog.View, w *catalog.Write) {
	stats := v.Stats()
	stored := stats.TotalBytes + stats.RetainedBytes
	c.discardedBytes.Add(max(0, c.storedBytes.Swap(stored)+w.Object().Size-stored))
}

// reclaimDiscardedObjects requests a garbage collection if discarded objects take more than half of
// the space that the owner of one of their buckets has left on this box.
func (rm *diskReclaimer) reclaimDiscardedObjects() {
	var total int64
	replicas, isDue := rm.replicas.all(), false
	for _, rep := range replicas {
		total += rep.discards.discardedBytes.Load()
	}
	for shard, rep := range replicas {
		if total >= chunk.MaxSize && rep.discards.discardedBytes.Load() > 0 {
			isDue = isDue || rm.quotaEnforcer.remainingStorageFor(shard).Shortfall(2*total) > 0
		}
	}
	if !isDue {
		return
	}
	for _, rep := range replicas {
		rep.discards.discardedBytes.Store(0)
	}
	rm.hasDiscardedObjects.Store(true)
	rm.requestReclaim()
}

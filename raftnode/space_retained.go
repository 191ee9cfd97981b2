package raftnode

import (
	"context"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

// QueryRetained answers a query about the trash and the old versions of the space. The error is
// [ErrOutdatedBox] if only boxes with older software store the space.
func (s *Space) QueryRetained(ctx context.Context, q catalog.RetainedQuery) (catalog.RetainedPage, error) {
	r, err := s.readWithRetry(ctx, readRequest{Kind: readKindRetained, Retained: q})
	return r.Retained, err
}

// retainedUsageMaxAge is how long a replica reuses a measurement of its retained bytes, which reads
// the whole trash.
const retainedUsageMaxAge = time.Minute

// retainedUsageCache holds a replica's last measurement of its retained bytes.
type retainedUsageCache struct {
	mu           sync.Mutex // guards the fields below
	bytes        int64
	appliedIndex uint64
	measuredAt   time.Time
}

// retainedBytes returns the size of the trash and the old versions in the replica.
func (r *replica) retainedBytes() int64 {
	c := &r.retainedUsage
	c.mu.Lock()
	defer c.mu.Unlock()
	if index := r.AppliedIndex(); index != c.appliedIndex && time.Since(c.measuredAt) >= retainedUsageMaxAge {
		c.bytes, c.appliedIndex, c.measuredAt = 0, index, time.Now()
		_ = r.StateStore.View(func(rd kv.Reader) error { // an unreadable state counts as empty
			c.bytes = catalog.View{Reader: rd}.RetainedUsage().TotalBytes()
			return nil
		})
	}
	return c.bytes
}

// retainedBytesByOwner implements [Node.RetainedBytesByOwner].
func (rm *diskReclaimer) retainedBytesByOwner() map[ident.AccountID]int64 {
	spaces := circlestate.Read(rm.circleReader, circlestate.View.Spaces)
	byOwner := map[ident.AccountID]int64{}
	for _, space := range spaces {
		if rep := rm.replicas.get(space.ID); rep != nil && space.Bucket == nil && space.DeletedAt == 0 {
			byOwner[space.OwnerID] += rep.retainedBytes()
		}
	}
	return byOwner
}

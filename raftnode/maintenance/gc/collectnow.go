package gc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/raftnode/storage/chunk"
)

// ListChunksInUseFunc reports the chunks that are in use. It calls visit once for each reference to
// a chunk on this box, and for each chunk that a lease holder still relies on. It returns the lease
// holders that could not be asked. An error means that the set of chunks in use is unknown.
type ListChunksInUseFunc func(ctx context.Context, visit func(chunk.Hash)) (unresponsive chunk.LeaseHolderSet, err error)

// CollectNow immediately removes the chunks that survey does not report, except for those leased to
// a holder that did not respond. It returns the number of further chunks that it spared because
// they came into use in the meantime.
func (c *Collector) CollectNow(ctx context.Context, survey ListChunksInUseFunc) (spared int, err error) {
	watch := c.cfg.Chunks.WatchUsage() // start first, so that every use shows up in the survey or in the watch
	defer watch.Stop()
	n, _ := c.cfg.Chunks.Usage()
	needed := newBloomFilter(2*n + 4096) // oversized: each false positive may cause a user's trashed file to be purged
	unresponsive, err := survey(ctx, needed.add)
	if err != nil {
		return 0, fmt.Errorf("what is needed is not known: %w", err)
	}
	removable, err := c.removableChunks(ctx, needed)
	if err != nil {
		return 0, fmt.Errorf("what other houses keep is not known: %w", err)
	}
	removed := 0
	defer func() { c.recordRemoved(removed) }()
	for _, h := range removable {
		if ctx.Err() != nil {
			break
		}
		switch err := watch.Remove(h, unresponsive); {
		case err == nil:
			removed++
		case errors.Is(err, chunk.ErrNotGarbage):
			spared++
		case !errors.Is(err, chunk.ErrLeased):
			return spared, err
		}
	}
	return spared, ctx.Err()
}

// removableChunks returns the chunks that may be removed immediately.
func (c *Collector) removableChunks(ctx context.Context, needed *bloomFilter) (hs []chunk.Hash, err error) {
	for h := range c.cfg.Chunks.All() {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if !needed.mayContain(h) {
			hs = append(hs, h)
		}
	}
	if c.cfg.ChunksToRetain == nil || len(hs) == 0 {
		return hs, nil
	}
	retained, err := c.cfg.ChunksToRetain(ctx, hs)
	return slices.DeleteFunc(hs, func(h chunk.Hash) bool { return retained[h] }), err
}

func (c *Collector) recordRemoved(chunks int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.status.RemovedChunks += chunks; chunks > 0 {
		c.cfg.Logger.Info("garbage removed", "chunks", chunks)
	}
}

package gc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/raftnode/storage/chunk"
)

// SurveyFunc tells each chunk that is needed here, once for each use, and each that those rely on
// to whom chunks are leased. It returns who of them could not be asked. An error says that it is not known.
type SurveyFunc func(ctx context.Context, visit func(chunk.Hash)) (unresponsive chunk.HolderSet, err error)

// CollectNow removes at once what a survey does not tell of, but for what is leased to the silent. It
// returns how many more chunks it spared, because somebody came to rely on them meanwhile.
func (c *Collector) CollectNow(ctx context.Context, survey SurveyFunc) (spared int, err error) {
	watch := c.cfg.Chunks.WatchUsage() // first: who relies on a chunk is in the survey, or seen here
	defer watch.Stop()
	n, _ := c.cfg.Chunks.Usage()
	needed := newBloomFilter(2*n + 4096) // roomy: for each chunk that stays by chance, somebody's file may go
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

// removableChunks returns the chunks that may go at once.
func (c *Collector) removableChunks(ctx context.Context, needed *bloomFilter) (hs []chunk.Hash, err error) {
	for h := range c.cfg.Chunks.All() {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if !needed.mayContain(h) {
			hs = append(hs, h)
		}
	}
	if c.cfg.MustRetain == nil || len(hs) == 0 {
		return hs, nil
	}
	retained, err := c.cfg.MustRetain(ctx, hs)
	return slices.DeleteFunc(hs, func(h chunk.Hash) bool { return retained[h] }), err
}

func (c *Collector) recordRemoved(chunks int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.status.RemovedChunks += chunks; chunks > 0 {
		c.cfg.Logger.Info("garbage removed", "chunks", chunks)
	}
}

package gc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/raftnode/storage/chunk"
)

// Survey tells each chunk that is needed here, once for each use, and each that those rely on
// to whom chunks are leased. It returns who of them could not be asked. An error says that it is not known.
type Survey func(ctx context.Context, tell func(chunk.Hash)) (silent chunk.Holders, err error)

// Clear removes at once what a survey does not tell of, but for what is leased to the silent. It
// returns how many more chunks it spared, because somebody came to rely on them meanwhile.
func (c *Collector) Clear(ctx context.Context, survey Survey) (spared int, err error) {
	watch := c.cfg.Chunks.Watch() // first: who relies on a chunk is in the survey, or seen here
	defer watch.End()
	n, _ := c.cfg.Chunks.Usage()
	needed := newMarks(2*n + 4096) // roomy: for each chunk that stays by chance, somebody's file may go
	silent, err := survey(ctx, needed.add)
	if err != nil {
		return 0, fmt.Errorf("what is needed is not known: %w", err)
	}
	going, err := c.going(ctx, needed)
	if err != nil {
		return 0, fmt.Errorf("what other houses keep is not known: %w", err)
	}
	removed := 0
	defer func() { c.cleared(removed) }()
	for _, h := range going {
		if ctx.Err() != nil {
			break
		}
		switch err := watch.Remove(h, silent); {
		case err == nil:
			removed++
		case errors.Is(err, chunk.ErrRescued):
			spared++
		case !errors.Is(err, chunk.ErrLeased):
			return spared, err
		}
	}
	return spared, ctx.Err()
}

// going returns the chunks that may go at once.
func (c *Collector) going(ctx context.Context, needed *marks) (hs []chunk.Hash, err error) {
	for h := range c.cfg.Chunks.All() {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if !needed.has(h) {
			hs = append(hs, h)
		}
	}
	if c.cfg.Stay == nil || len(hs) == 0 {
		return hs, nil
	}
	stay, err := c.cfg.Stay(ctx, hs)
	return slices.DeleteFunc(hs, func(h chunk.Hash) bool { return stay[h] }), err
}

func (c *Collector) cleared(chunks int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last.Removed += chunks; chunks > 0 {
		c.cfg.Logger.Info("garbage removed", "chunks", chunks)
	}
}

package raftnode

import (
	"context"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// contentStore says which chunks the content of a file has, whether they are here, and brings them.
type contentStore struct {
	*nodeCore
}

func (cs *contentStore) hasAllChunks(hs []chunk.Hash) bool {
	for _, h := range hs {
		if !cs.cfg.Chunks.Has(h) {
			return false
		}
	}
	return true
}

// hasContent reports whether a content is here.
func (cs *contentStore) hasContent(c *manifest.Content) bool {
	var hs []chunk.Hash
	err := cs.walkChunks(cs.lifetime, c, func(h chunk.Hash) { hs = append(hs, h) })
	return err == nil && cs.hasAllChunks(hs)
}

// isFullyLocal reports whether all chunks of a content are here.
func (cs *contentStore) isFullyLocal(ctx context.Context, c manifest.Content) bool {
	for h, err := range manifest.Walk(ctx, c, cs.getLocalChunk) {
		if err != nil || !cs.cfg.Chunks.Has(h) {
			return false
		}
	}
	return true
}

// lacksFreeSpaceFor reports whether a content is not here, and no more of it fits.
func (cs *contentStore) lacksFreeSpaceFor(space ident.ShardID, c manifest.Content) bool {
	return cs.quotas.remaining(space).Shortfall(min(c.Size, chunk.MaxSize)) > 0 && !(cs.hasAllChunks(c.Chunks) && cs.hasContent(&c))
}

// getLocalChunk reads a chunk of this box.
func (cs *contentStore) getLocalChunk(_ context.Context, h chunk.Hash) ([]byte, error) {
	return cs.cfg.Chunks.Get(h)
}

// getIndexChunk reads a chunk that lists others. A full disk may have had no room for it: then another box has it.
func (cs *contentStore) getIndexChunk(ctx context.Context, h chunk.Hash) ([]byte, error) {
	b, err := cs.cfg.Chunks.Get(h)
	if !errors.Is(err, chunk.ErrMissing) {
		return b, err
	}
	return cs.chunkSync.Get(ctx, slices.DeleteFunc(cs.peers.OtherMembers(), func(box ident.BoxID) bool { return !cs.circle.canCallLevel2(box) }), h)
}

// walkChunks tells each chunk of a content.
func (cs *contentStore) walkChunks(ctx context.Context, c *manifest.Content, visit func(chunk.Hash)) error {
	if c == nil || len(c.Chunks) == 0 {
		return nil
	}
	for h, err := range manifest.Walk(ctx, *c, cs.getIndexChunk) {
		if err != nil {
			return err
		}
		visit(h)
	}
	return ctx.Err()
}

func (cs *contentStore) walkStateChunks(ctx context.Context, state *kv.Store, visit func(chunk.Hash)) error {
	var indexed []manifest.Content // walked later: a look at the state should be short
	err := state.View(func(rd kv.Reader) error {
		for c := range (catalog.View{Reader: rd}).Contents() {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if c.Depth > 0 {
				indexed = append(indexed, c)
				continue
			}
			for _, h := range c.Chunks {
				visit(h)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, c := range indexed {
		if err := cs.walkChunks(ctx, &c, visit); err != nil {
			return err
		}
	}
	return nil
}

// fetchMissing fetches the chunks of a space that are not here.
func (cs *contentStore) fetchMissing(ctx context.Context, space ident.ShardID, from []ident.BoxID, hs []chunk.Hash) error {
	missing := slices.DeleteFunc(slices.Clone(hs), cs.cfg.Chunks.Has)
	if len(missing) == 0 {
		return nil
	}
	return cs.chunkSync.Fetch(chunksync.WithSpace(ctx, space), from, missing, func(chunk.Hash) {})
}

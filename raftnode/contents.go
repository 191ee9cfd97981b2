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

// contents says which chunks the content of a file has, whether they are here, and brings them.
type contents struct {
	*base
}

func (cs *contents) hasAll(hs []chunk.Hash) bool {
	for _, h := range hs {
		if !cs.cfg.Chunks.Has(h) {
			return false
		}
	}
	return true
}

// hasBytes reports whether a content is here.
func (cs *contents) hasBytes(c *manifest.Content) bool {
	var hs []chunk.Hash
	err := cs.walk(cs.lifetime, c, func(h chunk.Hash) { hs = append(hs, h) })
	return err == nil && cs.hasAll(hs)
}

// isHere reports whether all chunks of a content are here.
func (cs *contents) isHere(ctx context.Context, c manifest.Content) bool {
	for h, err := range manifest.Walk(ctx, c, cs.getLocal) {
		if err != nil || !cs.cfg.Chunks.Has(h) {
			return false
		}
	}
	return true
}

// lacksRoomFor reports whether a content is not here, and no more of it fits.
func (cs *contents) lacksRoomFor(space ident.ShardID, c manifest.Content) bool {
	return cs.rations.left(space).Lacks(min(c.Size, chunk.Size)) > 0 && !(cs.hasAll(c.Chunks) && cs.hasBytes(&c))
}

// getLocal reads a chunk of this box.
func (cs *contents) getLocal(_ context.Context, h chunk.Hash) ([]byte, error) {
	return cs.cfg.Chunks.Get(h)
}

// listing reads a chunk that lists others. A full disk may have had no room for it: then another box has it.
func (cs *contents) listing(ctx context.Context, h chunk.Hash) ([]byte, error) {
	b, err := cs.cfg.Chunks.Get(h)
	if !errors.Is(err, chunk.ErrMissing) {
		return b, err
	}
	return cs.exchange.Get(ctx, slices.DeleteFunc(cs.peers.Others(), func(box ident.BoxID) bool { return !cs.circle.canAsk(box) }), h)
}

// walk tells each chunk of a content.
func (cs *contents) walk(ctx context.Context, c *manifest.Content, tell func(chunk.Hash)) error {
	if c == nil || len(c.Chunks) == 0 {
		return nil
	}
	for h, err := range manifest.Walk(ctx, *c, cs.listing) {
		if err != nil {
			return err
		}
		tell(h)
	}
	return ctx.Err()
}

func (cs *contents) walkState(ctx context.Context, state *kv.Store, tell func(chunk.Hash)) error {
	var listed []manifest.Content // walked later: a look at the state should be short
	err := state.View(func(rd kv.Reader) error {
		for c := range (catalog.View{Reader: rd}).Contents() {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if c.Depth > 0 {
				listed = append(listed, c)
				continue
			}
			for _, h := range c.Chunks {
				tell(h)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, c := range listed {
		if err := cs.walk(ctx, &c, tell); err != nil {
			return err
		}
	}
	return nil
}

// bring fetches the chunks of a space that are not here.
func (cs *contents) bring(ctx context.Context, space ident.ShardID, from []ident.BoxID, hs []chunk.Hash) error {
	missing := slices.DeleteFunc(slices.Clone(hs), cs.cfg.Chunks.Has)
	if len(missing) == 0 {
		return nil
	}
	return cs.exchange.Fetch(chunksync.For(ctx, space), from, missing, func(chunk.Hash) {})
}

package raftnode

import (
	"context"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// contentStore lists the chunks of a file's content, checks whether they are stored locally, and
// fetches them.
type contentStore struct {
	cfg           *Config
	peerTracker   *peer.Tracker
	chunkSync     *chunksync.Syncer
	circleReader  *circleReader
	quotaEnforcer *quotaEnforcer
	archive       *archiveReader
	lifetimeCtx   context.Context
}

func (cs *contentStore) hasAllChunks(hs []chunk.Hash) bool {
	for _, h := range hs {
		if !cs.cfg.ChunkStore.Has(h) {
			return false
		}
	}
	return true
}

// hasContent reports whether all chunks of a file's content are stored locally. To find out, it may
// read an index chunk, which lists the other chunks, from another box.
func (cs *contentStore) hasContent(c *manifest.Content) bool {
	var hs []chunk.Hash
	err := cs.walkChunks(cs.lifetimeCtx, c, func(h chunk.Hash) { hs = append(hs, h) })
	return err == nil && cs.hasAllChunks(hs)
}

// hasContentWithoutFetching reports whether all chunks of a content are stored locally, without asking other
// boxes.
func (cs *contentStore) hasContentWithoutFetching(ctx context.Context, c manifest.Content) bool {
	for h, err := range manifest.Walk(ctx, c, cs.getLocalChunk) {
		if err != nil || !cs.cfg.ChunkStore.Has(h) {
			return false
		}
	}
	return true
}

// lacksFreeSpaceFor reports whether some chunks of the file content c are missing on this box, and
// the storage available to the given space has no room for another chunk.
func (cs *contentStore) lacksFreeSpaceFor(space ident.ShardID, c manifest.Content) bool {
	return cs.quotaEnforcer.remainingStorageFor(space).Shortfall(min(c.Size, chunk.MaxSize)) > 0 && !(cs.hasAllChunks(c.Chunks) && cs.hasContent(&c))
}

// getLocalChunk reads a chunk from the local store.
func (cs *contentStore) getLocalChunk(_ context.Context, h chunk.Hash) ([]byte, error) {
	return cs.cfg.ChunkStore.Get(h)
}

// getIndexChunk reads an index chunk, which lists other chunks. If the local disk was too full to
// store it, it is read from another box.
func (cs *contentStore) getIndexChunk(ctx context.Context, h chunk.Hash) ([]byte, error) {
	b, err := cs.cfg.ChunkStore.Get(h)
	if !errors.Is(err, chunk.ErrMissing) {
		return b, err
	}
	return cs.chunkSync.Get(ctx, slices.DeleteFunc(cs.peerTracker.OtherMembers(), func(box ident.BoxID) bool { return !cs.circleReader.canCallLevel2RPCs(box) }), h)
}

// walkChunks calls visit for each chunk of a content.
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

// walkKnownChunks is like walkChunks, but skips the chunks whose hash list this box cannot read. It is
// only for estimates, because such chunks may be stored and needed.
func (cs *contentStore) walkKnownChunks(ctx context.Context, c *manifest.Content, visit func(chunk.Hash)) error {
	for h, err := range manifest.Walk(ctx, *c, cs.getLocalChunk) {
		if err == nil {
			visit(h)
		}
	}
	return ctx.Err()
}

// chunkWalker is walkChunks or walkKnownChunks.
type chunkWalker func(context.Context, *manifest.Content, func(chunk.Hash)) error

// walkStateChunks calls visit for each chunk that is referred to by the file catalog in state, the
// database of a space's replica.
func (cs *contentStore) walkStateChunks(ctx context.Context, state *kv.Store, visit func(chunk.Hash)) error {
	return walkStateChunksWith(ctx, state, cs.walkChunks, visit)
}

// walkStateChunksWith is like [contentStore.walkStateChunks], and uses walk for the contents with hash lists.
func walkStateChunksWith(ctx context.Context, state *kv.Store, walk chunkWalker, visit func(chunk.Hash)) error {
	var indexed []manifest.Content // contents with index chunks; walked afterwards, to keep the read transaction short
	err := state.View(func(rd kv.Reader) error {
		for c := range (catalog.View{Reader: rd}).RetainedContents() {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if c.HashListDepth > 0 {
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
		if err := walk(ctx, &c, visit); err != nil {
			return err
		}
	}
	return nil
}

// fetchMissingChunks fetches those of the chunks hs of a space that are not stored locally. from
// lists the boxes to fetch them from.
func (cs *contentStore) fetchMissingChunks(ctx context.Context, space ident.ShardID, from []ident.BoxID, hs []chunk.Hash) error {
	missing := slices.DeleteFunc(slices.Clone(hs), cs.cfg.ChunkStore.Has)
	if len(missing) == 0 {
		return nil
	}
	return cs.chunkSync.Fetch(chunksync.WithSpace(ctx, space), from, missing, func(chunk.Hash) {})
}

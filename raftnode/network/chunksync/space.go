package chunksync

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
)

type spaceContextKey struct{}

// WithSpace returns a context that attributes the chunks pushed or fetched with it to a space. A
// box needs the space to charge the chunks to its owner's quota.
func WithSpace(ctx context.Context, space ident.ShardID) context.Context {
	return context.WithValue(ctx, spaceContextKey{}, space)
}

// spaceFromContext returns the space set by [WithSpace], or zero if there is none.
func spaceFromContext(ctx context.Context) ident.ShardID {
	space, _ := ctx.Value(spaceContextKey{}).(ident.ShardID)
	return space
}

type priorityContextKey struct{}

// WithPriority returns a context whose pushes have the given priority, except in a batch.
func WithPriority(ctx context.Context, p transport.Priority) context.Context {
	return context.WithValue(ctx, priorityContextKey{}, p)
}

// spaceIDForPeer returns the space ID that [WithSpace] stored in ctx, to be sent with a chunk to
// the box to. It returns zero if that box does not support space IDs.
func (x *Syncer) spaceIDForPeer(ctx context.Context, to ident.BoxID) ident.ShardID {
	if x.cfg.SupportsSpaceID == nil || !x.cfg.SupportsSpaceID(to) {
		return 0
	}
	return spaceFromContext(ctx)
}

// storeReceivedChunk stores a chunk that was received from another box.
func (x *Syncer) storeReceivedChunk(space ident.ShardID, h chunk.Hash, b []byte) error {
	if x.cfg.StoreReceived == nil {
		return x.cfg.ChunkStore.PutWithHash(h, b)
	}
	return x.cfg.StoreReceived(space, h, b)
}

package chunksync

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

type spaceKey struct{}

// WithSpace says of which space the chunks are that are pushed or fetched with the context: a box gives each person their own room.
func WithSpace(ctx context.Context, space ident.ShardID) context.Context {
	return context.WithValue(ctx, spaceKey{}, space)
}

// spaceFromContext is zero where For was not said.
func spaceFromContext(ctx context.Context) ident.ShardID {
	space, _ := ctx.Value(spaceKey{}).(ident.ShardID)
	return space
}

// spaceIDForPeer is what a box is told of that.
func (x *Syncer) spaceIDForPeer(ctx context.Context, to ident.BoxID) ident.ShardID {
	if x.cfg.SupportsSpaceID == nil || !x.cfg.SupportsSpaceID(to) {
		return 0
	}
	return spaceFromContext(ctx)
}

// storeReceivedChunk stores a chunk that came from another box.
func (x *Syncer) storeReceivedChunk(space ident.ShardID, h chunk.Hash, b []byte) error {
	if x.cfg.StoreReceived == nil {
		return x.cfg.Chunks.PutNamed(h, b)
	}
	return x.cfg.StoreReceived(space, h, b)
}

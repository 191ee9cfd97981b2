package chunksync

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

type spaceKey struct{}

// For says of which space the chunks are that are pushed or fetched with the context: a box gives each person their own room.
func For(ctx context.Context, space ident.ShardID) context.Context {
	return context.WithValue(ctx, spaceKey{}, space)
}

// spaceOf is zero where For was not said.
func spaceOf(ctx context.Context) ident.ShardID {
	space, _ := ctx.Value(spaceKey{}).(ident.ShardID)
	return space
}

// spaceFor is what a box is told of that.
func (x *Exchange) spaceFor(ctx context.Context, to ident.BoxID) ident.ShardID {
	if x.cfg.Hears == nil || !x.cfg.Hears(to) {
		return 0
	}
	return spaceOf(ctx)
}

// keep stores a chunk that came from another box.
func (x *Exchange) keep(space ident.ShardID, h chunk.Hash, b []byte) error {
	if x.cfg.Keep == nil {
		return x.cfg.Chunks.PutNamed(h, b)
	}
	return x.cfg.Keep(space, h, b)
}

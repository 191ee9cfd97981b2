package chunksync

import (
	"context"

	"redhen/raftnode/storage/chunk"
)

type storedKey struct{}

// OnStored has a push with the context tell of each chunk that it has sent, as soon as the other
// box has it on disk. tell does not wait, and is not called once the push has returned.
func OnStored(ctx context.Context, tell func(chunk.Hash)) context.Context {
	return context.WithValue(ctx, storedKey{}, tell)
}

// storedOf is nil where OnStored was not said.
func storedOf(ctx context.Context) func(chunk.Hash) {
	tell, _ := ctx.Value(storedKey{}).(func(chunk.Hash))
	return tell
}

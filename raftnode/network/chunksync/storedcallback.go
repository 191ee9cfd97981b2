package chunksync

import (
	"context"

	"redhen/raftnode/storage/chunk"
)

type storedCallbackContextKey struct{}

// WithStoredCallback returns a context that makes a push call onStored for each chunk that it has
// sent, as soon as the other box has the chunk on disk. The callback must not block. It is not
// called after the push has returned.
func WithStoredCallback(ctx context.Context, onStored func(chunk.Hash)) context.Context {
	return context.WithValue(ctx, storedCallbackContextKey{}, onStored)
}

// storedCallbackFromContext returns the callback set by [WithStoredCallback], or nil if there is
// none.
func storedCallbackFromContext(ctx context.Context) func(chunk.Hash) {
	onStored, _ := ctx.Value(storedCallbackContextKey{}).(func(chunk.Hash))
	return onStored
}

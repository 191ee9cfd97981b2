package chunksync

import (
	"context"

	"redhen/raftnode/storage/chunk"
)

type storedCallbackKey struct{}

// WithStoredCallback has a push with the context tell of each chunk that it has sent, as soon as the other
// box has it on disk. tell does not wait, and is not called once the push has returned.
func WithStoredCallback(ctx context.Context, onStored func(chunk.Hash)) context.Context {
	return context.WithValue(ctx, storedCallbackKey{}, onStored)
}

// storedCallbackFromContext is nil where WithStoredCallback was not said.
func storedCallbackFromContext(ctx context.Context) func(chunk.Hash) {
	onStored, _ := ctx.Value(storedCallbackKey{}).(func(chunk.Hash))
	return onStored
}

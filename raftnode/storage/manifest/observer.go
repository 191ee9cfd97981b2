package manifest

import (
	"context"

	"redhen/raftnode/storage/chunk"
)

// ChunkObserver receives the result of storing the data chunk at the given index of a file. Calls
// may be concurrent and out of order.
type ChunkObserver func(index int, h chunk.Hash, err error)

type chunkObserverKey struct{}

// WithChunkObserver returns a context that makes [Build] report each data chunk of the full size
// [chunk.MaxSize] to observe. A resumable upload thereby learns which bytes are durable before the
// file ends.
func WithChunkObserver(ctx context.Context, observe ChunkObserver) context.Context {
	return context.WithValue(ctx, chunkObserverKey{}, observe)
}

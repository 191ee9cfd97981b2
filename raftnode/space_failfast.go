package raftnode

import (
	"context"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

type failFastKey struct{}

// WithFailFast marks reads that are among thousands: for what is not here they ask only boxes
// that were heard lately, and for bytes only once. To try again is the caller's matter.
func WithFailFast(ctx context.Context) context.Context {
	return context.WithValue(ctx, failFastKey{}, true)
}

func isFailFast(ctx context.Context) bool { return ctx.Value(failFastKey{}) != nil }

// fetchChunk gets a chunk from the other holders of the space.
func (s *Space) fetchChunk(ctx context.Context, h chunk.Hash) ([]byte, error) {
	if isFailFast(ctx) {
		return s.chunkSync.TryGet(ctx, s.onlineSources(), h)
	}
	return s.chunkSync.Get(ctx, s.circle.fetchSources(s.id, nil), h)
}

// shouldFailFast reports whether a read in haste has nobody to ask: all other holders are silent.
// Where there are none, the replica here may be about to begin.
func (s *Space) shouldFailFast(ctx context.Context) bool {
	return isFailFast(ctx) && s.localReplica() == nil && len(s.circle.fetchSources(s.id, nil)) > 0 && len(s.onlineSources()) == 0
}

func (s *Space) onlineSources() []ident.BoxID {
	return slices.DeleteFunc(s.circle.fetchSources(s.id, nil), func(b ident.BoxID) bool { return !s.peers.IsOnline(b) })
}

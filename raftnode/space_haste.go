package raftnode

import (
	"context"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

type hasteKey struct{}

// InHaste marks reads that are among thousands: for what is not here they ask only boxes
// that were heard lately, and for bytes only once. To try again is the caller's matter.
func InHaste(ctx context.Context) context.Context { return context.WithValue(ctx, hasteKey{}, true) }

func inHaste(ctx context.Context) bool { return ctx.Value(hasteKey{}) != nil }

// fetchChunk gets a chunk from the other holders of the space.
func (s *Space) fetchChunk(ctx context.Context, h chunk.Hash) ([]byte, error) {
	if inHaste(ctx) {
		return s.exchange.TryGet(ctx, s.heardSources(), h)
	}
	return s.exchange.Get(ctx, s.circle.sources(s.id, nil), h)
}

// hopeless reports whether a read in haste has nobody to ask: all other holders are silent.
// Where there are none, the replica here may be about to begin.
func (s *Space) hopeless(ctx context.Context) bool {
	return inHaste(ctx) && s.here() == nil && len(s.circle.sources(s.id, nil)) > 0 && len(s.heardSources()) == 0
}

func (s *Space) heardSources() []ident.BoxID {
	return slices.DeleteFunc(s.circle.sources(s.id, nil), func(b ident.BoxID) bool { return !s.peers.There(b) })
}

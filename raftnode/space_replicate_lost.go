package raftnode

import (
	"context"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// errLossNotEstablished means that a write lacks chunks which may still exist somewhere.
var errLossNotEstablished = errors.New("chunks of the write are missing, but not known to be lost")

// replicateLostContent is like [Space.replicateChunks] for a write whose only copy of a chunk was damaged
// before it left this box. Once every box and the archive have denied the absent chunks, it stores the
// others on a majority. The write can then commit, so that the writes that depend on it can follow. The
// replicas record the loss and name the file, as they do for any other lost chunk.
func (s *Space) replicateLostContent(ctx context.Context, c manifest.Content) ([]ident.ReplicaID, error) {
	if err := s.establishLoss(ctx, c); err != nil {
		return nil, err
	}
	var stored []chunk.Hash
	for h := range manifest.Walk(ctx, c, s.core.contentStore.getLocalChunk) {
		if s.core.cfg.ChunkStore.Has(h) {
			stored = append(stored, h)
		}
	}
	m := s.membership()
	push := func(context.Context, ident.BoxID, []ident.BoxID) error { return nil }
	if len(stored) > 0 {
		push = s.pushIfRoom(s.largeContentPushFunc(m, stored, s.getChunk), stored, c.Size, 0)
	}
	return s.pushToMajority(ctx, m, m.ReplicasOnBox(s.core.cfg.Box), false, push)
}

// establishLoss fetches what other boxes and the archive have of a content. It returns nil if chunks
// remain absent, and all of these sources have denied them.
func (s *Space) establishLoss(ctx context.Context, c manifest.Content) error {
	sources := chunkSources{s.core}
	others, _ := sources.otherBoxes()
	// Without loss records, the replicas would stay incomplete.
	if s.core.circleReader.CircleFormatLevel() < circlestate.LostChunksMinFormatLevel || slices.ContainsFunc(others, sources.isOffline) {
		return errLossNotEstablished
	}
	denied, err := sources.askAllSources(ctx, s.id, others, s.core.contentStore.absentChunks(ctx, c))
	if err != nil {
		return err
	}
	if len(denied) == 0 || !slices.Equal(denied, s.core.contentStore.absentChunks(ctx, c)) { // a fetched hash list may name further chunks
		return errLossNotEstablished
	}
	s.core.log.Warn("the content of an unsent write is lost", "shard", s.id, "chunks", len(denied))
	return nil
}

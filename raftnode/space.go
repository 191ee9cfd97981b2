package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// ErrSpaceNotFound is returned if the circle has no such space.
var ErrSpaceNotFound = errors.New("no such space")

// Space gives users access to one space through this box. It reads from the nearest replica. Writes
// take the same path through the Raft leader, whether or not this box has a replica. Its methods
// are safe for concurrent use.
type Space struct {
	core      *nodeCore
	loop      *raftLoop
	proposer  *entryProposer
	eventLog  *eventLogger
	reclaimer *diskReclaimer
	uploads   *uploadRegistry

	id                 ident.ShardID
	outbox             *outbox.Outbox
	spaceWriteWindow   spaceWriteWindow
	chunkBatchPusher   *chunksync.BatchPusher
	peerRooms          peerRooms
	reportedMembership reportedMembership
	parked             parkedWrites
	overlay            writeOverlay
	dirSizeCache       dirSizeCache
	sharedDirSizeCache dirSizeCache // without hidden files; see Folder.Size
	readTokenTracker   readTokenTracker
	lastBarrier        barrierRecord
	remoteCopyCheck    atomic.Pointer[remoteCopyCheck]
	locatedShares      atomic.Pointer[locatedShares]
	storedRootState    atomic.Pointer[rootState]
	uplinkWait         atomic.Int64                        // nanoseconds; see maxUplinkWait
	finalFormatState   atomic.Pointer[catalog.FormatState] // cached once the space is fully upgraded, and valid until the circle's level rises

	mu           sync.Mutex // guards the fields below
	changeCh     chan struct{}
	seenLogIndex uint64          // highest log index that other boxes showed to local readers while there was no local replica
	recentWrites []catalog.Write // the last writes that completed while there was no local replica
}

// Changed returns a channel that is closed at the next change of the space that this box sees.
func (s *Space) Changed() <-chan struct{} {
	if rep := s.core.replicas.get(s.id); rep != nil {
		return rep.changeChan()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changeCh
}

func (s *Space) notifyChanged() {
	if rep := s.core.replicas.get(s.id); rep != nil {
		rep.notifyChanged()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.changeCh)
	s.changeCh = make(chan struct{})
}

// localReplica returns the local replica if it can answer reads. It returns nil if there is none,
// or if the replica has stopped, has no state yet, or is behind what local readers have already
// seen.
func (s *Space) localReplica() *replica {
	rep := s.core.replicas.get(s.id)
	if rep == nil || rep.failure() != nil {
		return nil
	}
	s.mu.Lock()
	seen := s.seenLogIndex
	s.mu.Unlock()
	if index := rep.AppliedIndex(); index == 0 || index < seen {
		return nil
	}
	return rep
}

// Open returns a reader for a content. It reads the local chunks. A missing or corrupt chunk is
// read from another house or else from the archive, which also repairs the local copy.
func (s *Space) Open(ctx context.Context, c manifest.Content) *manifest.Reader {
	return manifest.OpenWithRelease(ctx, c, s.getChunk, s.core.cfg.ChunkStore.RecycleBuffer)
}

// HasContentStartLocally reports whether the first bytes of a content are stored on this box.
func (s *Space) HasContentStartLocally(c manifest.Content) bool {
	return len(c.Chunks) == 0 || s.core.cfg.ChunkStore.Has(c.Chunks[0])
}

// getChunk returns a chunk, from another box if necessary. The caller owns the returned bytes.
func (s *Space) getChunk(ctx context.Context, h chunk.Hash) ([]byte, error) {
	b, err := s.core.cfg.ChunkStore.Get(h)
	if err == nil {
		return b, nil
	}
	corrupt := errors.Is(err, chunk.ErrDamaged)
	if !corrupt && !errors.Is(err, chunk.ErrMissing) {
		return nil, err
	}
	isLost := s.core.circleReader.lossRecord(s.id).has(h)
	if isLost {
		ctx = WithFailFast(ctx) // a box that is offline has denied the chunk before
	}
	b, fetchErr := s.fetchChunkOrReadArchive(ctx, h)
	if fetchErr != nil && isLost {
		return nil, fmt.Errorf("%w: %w", err, chunk.ErrNoOtherCopy)
	}
	if s.mayHaveLost(fetchErr) {
		s.rescanForBrokenFiles()
	}
	if errors.Is(fetchErr, chunk.ErrArchiveUnavailable) {
		return nil, fmt.Errorf("%w: %w", err, fetchErr)
	}
	if fetchErr != nil && s.core.peerTracker.HasNoPeers() {
		return nil, fmt.Errorf("%w: %w", err, chunk.ErrNoOtherCopy)
	}
	if fetchErr != nil {
		return nil, fmt.Errorf("%w; fetch from other boxes: %w", err, fetchErr)
	}
	if corrupt || s.core.replicas.get(s.id) != nil {
		if err := s.core.quotaEnforcer.storeChunk(s.id, h, b); err != nil && !errors.Is(err, chunk.ErrDiskFull) {
			s.core.log.Warn("cannot repair chunk", "chunk", h, "err", err)
		} else if err == nil && corrupt {
			s.core.healthTracker.recordRepairs(s.id, repairCounts{chunks: 1})
		}
	}
	return b, nil
}

// fetchChunkOrReadArchive gets a chunk from the other boxes, or else from the archive.
func (s *Space) fetchChunkOrReadArchive(ctx context.Context, h chunk.Hash) ([]byte, error) {
	peersCtx := ctx
	if rep := s.core.replicas.get(s.id); rep != nil && rep.missingChunks.awaitsArchive() {
		peersCtx = WithFailFast(ctx) // a box that is offline would delay every chunk
	}
	b, err := s.fetchChunk(peersCtx, h)
	if err == nil || !s.core.archive.exists() {
		return b, err
	}
	b, archiveErr := s.core.archive.get(ctx, ArchiveRequest{Hash: h, MaxSize: chunk.MaxSize, IsUrgent: true})
	switch {
	case isDeniedByArchive(archiveErr):
		return nil, err
	case archiveErr != nil && !errors.Is(err, chunk.ErrMissing): // the box that is offline is the likelier source
		return nil, err
	}
	return b, archiveErr
}

// close makes the space reject further writes.
func (s *Space) close() {
	if err := s.outbox.Close(); err != nil {
		s.core.log.Warn("cannot close journal", "shard", s.id, "err", err)
	}
}

// isReplicaPartitioned reports whether, as far as this box can know, no majority of the space's
// houses has been reachable for [partitionTimeout].
func (s *Space) isReplicaPartitioned() bool {
	rep := s.core.replicas.get(s.id)
	switch {
	case rep == nil:
		return false
	case s.fallbackIfIsolated() != nil:
		return true
	case rep.AppliedIndex() == 0: // the replica knows no voters until its first snapshot has arrived
		return rep.isLeaderless() || !s.reachesMostVoters()
	}
	return rep.isPartitioned()
}

package raftnode

import (
	"context"
	"fmt"
	"maps"
	"sync"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/raftnode/replica/outbox"
)

// spaceRegistry holds every [Space] that has been requested on this box. Unlike the Node's other
// components, it is part of a dependency cycle, with diskReclaimer: an upload may need disk space
// to be reclaimed, and reclaiming writes to spaces to purge their trash.
type spaceRegistry struct {
	core      *nodeCore
	loop      *raftLoop
	proposer  *entryProposer
	eventLog  *eventLogger
	reclaimer *diskReclaimer

	outboxConfig      outbox.Config
	uploads           uploadRegistry
	nameIndexRequests chan ident.ShardID // requests for runNameIndexer

	mu     sync.Mutex // guards the fields below
	byID   map[ident.ShardID]*Space
	closed bool
}

func newSpaceRegistry(b *nodeCore, l *raftLoop, s *entryProposer, d *eventLogger) *spaceRegistry {
	return &spaceRegistry{
		core: b, loop: l, proposer: s, eventLog: d, byID: map[ident.ShardID]*Space{}, uploads: uploadRegistry{active: map[*upload]bool{}},
		outboxConfig:      outbox.Config{Box: b.cfg.Box, Dir: b.cfg.Dir, FS: b.cfg.JournalFS, Logger: b.log, Now: b.cfg.Now},
		nameIndexRequests: make(chan ident.ShardID, 1),
	}
}

// Space implements [Node.Space].
func (ss *spaceRegistry) Space(id ident.ShardID) *Space {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := ss.byID[id]
	if s == nil {
		s = &Space{
			core: ss.core, loop: ss.loop, proposer: ss.proposer, eventLog: ss.eventLog, reclaimer: ss.reclaimer, uploads: &ss.uploads,
			id: id, changeCh: make(chan struct{}), dirSizeCache: dirSizeCache{changeLog: &ss.core.changeLog},
		}
		s.chunkBatchPusher = ss.core.chunkSync.NewBatchPusher(s.getChunk, s.core.spawn)
		s.chunkBatchPusher.OnDiskFull = func(box ident.BoxID) { s.peerRooms.askFirst(box) }
		s.outbox = outbox.New(ss.outboxConfig, outbox.SpaceInfo{ID: id, FormatLevel: s.formatLevel, PredictStatuses: s.predictWriteStatuses, Send: s.startSending})
		if ss.closed {
			s.close()
		}
		ss.byID[id] = s
	}
	return s
}

// all returns the spaces that have been requested so far.
func (ss *spaceRegistry) all() map[ident.ShardID]*Space {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return maps.Clone(ss.byID)
}

// openJournals loads the journals, the files in which this box stores each space's pending writes,
// and reports those that are corrupt.
func (ss *spaceRegistry) openJournals() error {
	quarantined, err := outbox.LoadJournals(ss.outboxConfig, ss.core.recoverer.OutboxForSpace)
	for _, j := range quarantined {
		d := QuarantinedJournal{Space: j.Space, FileName: j.FileName, RecoveredWriteCount: j.RecoveredWriteCount, LostFileNames: j.LostFileNames}
		ss.core.healthTracker.addQuarantined(d)
		ss.eventLog.retryUntilReported(func(ctx context.Context) error { return ss.eventLog.reportLostUnsentWrites(ctx, d) })
	}
	return err
}

// requeueOwnLogTailWrites runs at startup. It makes this box's own writes at the ends of its Raft logs
// pending again, whether or not they were applied before the box went down. A client may have been
// told that such a write is durable, so it must stay visible, but Raft cannot tell which entries
// are committed until it has found a leader. The writes are proposed again, which is harmless
// because writes are deduplicated by ID.
func (ss *spaceRegistry) requeueOwnLogTailWrites() error {
	for shard, rep := range ss.core.replicas.all() {
		if shard == ident.CircleShard || rep.failure() != nil {
			continue
		}
		ws, err := rep.ownLogTailWrites()
		if err != nil {
			return fmt.Errorf("log of space %s: %w", shard, err)
		}
		rep.unappliedLogWrites() // caches the unapplied writes, so that readers still see those applied but not flushed before the restart
		ss.Space(shard).outbox.AddRecoveredWrites(ws, true)
	}
	return nil
}

// resumePendingWrites starts sending the pending writes that this box accepted before its last
// restart.
func (ss *spaceRegistry) resumePendingWrites() {
	for _, s := range ss.all() {
		if s.outbox.Backlog().Bytes > 0 { // the writes may have been parked
			s.peerRooms.askFirst(ss.core.circleReader.allOtherBoxes()...)
		}
		active, _ := s.outbox.ActiveWrites()
		for _, p := range active {
			if !s.outbox.IsCurrentIncarnation(p.ID.Incarnation) { // only writes from before the restart; those accepted since are already being sent
				s.startSending(p)
			}
		}
		s.outbox.SendDeferred()
	}
}

// deleteQuarantinedJournal deletes a quarantined file.
func (ss *spaceRegistry) deleteQuarantinedJournal(d QuarantinedJournal) (err error) {
	if d.inShardsDir {
		err = atomicfile.Remove(ss.core.replicaDir.Path(d.FileName))
	} else {
		err = ss.outboxConfig.DiscardDamagedJournal(d.FileName)
	}
	if err == nil {
		ss.core.healthTracker.removeQuarantined(d)
	}
	return err
}

// close makes all spaces reject further writes, including spaces that are requested later.
func (ss *spaceRegistry) close() {
	ss.mu.Lock()
	ss.closed = true
	ss.mu.Unlock()
	for _, s := range ss.all() {
		s.close()
	}
}

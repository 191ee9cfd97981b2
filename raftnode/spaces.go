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

// spaceRegistry is every Space that anybody has asked this box for. It alone needs a part above it: an upload may
// need room, and making room writes.
type spaceRegistry struct {
	*nodeCore
	loop      *raftLoop
	proposer  *entryProposer
	eventLog  *eventLogger
	reclaimer *diskReclaimer

	outboxConfig      outbox.Config
	uploads           uploadRegistry
	nameIndexRequests chan ident.ShardID // for runNameIndexer

	mu     sync.Mutex // guards what follows
	byID   map[ident.ShardID]*Space
	closed bool
}

func newSpaceRegistry(b *nodeCore, l *raftLoop, s *entryProposer, d *eventLogger) *spaceRegistry {
	return &spaceRegistry{
		nodeCore: b, loop: l, proposer: s, eventLog: d, byID: map[ident.ShardID]*Space{}, uploads: uploadRegistry{active: map[*upload]bool{}},
		outboxConfig:      outbox.Config{Box: b.cfg.Box, Dir: b.cfg.Dir, FS: b.cfg.FS, Logger: b.log, Now: b.cfg.Now},
		nameIndexRequests: make(chan ident.ShardID, 1),
	}
}

// Space is Node.Space.
func (ss *spaceRegistry) Space(id ident.ShardID) *Space {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := ss.byID[id]
	if s == nil {
		s = &Space{
			nodeCore: ss.nodeCore, loop: ss.loop, proposer: ss.proposer, eventLog: ss.eventLog, reclaimer: ss.reclaimer, uploads: &ss.uploads,
			id: id, changeCh: make(chan struct{}),
		}
		s.courier = ss.chunkSync.NewBatchPusher(s.getChunk, s.spawn)
		s.outbox = outbox.New(ss.outboxConfig, outbox.SpaceInfo{ID: id, Level: s.level, PredictStatuses: s.predictStatuses})
		if ss.closed {
			s.close()
		}
		ss.byID[id] = s
	}
	return s
}

// all returns those that anybody has asked for.
func (ss *spaceRegistry) all() map[ident.ShardID]*Space {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return maps.Clone(ss.byID)
}

// openJournals finds the journals on disk.
func (ss *spaceRegistry) openJournals() error {
	quarantined, err := outbox.LoadJournals(ss.outboxConfig, ss.recovery.Outbox)
	for _, j := range quarantined {
		d := QuarantinedJournal{Space: j.Space, File: j.FileName, RecoveredWrites: j.RecoveredWrites, LostNames: j.LostNames}
		ss.health.addQuarantined(d)
		ss.eventLog.retryUntilReported(func(ctx context.Context) error { return ss.eventLog.reportUnsentWrites(ctx, d) })
	}
	return err
}

// adoptLogTails takes up what this box wrote and has in its log, applied or not before
// it went down: somebody may have been told that it is kept, and raft, which alone
// knows how much of its log is committed, has yet to find a leader. It is offered
// again like what stands in a journal, and its ID makes that harmless.
func (ss *spaceRegistry) adoptLogTails() error {
	for shard, rep := range ss.replicas.all() {
		if shard == ident.CircleShard || rep.failure() != nil {
			continue
		}
		ws, err := rep.ownLogTailWrites()
		if err != nil {
			return fmt.Errorf("log of space %s: %w", shard, err)
		}
		rep.unappliedLogWrites() // readers saw what was applied and is not in the state's file yet: it stays in sight
		ss.Space(shard).outbox.AddRecoveredWrites(ws, true)
	}
	return nil
}

// resumePendingWrites sends what earlier runs accepted.
func (ss *spaceRegistry) resumePendingWrites() {
	for _, s := range ss.all() {
		for _, p := range s.outbox.PendingWrites() {
			if !s.outbox.IsCurrentIncarnation(p.ID.Incarnation) { // of this run, somebody sends it already
				s.startSending(p)
			}
		}
	}
}

// deleteQuarantined removes a file that was kept aside.
func (ss *spaceRegistry) deleteQuarantined(d QuarantinedJournal) (err error) {
	if d.inShardsDir {
		err = atomicfile.Remove(ss.replicaDir.Path(d.File))
	} else {
		err = ss.outboxConfig.DiscardDamagedJournal(d.File)
	}
	if err == nil {
		ss.health.removeQuarantined(d)
	}
	return err
}

// close has all accept no more, also those that are asked for later.
func (ss *spaceRegistry) close() {
	ss.mu.Lock()
	ss.closed = true
	ss.mu.Unlock()
	for _, s := range ss.all() {
		s.close()
	}
}

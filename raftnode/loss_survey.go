package raftnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// maxLossRetryDelay limits the growing pause between failed attempts to change a loss record.
const maxLossRetryDelay = 5 * time.Minute

// lossSurveyor adds chunks to the loss records. For the contents that a local replica cannot get, it asks
// every box of the circle, also those without a replica, and then the archive. It keeps what turns up,
// and records what all of them have denied.
type lossSurveyor struct {
	chunkSources
	loop     *raftLoop
	proposer *entryProposer
	wakeCh   chan struct{}
}

// wake tells the surveyor that a replica has failed to fetch a content.
func (s *lossSurveyor) wake() { sleep.Wake(s.wakeCh) }

// run surveys until ctx ends. A replica wakes it again after each further attempt to fetch.
func (s *lossSurveyor) run(ctx context.Context) {
	for delay := slowRetryDelay; ; {
		select {
		case <-ctx.Done():
			return
		case <-s.wakeCh:
		}
		if s.core.circleReader.CircleFormatLevel() < circlestate.LostChunksMinFormatLevel {
			continue
		}
		began := time.Now()
		err := s.surveyAll(ctx)
		if err == nil {
			delay = slowRetryDelay
			continue
		}
		s.core.log.Debug("cannot record lost chunks", "err", err)
		sleepCtx(ctx, max(delay, min(peerPassPauseFactor*time.Since(began), maxIdlePeerPassPause)))
		delay = min(2*delay, maxLossRetryDelay)
	}
}

func (s *lossSurveyor) surveyAll(ctx context.Context) (err error) {
	if others, _ := s.otherBoxes(); slices.ContainsFunc(others, s.isOffline) {
		return nil
	}
	reps := s.core.replicas.all()
	for _, shard := range slices.Sorted(maps.Keys(reps)) {
		if rep := reps[shard]; shard != ident.CircleShard && rep.failure() == nil {
			err = errors.Join(err, s.survey(ctx, rep))
		}
	}
	return err
}

// chunkSources asks everything that must deny a chunk before it counts as lost.
type chunkSources struct{ core *nodeCore }

func (s chunkSources) isOffline(box ident.BoxID) bool { return !s.core.peerTracker.IsOnline(box) }

// otherBoxes returns the boxes that must deny a chunk, and the length of the roster that lists them.
func (s chunkSources) otherBoxes() (boxes []ident.BoxID, rosterLen uint64) {
	roster := circlestate.ReadRoster(s.core.circleReader)
	if roster == nil {
		return nil, 0
	}
	for _, b := range roster.ActiveBoxes() {
		// mutant: record a loss without asking the boxes that are offline
		if b.ID == s.core.cfg.Box {
			continue
		}
		boxes = append(boxes, b.ID)
	}
	return boxes, uint64(roster.ChangeCount())
}

// survey settles the contents that one replica has failed to fetch.
func (s *lossSurveyor) survey(ctx context.Context, rep *replica) error {
	contents := s.unrecordedContents(ctx, rep)
	if len(contents) == 0 {
		return nil
	}
	// The barriers show all boxes and backups that were added, and all files that were purged.
	if err := s.loop.readBarriers(ctx, ident.CircleShard, rep.Shard); err != nil {
		return err
	}
	retained, err := rep.retainedAmong(contents)
	if err != nil {
		return err
	}
	if len(retained) < len(contents) {
		rep.missingChunks.schedulePrune()
	}
	for batch := range slices.Chunk(retained, chunkFetchBatchSize) {
		err := s.surveyContents(ctx, rep.Shard, batch)
		if errors.Is(err, chunk.ErrArchiveUnavailable) && !errors.Is(err, ErrArchiveBusy) {
			rep.missingChunks.retryArchive() // the contents await the archive again, so the status names it
		}
		if err != nil {
			return fmt.Errorf("survey shard %s: %w", rep.Shard, err)
		}
	}
	return nil
}

// unrecordedContents returns the denied contents that lack a chunk which is not recorded yet. It leaves
// out those for which this box has no room.
func (s *lossSurveyor) unrecordedContents(ctx context.Context, rep *replica) []manifest.Content {
	record, store := s.core.circleReader.lossRecord(rep.Shard), s.core.contentStore
	return slices.DeleteFunc(rep.missingChunks.deniedContents(), func(c manifest.Content) bool {
		return store.lacksFreeSpaceFor(rep.Shard, c) || record.hasAll(store.absentChunks(ctx, c))
	})
}

// surveyContents asks all sources for the absent chunks of some contents, and records the denied ones.
// The chunks that a fetched hash list names are left to the next survey.
func (s *lossSurveyor) surveyContents(ctx context.Context, space ident.ShardID, contents []manifest.Content) error {
	var absent []chunk.Hash
	for _, c := range contents {
		absent = append(absent, s.core.contentStore.absentChunks(ctx, c)...)
	}
	slices.SortFunc(absent, chunk.Hash.Compare)
	absent = slices.DeleteFunc(slices.Compact(absent), s.core.circleReader.lossRecord(space).has)
	for batch := range slices.Chunk(absent, circlestate.MaxLostChunksPerCommand) {
		others, rosterLen := s.otherBoxes()
		denied, err := s.askAllSources(ctx, space, others, batch)
		if err != nil {
			return err
		}
		if len(denied) == 0 {
			continue
		}
		record := &circlestate.RecordLostChunks{Space: space, Hashes: rawHashes(denied), IfRosterLen: rosterLen}
		if err := s.proposer.commitOrFail(ctx, circlestate.Command{RecordLostChunks: record}); err != nil {
			return err
		}
		s.core.log.Warn("recorded chunks as lost", "shard", space, "chunks", len(denied))
	}
	return nil
}

// askAllSources fetches chunks from the given boxes or the archive, and returns those that all have
// denied. It fails if any source has not answered.
func (s chunkSources) askAllSources(ctx context.Context, space ident.ShardID, boxes []ident.BoxID, hs []chunk.Hash) ([]chunk.Hash, error) {
	err := s.core.contentStore.fetchMissingChunks(ctx, space, boxes, hs)
	if !errors.Is(err, chunk.ErrMissing) {
		return nil, err
	}
	return s.core.archive.fetchEach(ctx, space, hs, false)
}

// retainedAmong returns those of the contents that the replica's state still refers to.
func (r *replica) retainedAmong(contents []manifest.Content) (retained []manifest.Content, _ error) {
	wanted := map[manifest.Fingerprint]bool{}
	for _, c := range contents {
		wanted[c.Fingerprint()] = true
	}
	err := r.StateStore.View(func(rd kv.Reader) error {
		for c := range (catalog.View{Reader: rd}).RetainedContents() {
			if len(c.Chunks) > 0 && wanted[c.Fingerprint()] {
				delete(wanted, c.Fingerprint())
				retained = append(retained, c)
			}
		}
		return nil
	})
	return retained, err
}

// readBarriers passes a read barrier on each of the shards, within proposeTimeout.
func (l *raftLoop) readBarriers(ctx context.Context, shards ...ident.ShardID) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	for _, shard := range shards {
		if err := l.readBarrier(ctx, shard); err != nil {
			return err
		}
	}
	return nil
}

// commitOrFail is like ProposeCommand, but returns an error for a command that is rejected.
func (p *entryProposer) commitOrFail(ctx context.Context, c circlestate.Command) error {
	out, err := p.ProposeCommand(ctx, c)
	if err == nil && out.Code != circlestate.Done {
		return fmt.Errorf("command rejected: %s", out.Code)
	}
	return err
}

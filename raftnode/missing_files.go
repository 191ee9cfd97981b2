package raftnode

import (
	"context"
	"errors"
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// If the only box of a circle lacks a chunk, no other box will supply it. Once its archive has denied
// the chunk too, such a box can therefore report the files that need it as broken. In a larger circle,
// it takes a [lossRecord].

// brokenFiles returns the files whose contents could not be fetched. The parameter
// alone says that this box is the only one in its circle. If it is false, the result has only the
// files that the loss record concerns, and those that were already reported while the box was alone.
// It leaves out the files that this box stores again.
//
// isSettled is false if the result is an earlier one; see [brokenFileCache.get]. It is also false if a file
// was left out, because the other replicas may still lack that file although they count as copies.
func (m *missingChunks) brokenFiles(alone bool) (files []catalog.SearchResult, isSettled bool) {
	b := &m.brokenFileCache
	b.mu.Lock()
	defer b.mu.Unlock()
	reported := m.contentsNamedByRecord()
	if alone || len(b.deniedWhileAlone) > 0 {
		denied := m.unavailableContents()
		maps.DeleteFunc(denied, func(p manifest.Fingerprint, _ manifest.Content) bool {
			_, wasDenied := b.deniedWhileAlone[p]
			return !alone && !wasDenied
		})
		b.deniedWhileAlone = denied
		maps.Copy(reported, denied)
	}
	core := m.replica.core
	unavailable := b.withoutRepaired(reported, func(c manifest.Content) bool {
		return core.contentStore.hasContentWithoutFetching(core.lifetimeCtx, c)
	})
	files, isCurrent := b.get(unavailable, m.replica.AppliedIndex(), m.replica.core.spawn, func() (files []catalog.SearchResult, err error) {
		err = m.replica.StateStore.View(func(r kv.Reader) error { // an unreadable state is reported separately
			files = filesWithContent(catalog.View{Reader: r}, unavailable)
			return nil
		})
		return files, err
	})
	return files, isCurrent && len(unavailable) == len(reported)
}

// mayHaveBrokenFiles reports whether brokenFiles has anything to check in a space without a loss record.
func (m *missingChunks) mayHaveBrokenFiles() bool {
	b := &m.brokenFileCache
	b.mu.Lock()
	defer b.mu.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.queue)+len(m.contentsBeingFetched)+len(m.lost)+len(b.deniedWhileAlone)+len(b.last.contents) > 0
}

func (m *missingChunks) unavailableContents() map[manifest.Fingerprint]manifest.Content {
	m.mu.Lock()
	defer m.mu.Unlock()
	contents := map[manifest.Fingerprint]manifest.Content{}
	for _, list := range [][]missingContent{m.queue, m.contentsBeingFetched} {
		for _, o := range list {
			if o.failedBefore {
				contents[o.content.Fingerprint()] = o.content
			}
		}
	}
	return contents
}

// mayHaveLost reports whether the failure to fetch a chunk for a reader could be a loss that this box is
// able to establish.
func (s *Space) mayHaveLost(fetchErr error) bool {
	if fetchErr != nil && s.core.peerTracker.HasNoPeers() {
		return true
	}
	return errors.Is(fetchErr, chunk.ErrMissing) && s.core.circleReader.CircleFormatLevel() >= circlestate.LostChunksMinFormatLevel
}

// rescanForBrokenFiles is called when a chunk turns out to be absent from the disk. It has the
// space's state scanned for files with missing chunks, unless a scan or a fetch is already pending. A
// box without a replica leaves that to the others.
func (s *Space) rescanForBrokenFiles() {
	rep := s.localReplica()
	if rep == nil {
		s.core.requestAudits(s.id)
	} else if !rep.missingChunks.mayHaveMissing() {
		rep.missingChunks.markIncomplete()
	}
}

// countUnrepairableChunks counts the chunks that a local state refers to and that are not stored locally.
// If other boxes may still supply them, it counts only those in unavailable, which could not be
// fetched, and those that are recorded as lost. It never counts a chunk that the archive may have.
func (u *maintenanceRunner) countUnrepairableChunks(ctx context.Context, unavailable map[chunk.Hash]bool) int {
	alone, missing := u.peerTracker.HasNoPeers(), map[chunk.Hash]bool{}
	for shard, rep := range u.replicas.all() {
		if shard == ident.CircleShard || rep.failure() != nil {
			continue
		}
		if !rep.missingChunks.mayHaveMissing() && !rep.missingChunks.hasLostContents() {
			continue
		}
		record := u.circleReader.lossRecord(shard)
		var hs []chunk.Hash
		rep.missingChunks.forEachUnawaitedChunk(ctx, func(h chunk.Hash) {
			if (alone || unavailable[h] || record.has(h)) && !u.cfg.ChunkStore.Has(h) {
				hs = append(hs, h)
			}
		})
		fetchCtx, cancel := context.WithTimeout(ctx, chunkRepairTimeout)
		denied, _ := u.contentStore.archive.fetchEach(fetchCtx, shard, hs, false) // the archive may have the others
		cancel()
		for _, h := range denied {
			missing[h] = true
		}
	}
	return len(missing)
}

// forEachUnawaitedChunk calls visit for the chunks of the replica that may be missing, except those of
// the archive queue.
func (m *missingChunks) forEachUnawaitedChunk(ctx context.Context, visit func(chunk.Hash)) {
	if !m.awaitsArchive() {
		m.replica.forEachNeededChunk(ctx, visit)
		return
	}
	m.mu.Lock()
	queued := slices.Concat(m.queue, m.contentsBeingFetched)
	m.mu.Unlock()
	for _, o := range queued {
		if !o.failedBefore {
			continue
		}
		for h := range manifest.Walk(ctx, o.content, m.replica.core.contentStore.getLocalChunk) {
			visit(h)
		}
	}
}

// filesWithContent returns the results of [catalog.View.PathsWithContent] with their entries. An
// object of a bucket has the zero entry.
func filesWithContent(v catalog.View, contents map[manifest.Fingerprint]bool) (files []catalog.SearchResult) {
	for _, path := range v.PathsWithContent(contents) {
		e, _ := v.Stat(path)
		files = append(files, catalog.SearchResult{Path: path, Entry: e})
	}
	return files
}

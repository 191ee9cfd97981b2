package raftnode

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// What the only box of a circle misses, nobody will bring. So it need not wait to say which files are broken.

// brokenFileCache is what brokenFiles found last.
type brokenFileCache struct {
	mu          sync.Mutex // guards what follows, and is held while the state is read
	paths       []string
	unavailable map[manifest.Fingerprint]bool
	applied     uint64
	nextScan    time.Time // until then it is not read again
}

// brokenScanPauseFactor is how many times as long as a look at all files took the next one waits.
const brokenScanPauseFactor = 20

// brokenFiles returns the paths of the files whose contents could not be had.
func (m *missingChunks) brokenFiles(alone bool) []string {
	b := &m.broken
	b.mu.Lock()
	defer b.mu.Unlock()
	if !alone && len(b.unavailable) == 0 {
		return nil
	}
	unavailable := m.unavailableContents()
	maps.DeleteFunc(unavailable, func(p manifest.Fingerprint, _ bool) bool { return !alone && !b.unavailable[p] })
	if len(unavailable) == 0 {
		b.paths, b.unavailable = nil, nil
		return nil
	}
	start, applied := time.Now(), m.rep.AppliedIndex()
	if start.Before(b.nextScan) || applied == b.applied && maps.Equal(unavailable, b.unavailable) {
		return b.paths
	}
	_ = m.rep.State.View(func(r kv.Reader) error { // a state that cannot be read is told of as that
		b.paths, b.unavailable, b.applied = catalog.View{Reader: r}.PathsWithContent(unavailable), unavailable, applied
		return nil
	})
	b.nextScan = time.Now().Add(brokenScanPauseFactor * time.Since(start))
	return b.paths
}

func (m *missingChunks) unavailableContents() map[manifest.Fingerprint]bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	fingerprints := map[manifest.Fingerprint]bool{}
	for _, o := range slices.Concat(m.queue, m.fetching) {
		if o.failedBefore {
			fingerprints[o.content.Fingerprint()] = true
		}
	}
	return fingerprints
}

// rescanForBrokenFiles has a file looked for whose chunk went without a trace.
func (s *Space) rescanForBrokenFiles() {
	if rep := s.localReplica(); rep != nil && !rep.missing.mayHaveMissing() {
		rep.missing.markIncomplete()
	}
}

// countUnrepairable counts the chunks that a state here names, and that are not here. Where others may still
// bring them, only those count that were asked for in vain.
func (u *maintenanceRunner) countUnrepairable(ctx context.Context, unavailable map[chunk.Hash]bool) int {
	alone, missing := u.peers.HasNoPeers(), map[chunk.Hash]bool{}
	visit := func(h chunk.Hash) {
		if (alone || unavailable[h]) && !u.cfg.Chunks.Has(h) {
			missing[h] = true
		}
	}
	for shard, rep := range u.replicas.all() {
		if shard != ident.CircleShard && rep.failure() == nil && rep.missing.mayHaveMissing() {
			rep.forEachNeededChunk(ctx, visit)
		}
	}
	return len(missing)
}

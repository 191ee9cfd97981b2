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

// brokenList is what brokenFiles found last.
type brokenList struct {
	mu      sync.Mutex // guards what follows, and is held while the state is read
	paths   []string
	inVain  map[manifest.Print]bool
	applied uint64
	rest    time.Time // until then it is not read again
}

// brokenRest is how many times as long as a look at all files took the next one waits.
const brokenRest = 20

// brokenFiles returns the paths of the files whose contents could not be had.
func (m *missing) brokenFiles(alone bool) []string {
	b := &m.broken
	b.mu.Lock()
	defer b.mu.Unlock()
	if !alone && len(b.inVain) == 0 {
		return nil
	}
	inVain := m.inVain()
	maps.DeleteFunc(inVain, func(p manifest.Print, _ bool) bool { return !alone && !b.inVain[p] })
	if len(inVain) == 0 {
		b.paths, b.inVain = nil, nil
		return nil
	}
	begun, applied := time.Now(), m.rep.Applied()
	if begun.Before(b.rest) || applied == b.applied && maps.Equal(inVain, b.inVain) {
		return b.paths
	}
	_ = m.rep.State.View(func(r kv.Reader) error { // a state that cannot be read is told of as that
		b.paths, b.inVain, b.applied = catalog.View{Reader: r}.FilesWith(inVain), inVain, applied
		return nil
	})
	b.rest = time.Now().Add(brokenRest * time.Since(begun))
	return b.paths
}

func (m *missing) inVain() map[manifest.Print]bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	prints := map[manifest.Print]bool{}
	for _, o := range slices.Concat(m.queue, m.fetching) {
		if o.old {
			prints[o.content.Print()] = true
		}
	}
	return prints
}

// noteBroken has a file looked for whose chunk went without a trace.
func (s *Space) noteBroken() {
	if rep := s.here(); rep != nil && !rep.missing.any() {
		rep.missing.doubt()
	}
}

// beyondMending counts the chunks that a state here names, and that are not here. Where others may still
// bring them, only those count that were asked for in vain.
func (u *upkeep) beyondMending(ctx context.Context, inVain map[chunk.Hash]bool) int {
	alone, missing := u.peers.None(), map[chunk.Hash]bool{}
	note := func(h chunk.Hash) {
		if (alone || inVain[h]) && !u.cfg.Chunks.Has(h) {
			missing[h] = true
		}
	}
	for shard, rep := range u.replicas.all() {
		if shard != ident.CircleShard && rep.failure() == nil && rep.missing.any() {
			rep.eachNeeded(ctx, note)
		}
	}
	return len(missing)
}

package raftnode

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/catalog"
	"redhen/raftnode/chunk"
	"redhen/raftnode/kv"
	"redhen/raftnode/manifest"
)

// What the only box of a circle owes, nobody will bring. So it need not wait to say which files are broken.

// brokenList is what brokenFiles found last.
type brokenList struct {
	mu      sync.Mutex // guards what follows, and is held while the state is read
	paths   []string
	unpaid  map[manifest.Print]bool
	applied uint64
	rest    time.Time // until then it is not read again
}

// brokenRest is how many times as long as a look at all files took the next one waits.
const brokenRest = 20

// brokenFiles returns the paths of the files whose contents could not be had.
func (d *debt) brokenFiles(alone bool) []string {
	b := &d.broken
	b.mu.Lock()
	defer b.mu.Unlock()
	if !alone && len(b.unpaid) == 0 {
		return nil
	}
	unpaid := d.unpaid()
	maps.DeleteFunc(unpaid, func(p manifest.Print, _ bool) bool { return !alone && !b.unpaid[p] })
	if len(unpaid) == 0 {
		b.paths, b.unpaid = nil, nil
		return nil
	}
	begun, applied := time.Now(), d.rep.Applied()
	if begun.Before(b.rest) || applied == b.applied && maps.Equal(unpaid, b.unpaid) {
		return b.paths
	}
	_ = d.rep.State.View(func(r kv.Reader) error { // a state that cannot be read is told of as that
		b.paths, b.unpaid, b.applied = catalog.View{Reader: r}.FilesWith(unpaid), unpaid, applied
		return nil
	})
	b.rest = time.Now().Add(brokenRest * time.Since(begun))
	return b.paths
}

func (d *debt) unpaid() map[manifest.Print]bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	prints := map[manifest.Print]bool{}
	for _, o := range slices.Concat(d.queue, d.paying) {
		if o.old {
			prints[o.content.Print()] = true
		}
	}
	return prints
}

// noteBroken has a file looked for whose chunk went without a trace.
func (s *Space) noteBroken() {
	if rep := s.here(); rep != nil && !rep.debt.owes() {
		rep.debt.doubt()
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
		if shard != ident.CircleShard && rep.failure() == nil && rep.debt.owes() {
			rep.eachNeeded(ctx, note)
		}
	}
	return len(missing)
}

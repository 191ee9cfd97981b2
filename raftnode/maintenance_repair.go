package raftnode

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// ErrStateCorruptNoPeer is what a box of level 1 says of a state file that has rotted on the disk while no other house
// that has it is in reach: it is used as far as it goes, and fetched again when one is.
var ErrStateCorruptNoPeer = errors.New("the state file has rotted, and no other house has it now")

const (
	chunkRepairTimeout = time.Minute     // a chunk that has rotted is fetched so long before it counts as missing
	chunkRepairDelay   = 2 * time.Second // who found it by reading fetches it first
)

// repairRequest asks for what was found damaged to be mended; left is told what could not be had.
type repairRequest struct{ unrepaired chan<- int }

// runChunkRepair mends what anybody finds damaged, until ctx ends.
func (u *maintenanceRunner) runChunkRepair(ctx context.Context) error {
	unrepaired := map[chunk.Hash]bool{}
	for {
		var call repairRequest
		select {
		case <-ctx.Done():
			return nil
		case <-u.cfg.Chunks.CorruptionDetected():
			select {
			case <-time.After(chunkRepairDelay):
			case call = <-u.repairRequests:
			case <-ctx.Done():
				return nil
			}
		case call = <-u.repairRequests:
		}
		for _, h := range u.repairChunks(ctx, u.cfg.Chunks.TakeCorrupt()) {
			unrepaired[h] = true
		}
		maps.DeleteFunc(unrepaired, func(h chunk.Hash, _ bool) bool { return u.cfg.Chunks.Has(h) })
		if call.unrepaired != nil {
			call.unrepaired <- u.countUnrepairable(ctx, unrepaired)
		}
	}
}

// repairNow has everything mended that was found damaged so far, and returns how
// many chunks cannot be had.
func (u *maintenanceRunner) repairNow(ctx context.Context) int {
	unrepaired := make(chan int, 1)
	select {
	case u.repairRequests <- repairRequest{unrepaired}:
	case <-ctx.Done():
		return 0
	}
	select {
	case n := <-unrepaired:
		return n
	case <-ctx.Done():
		return 0
	}
}

// repairChunks fetches chunks that have rotted from other houses. What nothing here
// needs is let go; what cannot be had is missing from now on, and returned.
func (u *maintenanceRunner) repairChunks(ctx context.Context, corrupt []chunk.Hash) (unrepaired []chunk.Hash) {
	if len(corrupt) == 0 {
		return nil
	}
	reps := u.replicas.all()
	for shard, rep := range reps {
		if shard == ident.CircleShard || rep.failure() != nil {
			continue
		}
		mine := rep.filterNeeded(ctx, corrupt)
		if len(mine) == 0 {
			continue
		}
		missing := slices.DeleteFunc(slices.Clone(mine), u.cfg.Chunks.Has)
		fetchCtx, cancel := context.WithTimeout(ctx, chunkRepairTimeout)
		err := u.contents.fetchMissing(fetchCtx, shard, u.circle.fetchSources(shard, nil), missing)
		cancel()
		still := slices.DeleteFunc(missing, u.cfg.Chunks.Has)
		u.health.recordRepairs(shard, repairCounts{chunks: len(missing) - len(still)})
		if err != nil || len(still) > 0 {
			u.log.Warn("mend chunks", "shard", shard, "chunks", len(still), "err", err)
			rep.missing.markIncomplete()
			unrepaired = append(unrepaired, still...)
		}
	}
	return unrepaired
}

// filterNeeded returns those of the chunks that the state here needs. A listing that is
// lost itself hides what it lists: that is found when it is back (see missing).
func (r *replica) filterNeeded(ctx context.Context, corrupt []chunk.Hash) (needed []chunk.Hash) {
	wanted := map[chunk.Hash]bool{}
	for _, h := range corrupt {
		wanted[h] = true
	}
	r.forEachNeededChunk(ctx, func(h chunk.Hash) {
		if wanted[h] {
			needed = append(needed, h)
			delete(wanted, h)
		}
	})
	return needed
}

// forEachNeededChunk calls take with the chunks that the state here needs, with some more than once.
func (r *replica) forEachNeededChunk(ctx context.Context, visit func(chunk.Hash)) {
	var indexed []manifest.Content
	err := r.State.View(func(rd kv.Reader) error {
		for c := range (catalog.View{Reader: rd}).Contents() {
			for _, h := range c.Chunks {
				visit(h)
			}
			if c.Depth > 0 {
				indexed = append(indexed, c)
			}
		}
		return nil
	})
	if err != nil {
		r.health.setError(r.Shard, err)
	}
	for _, c := range indexed {
		for h, err := range manifest.Walk(ctx, c, r.contents.getLocalChunk) {
			if err == nil {
				visit(h)
			}
		}
	}
}

// verifyStates verifies the state files of this box, and looks for chunks that they
// name and that are not here, as at the beginning of a scrub.
func (u *maintenanceRunner) verifyStates(ctx context.Context) (read, bad int) {
	reps := u.replicas.all()
	for _, shard := range slices.Sorted(maps.Keys(reps)) {
		rep := reps[shard]
		if rep.failure() != nil {
			continue
		}
		read++
		if err := rep.verifyState(ctx); err != nil && ctx.Err() == nil {
			bad++
			continue
		}
		if shard != ident.CircleShard {
			rep.missing.audit(ctx)
		}
	}
	return read, bad
}

// verifyState verifies the state file and its second copy. The replica of a bad one is opened anew (disk.Folder.Open).
// Where both are good, what was set aside is not needed any more.
func (r *replica) verifyState(ctx context.Context) error {
	err := r.State.Check(ctx)
	// mutant: never check the second copy
	if err == nil {
		err = r.verifyBackup(ctx)
	}
	if err == nil {
		err = r.PruneQuarantinedFiles(0)
	}
	if err != nil {
		r.log.Warn("check state", "shard", r.Shard, "err", err)
	}
	return err
}

// audit looks whether everything is here that the state names, and has fetched
// what is not. Unlike a rescan it leaves the replica complete until something is missing.
func (m *missingChunks) audit(ctx context.Context) {
	var contents []manifest.Content
	err := m.rep.State.View(func(r kv.Reader) error {
		for c := range (catalog.View{Reader: r}).Contents() {
			if len(c.Chunks) > 0 {
				contents = append(contents, c)
			}
		}
		return nil
	})
	if err != nil {
		m.rep.health.setError(m.rep.Shard, err)
		return
	}
	for _, c := range contents {
		if ctx.Err() != nil {
			return
		}
		if !m.rep.contents.isFullyLocal(ctx, c) {
			m.markIncomplete()
			return
		}
	}
}

// markIncomplete has everything looked at again, and the leader told that chunks may be missing.
func (m *missingChunks) markIncomplete() {
	m.rescan()
	m.rep.loopQueue.put(func() { m.rep.loop.reportProgressToLeader(m.rep) })
}

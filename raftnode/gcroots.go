package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/chunk"
)

// gcRoots knows which chunks something at this box needs, and when that cannot be known. All others are garbage.
type gcRoots struct {
	*nodeCore
	loop     *raftLoop
	spaces   *spaceRegistry
	branches *branchMerger

	surveyIncomplete atomic.Bool                       // the last survey had no answer of a box that could give one
	clearedReplicas  map[ident.ShardID]ident.ReplicaID // replicas that were given up, and of which no chunk is left; see unconfirmed
}

// visitNeededChunks tells each chunk that something on this box needs, once for each use; an error says that it is not known.
//
// The order is the rule: a content goes from an upload to a write that waits, to a log, to a catalog, and a branch goes
// into journals, so who reads in this order misses none that moves on. (A lease is looked at by package garbage itself; what
// comes to be needed later is rescued by whoever finds the chunk here.) Whatever else is to keep chunks belongs here.
func (rs *gcRoots) visitNeededChunks(ctx context.Context, visit func(chunk.Hash)) error {
	if replicadir.FileExists(rs.replicaDir.Path(statedir.ReplicaIDsLostFile)) || rs.cfg.CircleRemains == recovery.DiskHasCircle && rs.replicas.get(ident.CircleShard) == nil {
		return ErrNoCircle // nor is it known which spaces the box should have
	}
	// mutant: garbage collection ignores uploads
	rs.spaces.uploads.forEachChunk(false, visit)
	if err := rs.branches.visitNeededChunks(ctx, visit); err != nil {
		return fmt.Errorf("branches: %w", err)
	}
	// mutant: garbage collection ignores journals
	if err := rs.visitPendingWriteChunks(ctx, visit); err != nil {
		return fmt.Errorf("journals: %w", err)
	}
	reps := rs.replicas.all()
	delete(reps, ident.CircleShard) // it names none
	for shard, rep := range reps {
		// mutant: garbage collection ignores logs
		if err := rep.visitLogChunks(ctx, visit); err != nil {
			return fmt.Errorf("logs: shard %s: %w", shard, err)
		}
		// mutant: garbage collection ignores catalogs
		if err := rep.visitCatalogChunks(ctx, visit); err != nil {
			return fmt.Errorf("catalogs: shard %s: %w", shard, err)
		}
	}
	return nil
}

// visitPendingWriteChunks tells what the unsettled writes of this box need, journaled or not.
func (rs *gcRoots) visitPendingWriteChunks(ctx context.Context, visit func(chunk.Hash)) error {
	for _, s := range rs.spaces.all() {
		for _, p := range s.outbox.PendingWrites() {
			if err := rs.contents.walkChunks(ctx, p.Op.Content, visit); err != nil {
				return err
			}
		}
	}
	return nil
}

// visitLogChunks tells what the entries need that are not applied yet, committed or not.
func (r *replica) visitLogChunks(ctx context.Context, visit func(chunk.Hash)) error {
	for next := r.AppliedIndex() + 1; ; {
		last, err := r.Log.LastIndex()
		if err != nil || next > last {
			return err
		}
		entries, err := r.Log.Entries(next, last+1, entry.MaxSize)
		if err != nil {
			if applied := r.AppliedIndex(); applied >= next { // applied and cut meanwhile
				next = applied + 1
				continue
			}
			return err
		}
		for _, e := range entries {
			w, _ := entry.ExtractWrite(e) // any other entry needs nothing
			if err := r.contents.walkChunks(ctx, w.Op.Content, visit); err != nil {
				return err
			}
		}
		next += uint64(len(entries))
	}
}

// visitCatalogChunks tells what files, their older versions and what was removed need.
// Only the sum of all records shows that none is missing.
func (r *replica) visitCatalogChunks(ctx context.Context, visit func(chunk.Hash)) error {
	if !r.State.IsFullyVerified() {
		if err := r.State.Check(ctx); err != nil {
			return err
		}
	}
	return r.contents.walkStateChunks(ctx, r.State, visit)
}

// Why nothing may be removed now.
var (
	errNoReplica    = errors.New("no replica is here")
	errRootsUnknown = errors.New("it is not settled what is needed")
)

// checkGCAllowed says why no chunk may go now: a replica that is healed, apart, misses
// chunks or has no state yet; a snapshot that is on its way, from here or to here; a
// journal that could not be read.
func (rs *gcRoots) checkGCAllowed(ctx context.Context) error {
	reps := rs.replicas.all()
	if quarantined := rs.health.QuarantinedJournals(); len(quarantined) > 0 {
		return fmt.Errorf("shard %s: %w", quarantined[0].Space, ErrJournalCorrupt)
	}
	if len(reps) == 0 {
		return errNoReplica
	}
	for shard, rep := range reps {
		// mutant: garbage goes while chunks are missing
		if why := rep.gcBlockReason(); why != "" {
			return fmt.Errorf("%w: shard %s %s", errRootsUnknown, shard, why)
		}
	}
	return rs.loop.checkTransfersOnLoop(ctx)
}

// checkTransfersOnLoop asks the loop for checkTransfers.
func (l *raftLoop) checkTransfersOnLoop(ctx context.Context) error {
	return callOnAndAwait(ctx, l.loopQueue, func(done func(error)) { done(l.checkTransfers()) })
}

// gcBlockReason says why it is not known what the replica needs, "" when it is.
func (r *replica) gcBlockReason() string {
	r.mu.Lock()
	failed, offers := r.failErr, r.snapshot != nil || r.snapshotInProgress
	r.mu.Unlock()
	switch {
	case failed != nil:
		return "stopped"
	case r.AppliedIndex() == 0:
		return "has no state yet"
	case r.timeWithoutLeader() > 0 || r.published.Load() == nil:
		return "knows no leader"
	case r.Shard != ident.CircleShard && r.missing.mayHaveMissing():
		return "owes chunks"
	case offers && r.Shard != ident.CircleShard:
		return "offers a snapshot"
	}
	return ""
}

// checkTransfers reports a snapshot that is on its way, or a replica that is
// ending; on the loop.
func (l *raftLoop) checkTransfers() error {
	for shard, g := range l.groups {
		if shard != ident.CircleShard && (g.snapshotPhase != snapshotNone || len(g.snapshotsInFlight) > 0) {
			return fmt.Errorf("%w: a snapshot of shard %s is on its way", errRootsUnknown, shard)
		}
	}
	for shard, rep := range l.replicas.all() {
		if l.groupOf(rep) == nil {
			return fmt.Errorf("%w: shard %s is between two replicas, or two eras", errRootsUnknown, shard)
		}
	}
	if len(l.failedCreates) > 0 {
		return fmt.Errorf("%w: %d replicas could not be made", errRootsUnknown, len(l.failedCreates))
	}
	return nil
}

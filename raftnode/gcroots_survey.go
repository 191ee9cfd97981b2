package raftnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// serviceInFlightChunks is the RPC service through which a box lists the chunks of its uncommitted
// writes. The box may have asked other boxes to protect more chunks from garbage collection (by
// leases), but only the listed ones still need that protection. The service is available from
// format level 2 on.
const serviceInFlightChunks = "redhen/relied/1"

// gcSurveyTimeout is how long the garbage collector's survey of needed chunks waits for the local
// replicas. It is long enough for an election.
const gcSurveyTimeout = 10 * time.Second

// listChunksInUse implements [gc.ListChunksInUseFunc]. It calls visit for the chunks in use, and
// returns the boxes that did not answer. It first lists the chunks of uncommitted writes, on this
// box and on the others. It then waits until the local replicas have applied everything committed
// (a read barrier), and reads their file catalogs. That order misses nothing: a write that another
// box has stopped listing was committed before that box answered, so it is in the local catalog
// after the barrier.
func (rs *gcRoots) listChunksInUse(ctx context.Context, visit func(chunk.Hash)) (silent chunk.LeaseHolderSet, err error) {
	if err := rs.visitInFlightChunks(ctx, visit); err != nil {
		return 0, err
	}
	// mutant: run immediate GC without asking peers for their uploads
	silent = rs.visitRemoteInFlightChunks(ctx, visit)
	rs.wasLastSurveyIncomplete.Store(silent != 0 && rs.circleReader.CircleFormatLevel() >= 2)
	reps := rs.replicas.all()
	// mutant: run immediate GC without a read barrier
	if err := rs.waitUntilUpToDate(ctx, reps); err != nil {
		return 0, err
	}
	if err := rs.visitNeededChunks(ctx, visit); err != nil {
		return 0, err
	}
	if err := rs.syncResolvedWrites(reps); err != nil { // continue anyway: if the disk is too full for this sync, garbage collection is all the more needed
		rs.log.Warn("cannot sync resolved writes, they may be replayed", "err", err)
	}
	return silent, rs.checkReplicaSetComplete(ctx, reps)
}

// syncResolvedWrites makes the journals and replica states record on disk which writes have been
// committed or rejected. Otherwise a power cut could make such a write pending again, and it would
// wait forever for chunks that garbage collection has removed.
func (rs *gcRoots) syncResolvedWrites(reps map[ident.ShardID]*replica) (err error) {
	for _, s := range rs.spaces.all() {
		err = errors.Join(err, s.outbox.Sync())
	}
	for _, rep := range reps {
		err = errors.Join(err, rep.StateStore.Flush())
	}
	return err
}

// visitInFlightChunks calls visit for the chunks of this box's uploads, pending writes and
// unapplied log entries, which no file catalog refers to yet.
func (rs *gcRoots) visitInFlightChunks(ctx context.Context, visit func(chunk.Hash)) error {
	rs.visitResumableUploads(visit)
	rs.spaces.uploads.forEachChunk(true, visit)
	if err := rs.visitPendingWriteChunks(ctx, visit); err != nil {
		return err
	}
	for shard, rep := range rs.replicas.all() {
		if shard == ident.CircleShard {
			continue
		}
		if err := errors.Join(rep.failure(), rep.visitLogChunks(ctx, visit)); err != nil {
			return err
		}
	}
	return nil
}

// waitUntilUpToDate waits until the replicas have applied everything that was committed, and have
// released the data that was deleted permanently.
func (rs *gcRoots) waitUntilUpToDate(ctx context.Context, reps map[ident.ShardID]*replica) error {
	var all errgroup.Group
	for shard, rep := range reps {
		all.Go(func() error {
			if rep.failure() != nil || !rep.reachesMajority() {
				return fmt.Errorf("%w: shard %s is stopped or partitioned", errRootsUnknown, shard)
			}
			waitCtx, cancel := context.WithTimeout(ctx, gcSurveyTimeout)
			defer cancel()
			if err := rs.loop.readBarrier(waitCtx, shard); err != nil || shard == ident.CircleShard {
				return err
			}
			return rep.waitForPurgeSteps(ctx)
		})
	}
	return all.Wait()
}

// waitForPurgeSteps waits until the replica has no permanent deletion pending. Deleted folders and
// older file versions are released in steps, one log entry each. The method fails if no entry is
// applied for gcSurveyTimeout.
func (r *replica) waitForPurgeSteps(ctx context.Context) error {
	for {
		applied, left := r.AppliedIndex(), false
		err := r.StateStore.View(func(rd kv.Reader) error {
			left = catalog.View{Reader: rd}.HasPendingPurge()
			return nil
		})
		if err != nil || !left {
			return err
		}
		waitCtx, cancel := context.WithTimeout(ctx, gcSurveyTimeout)
		err = r.waitForIndex(waitCtx, applied+1)
		cancel()
		if err != nil {
			return err
		}
	}
}

// checkReplicaSetComplete returns an error if reps may not be all the replicas that this box is
// responsible for.
func (rs *gcRoots) checkReplicaSetComplete(ctx context.Context, reps map[ident.ShardID]*replica) error {
	if quarantined := rs.health.QuarantinedJournals(); len(quarantined) > 0 {
		return fmt.Errorf("shard %s: %w", quarantined[0].Space, ErrJournalCorrupt)
	}
	if !maps.Equal(reps, rs.replicas.all()) {
		return fmt.Errorf("%w: replicas were added or removed", errRootsUnknown)
	}
	if err := rs.loop.checkNoTransferBlocksGCOnLoop(ctx); err != nil {
		return err
	}
	return rs.circleReader.ViewCircleState(func(v circlestate.View) error {
		for _, space := range v.Spaces() {
			p, _ := v.Placement(space.ID)
			for _, r := range p.Replicas {
				if r.Box == rs.cfg.Box && reps[space.ID] == nil {
					return fmt.Errorf("%w: shard %s has not started on this box yet", errRootsUnknown, space.ID)
				}
			}
		}
		return nil
	})
}

// visitRemoteInFlightChunks calls visit for the chunks in flight on the other boxes, and returns
// the boxes that did not answer.
func (rs *gcRoots) visitRemoteInFlightChunks(ctx context.Context, visit func(chunk.Hash)) (silent chunk.LeaseHolderSet) {
	ctx, cancel := context.WithTimeout(ctx, gcSurveyTimeout)
	defer cancel()
	var mu sync.Mutex // guards visit and silent
	var all sync.WaitGroup
	for _, box := range rs.peerTracker.OtherMembers() {
		all.Go(func() {
			hs, err := callListRPC[chunk.Hash](ctx, rs.circleReader, box, serviceInFlightChunks, struct{}{})
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				silent |= chunk.LeaseHolderSetOf(string(box))
			}
			for _, h := range hs {
				visit(h)
			}
		})
	}
	all.Wait()
	return silent
}

func (rs *gcRoots) serveInFlightChunks(ctx context.Context, _ ident.BoxID, _ struct{}) (hs []chunk.Hash, err error) {
	err = rs.visitInFlightChunks(ctx, func(h chunk.Hash) { hs = append(hs, h) })
	return hs, err
}

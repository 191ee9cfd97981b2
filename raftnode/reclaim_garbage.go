package raftnode

import (
	"context"
	"errors"
	"time"

	"redhen/provision/ident"
	"redhen/provision/sleep"
)

const (
	// lowDiskSpaceThresholdBytes is the free space below which permanently deleted data is removed
	// immediately.
	lowDiskSpaceThresholdBytes = 10 << 30
	// stateFileTrimTimeout is how long trimming one state file may take.
	stateFileTrimTimeout = 5 * time.Minute
)

// clearGarbageFor removes garbage immediately, unless the space already has the given number of
// bytes available.
func (rm *diskReclaimer) clearGarbageFor(ctx context.Context, space ident.ShardID, bytes int64) error {
	return rm.clearGarbageWhile(ctx, func() bool { return rm.quotaEnforcer.remainingStorageFor(space).Shortfall(bytes) > 0 })
}

func (rm *diskReclaimer) clearGarbageWhile(ctx context.Context, needsSpace func() bool) error {
	if err := rm.gcLock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer rm.gcLock.Release(1)
	for try := 0; try < 3 && needsSpace(); try++ {
		spared, err := rm.maintenance.garbageCollector.CollectNow(ctx, rm.gcRoots.listChunksInUse)
		if err != nil {
			return err
		}
		rm.activitySignal.raise()
		t, _ := rm.quotaEnforcer.policyAndOwnerOf(0)
		if rm.updateQuotaLedger(ctx, t); needsSpace() {
			rm.trimStateFiles(ctx)
		}
		if spared == 0 { // retry only if this pass skipped chunks that were in use, which another pass may free
			break
		}
	}
	return nil
}

// trimStateFiles shrinks the replicas' state files. Small files are stored inside those files, so this
// releases the disk space of small files that were deleted.
func (rm *diskReclaimer) trimStateFiles(ctx context.Context) {
	for shard, rep := range rm.replicas.all() {
		if shard == ident.CircleShard || rep.isStateFileTrimmed.Swap(true) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, stateFileTrimTimeout)
		err := rep.StateStore.ReleaseUnusedPages(ctx)
		if err == nil && rep.currentPhase() == phaseRunning {
			err = rep.PruneQuarantinedFiles(0)
		}
		cancel()
		if rep.trimFailed.Store(err != nil); err != nil {
			rep.isStateFileTrimmed.Store(errors.Is(err, errors.ErrUnsupported))
			rm.log.Info("cannot trim state file", "shard", shard, "err", err)
		}
	}
}

// onFilesPurged is called when files of the replica were deleted permanently. It schedules the release
// of their disk space.
func (r *replica) onFilesPurged() {
	r.isStateFileTrimmed.Store(false)
	r.missingChunks.schedulePrune()
	r.core.hooks.requestDiskReclaim()
}

// requestReclaim schedules the removal of garbage, which happens if the disk is low on space.
func (rm *diskReclaimer) requestReclaim() { sleep.Wake(rm.wake) }

// runGarbageClearing collects garbage whenever requestReclaim asks for it. It retries with growing
// delays while garbage collection is blocked or another box does not report which chunks it uses.
// After each pass it pauses for as long as the pass took.
func (rm *diskReclaimer) runGarbageClearing(ctx context.Context) {
	var again <-chan time.Time
	for wait := time.Second; ; {
		select {
		case <-ctx.Done():
			return
		case <-rm.wake:
			wait = time.Second
			sleepCtx(ctx, wait) // wait briefly, because data that was just written is still being transferred
		case <-again:
			wait = min(2*wait, time.Hour)
		}
		began := time.Now()
		again = nil
		rm.gcRoots.wasLastSurveyIncomplete.Store(false)
		isForced := rm.hasDiscardedObjects.Swap(false)
		needsSpace := func() bool { return isForced || rm.quotaEnforcer.isAnyUserShortOfSpace(lowDiskSpaceThresholdBytes) }
		if err := rm.clearGarbageWhile(ctx, needsSpace); err != nil || rm.gcRoots.wasLastSurveyIncomplete.Load() {
			rm.hasDiscardedObjects.CompareAndSwap(false, isForced)
			rm.log.Debug("cannot collect garbage", "err", err)
			again = time.After(wait)
		}
		sleepCtx(ctx, time.Since(began))
	}
}

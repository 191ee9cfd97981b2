package raftnode

import (
	"context"
	"errors"
	"time"

	"redhen/provision/ident"
)

const (
	// lowDiskSpaceBytes: from a disk with less room, what was removed for good goes at once.
	lowDiskSpaceBytes = 10 << 30
	// trimTimeout is how long the trimming of one state file may take.
	trimTimeout = 5 * time.Minute
)

// clearGarbageFor removes garbage at once, unless so many bytes of a space have room.
func (rm *diskReclaimer) clearGarbageFor(ctx context.Context, space ident.ShardID, bytes int64) error {
	return rm.clearGarbageWhile(ctx, func() bool { return rm.quotas.remaining(space).Shortfall(bytes) > 0 })
}

func (rm *diskReclaimer) clearGarbageWhile(ctx context.Context, needsSpace func() bool) error {
	if err := rm.gcLock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer rm.gcLock.Release(1)
	for try := 0; try < 3 && needsSpace(); try++ {
		spared, err := rm.maintenance.collector.CollectNow(ctx, rm.gcRoots.survey)
		if err != nil {
			return err
		}
		rm.activity.raise()
		t, _ := rm.quotas.termsFor(0)
		if rm.updateLedger(ctx, t); needsSpace() {
			rm.trimStates(ctx)
		}
		if spared == 0 { // else whoever looked at them may have let go by now
			break
		}
	}
	return nil
}

// trimStates gives back the room of small files that have ended: their bytes lay in the states.
func (rm *diskReclaimer) trimStates(ctx context.Context) {
	for shard, rep := range rm.replicas.all() {
		if shard == ident.CircleShard || rep.isTrimmed.Swap(true) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, trimTimeout)
		err := rep.State.Trim(ctx)
		if err == nil && rep.currentPhase() == phaseRunning {
			err = rep.PruneQuarantinedFiles(0)
		}
		cancel()
		if rep.trimFailed.Store(err != nil); err != nil {
			rep.isTrimmed.Store(errors.Is(err, errors.ErrUnsupported))
			rm.log.Info("state keeps its size", "shard", shard, "err", err)
		}
	}
}

// onPurged is told that something was removed for good.
func (r *replica) onPurged() {
	r.isTrimmed.Store(false)
	r.missing.schedulePrune()
	r.hooks.requestReclaim()
}

// requestReclaim has garbage go if the disk is tight.
func (rm *diskReclaimer) requestReclaim() {
	select {
	case rm.wake <- struct{}{}:
	default:
	}
}

// runGarbageClearing does so, and tries ever more seldom while nothing may go or a box is silent.
// It takes half of the time at most.
func (rm *diskReclaimer) runGarbageClearing(ctx context.Context) {
	var again <-chan time.Time
	for wait := time.Second; ; {
		select {
		case <-ctx.Done():
			return
		case <-rm.wake:
			wait = time.Second
			sleepCtx(ctx, wait) // what was written a moment ago is still on its way somewhere
		case <-again:
			wait = min(2*wait, time.Hour)
		}
		began := time.Now()
		again = nil
		rm.gcRoots.surveyIncomplete.Store(false)
		if err := rm.clearGarbageWhile(ctx, func() bool { return rm.quotas.isTight(lowDiskSpaceBytes) }); err != nil || rm.gcRoots.surveyIncomplete.Load() {
			rm.log.Debug("garbage stays", "err", err)
			again = time.After(wait)
		}
		sleepCtx(ctx, time.Since(began))
	}
}

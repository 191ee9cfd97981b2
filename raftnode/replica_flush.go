package raftnode

import (
	"os"
	"time"

	"redhen/provision/ident"
)

// This file decides when applied entries are written to a state file. Each flush writes a page for
// nearly every changed key, until the changes are so many that they share pages. To spare the SD
// card, a space that keeps changing therefore collects thousands of entries for one flush, and
// appends them to its redo log in the meantime (see [kv.Store.AppendRedo]).

const (
	maxSaveDeferral = 3 * time.Minute // how long applied entries may be only in the Raft log while other houses have them
	saveBatchKeys   = 500             // this many changed keys are saved without that deferral
	bulkWriteKeys   = 2000            // this many keys that change between two saves are flushed at once

	// A space with few changes needs no redo log. It may flush one page per flushCreditInterval,
	// and save up that credit for maxFlushCredit.
	flushCreditInterval = 30 * time.Second
	maxFlushCredit      = 256 * flushCreditInterval
	flushOverheadPages  = 10

	minFullRedoBytes     = 3 << 20  // about 3,000 new files
	maxPendingBytes      = 16 << 20 // for all states of a box together
	maxPendingThresholds = 8        // entries in a redo log, in multiples of [Config.LogCompactionThreshold]
	// A flush holds all pages that it changes in memory. In a huge state, few keys share a page.
	hugeStateBytes   = 128 << 20
	maxHugeStateKeys = 8000
)

// scheduleSave makes the applier put the applied entries on disk, unless that can be deferred.
func (r *replica) scheduleSave() {
	r.applyQueue.put(func() {
		switch {
		case r.failure() != nil || !r.hasUnsavedEntries() && !r.flushFailed.Load() || r.canDeferSave():
		case r.Shard == ident.CircleShard || r.flushFailed.Load() || r.spendFlushCredit() || r.StateStore.AppendRedo() != nil:
			r.flushNow()
		default:
			r.lastSaveTime = time.Now()
		}
	})
}

// canDeferSave reports whether the applied entries may stay in the Raft log alone. They would be
// lost only if that log got corrupted and no other house had them.
func (r *replica) canDeferSave() bool {
	p := r.StateStore.Pending()
	return time.Since(r.lastSaveTime) < maxSaveDeferral && r.Shard != ident.CircleShard && !r.IsSoleVoter() && !r.isPartitioned() &&
		p.UnsavedKeys < saveBatchKeys && r.AppliedIndex() < p.SavedIndex+r.core.cfg.LogCompactionThreshold
}

// spendFlushCredit reports whether the replica can afford a flush, and charges for it if so.
func (r *replica) spendFlushCredit() bool {
	credit := min(time.Since(r.flushCreditSince), maxFlushCredit)
	cost := time.Duration(flushOverheadPages+r.StateStore.PendingKeyCount()) * flushCreditInterval
	if cost <= credit {
		r.flushCreditSince = time.Now().Add(cost - credit)
	}
	return cost <= credit
}

// hasUnsavedEntries reports whether applied entries are in neither the state file nor its redo log.
func (r *replica) hasUnsavedEntries() bool {
	return r.StateStore.Pending().SavedIndex != r.AppliedIndex()
}

// flushFullRedoLogs flushes the states that have collected enough changes, and the one with the
// most changes if all together take too much memory. Such a flush takes seconds on an SD card, so
// it does not run on the applier.
func (u *maintenanceRunner) flushFullRedoLogs() {
	var largest *replica
	total, most := 0, 0
	for _, rep := range u.replicas.all() {
		if rep.currentPhase() != phaseRunning || rep.flushFailed.Load() {
			continue
		}
		if rep.isRedoLogFull() {
			rep.flushBesideApplier()
		}
		bytes := rep.StateStore.Pending().Bytes
		if total += bytes; bytes > most {
			largest, most = rep, bytes
		}
	}
	if total > maxPendingBytes {
		largest.flushBesideApplier()
	}
}

// isRedoLogFull reports whether the state should be flushed. The cost of a flush grows with the size
// of the state, so only a large state needs to collect many changes.
func (r *replica) isRedoLogFull() bool {
	if bytes := int64(r.StateStore.Pending().Bytes); bytes > minFullRedoBytes {
		info, err := os.Stat(r.StatePath)
		if err != nil || bytes > info.Size()/2 || info.Size() > hugeStateBytes && r.StateStore.PendingKeyCount() > maxHugeStateKeys {
			return true
		}
	}
	return r.AppliedIndex() >= r.StateStore.DurableIndex()+maxPendingThresholds*r.core.cfg.LogCompactionThreshold
}

func (r *replica) flushBesideApplier() {
	if r.StateStore.Flush() != nil {
		r.applyQueue.put(r.flushNow) // reports the error, and keeps retrying
	}
}

package raftnode

import (
	"context"
	"errors"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/entry"
)

// The bytes of a small file are stored in its Raft log entry, and in pages of the replica's state
// file. When the file is deleted permanently, both copies stay readable on the disk until something
// overwrites them, so a background task erases them periodically.

const (
	// firstEraseDelay is the time from startup to the first round of overwriting permanently
	// deleted data, and eraseInterval is the time between two such rounds.
	firstEraseDelay = time.Hour
	eraseInterval   = 8 * time.Hour
	// maxLogEntryAge is how long an entry, which may contain the data of a small file, can stay in
	// the Raft log. It equals the time after which deleted files and old versions expire.
	maxLogEntryAge = 30 * 24 * time.Hour
)

// runDeletedDataEraser overwrites permanently deleted data within a day.
func (u *maintenanceRunner) runDeletedDataEraser(ctx context.Context) {
	due := true // always erase in the first round, in case a shutdown interrupted the previous one
	for wait := firstEraseDelay; sleepCtx(ctx, wait); wait = eraseInterval {
		for shard, rep := range u.replicas.all() {
			if shard != ident.CircleShard && rep.currentPhase() == phaseRunning && rep.discardPurgedData(ctx) {
				due = true
			}
		}
		if !due {
			continue
		}
		err := u.cfg.RaftLog.EraseCompactedEntries(ctx)
		if due = err != nil; due && ctx.Err() == nil {
			u.log.Warn("raft log not erased", "err", err)
		}
	}
}

// discardPurgedData removes the remains of permanently deleted files from the disk. It frees the
// unused pages of the state file, and compacts the Raft log past the last entry that deletes
// something permanently or is older than [maxLogEntryAge]. It reports whether there was anything to
// remove.
func (r *replica) discardPurgedData(ctx context.Context) bool {
	purged, last := r.hasPurgedSinceLastErase.Swap(false), r.lastErasableIndex()
	if !purged && last == 0 {
		return false
	}
	if err := r.StateStore.ReleaseUnusedPages(ctx); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		r.core.log.Warn("cannot trim state file", "shard", r.Shard, "err", err)
	}
	compacted := make(chan struct{})
	r.applyQueue.put(func() {
		defer close(compacted)
		r.compactLogTo(min(last, r.StateStore.DurableIndex()))
	})
	select {
	case <-compacted:
	case <-r.replicaCtx.Done():
	}
	return true
}

// lastErasableIndex returns the index of the last applied entry that deletes something permanently
// or is older than [maxLogEntryAge]. It returns zero if the log has no such entry.
func (r *replica) lastErasableIndex() uint64 {
	first, err := r.RaftLog.FirstIndex()
	for i := r.AppliedIndex(); err == nil && i >= first && i > 0; i-- {
		entries, err := r.RaftLog.Entries(i, i+1, 0)
		if err != nil || len(entries) == 0 {
			return 0 // the log was compacted in the meantime
		}
		if w, ok := entry.ExtractWrite(entries[0]); ok && (w.Op.IsPurge() || r.core.now().Sub(time.UnixMilli(w.Time)) > maxLogEntryAge) {
			return i
		}
	}
	return 0
}

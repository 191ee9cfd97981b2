package raftnode

import (
	"context"
	"errors"
	"math"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/storage/kv"
)

// Every replica's state file has a backup copy next to it (see [kv.Store.UpdateBackup]). A corrupt
// state can be rebuilt from the backup copy and the Raft log entries that follow it.

const (
	backupCheckInterval        = time.Second
	minBackupInterval          = 30 * time.Second // minimum time between backups of a space, unless log compaction waits for one
	backupRetryDelay           = 10 * time.Minute // delay after a backup could not be written
	maxBackupBytesUsingReserve = 1 << 20          // a backup up to this size may use the disk reserve, which user files may not use
)

// runStateBackups keeps the backup copies up to date, one at a time.
func (u *maintenanceRunner) runStateBackups(ctx context.Context) {
	check := func() (behind bool) {
		u.flushFullRedoLogs()
		for _, rep := range u.replicas.all() {
			if rep.isBackupDue() && ctx.Err() == nil {
				rep.writeStateBackup()
				rep.applyQueue.put(rep.compactLog)
			}
			behind = behind || rep.currentPhase() == phaseRunning && (rep.hasUnsavedEntries() || rep.StateStore.BackupAppliedIndex() != rep.StateStore.DurableIndex())
		}
		return behind
	}
	check()
	u.activitySignal.poll(ctx, backupCheckInterval, check)
}

// backupAttempt is the last attempt to write a backup copy.
type backupAttempt struct {
	at     time.Time
	failed bool
}

// isBackupDue reports whether the backup copy should be written now. The circle state is backed up
// after every flush. The reason is that its raft log may not record that the last entry is
// committed. A box that restored an older backup could then not apply that entry again while the
// other boxes are offline.
func (r *replica) isBackupDue() bool {
	durable, backup, last := r.StateStore.DurableIndex(), r.StateStore.BackupAppliedIndex(), r.lastBackupAttempt.Load()
	switch {
	case r.currentPhase() != phaseRunning || durable == backup:
		return false
	case last == nil:
		return true
	case last.failed:
		return time.Since(last.at) >= backupRetryDelay
	}
	return backup == 0 || r.Shard == ident.CircleShard || durable >= backup+r.core.cfg.LogCompactionThreshold || time.Since(last.at) >= minBackupInterval
}

func (r *replica) writeStateBackup() {
	err := r.StateStore.UpdateBackup(
		func(bytes int64) bool {
			return bytes <= maxBackupBytesUsingReserve || r.core.cfg.ChunkStore.SpaceDeficit(bytes) == 0
		},
		func(backup *kv.Store, upTo uint64) error { return r.ReplayIntoBackup(r.replicaCtx, backup, upTo) })
	if errors.Is(err, kv.ErrClosed) { // not recorded as a failure, which would let compaction drop entries that the old backup needs
		return
	}
	if err != nil {
		r.core.log.Warn("cannot write backup copy of state file", "shard", r.Shard, "err", err)
	}
	r.lastBackupAttempt.Store(&backupAttempt{time.Now(), err != nil})
}

// compactionLimitForBackup returns the index up to which the Raft log may be compacted without dropping
// entries that a restore from the state's backup copy would need. If the last attempt to write the
// backup copy failed, there is no limit.
func (r *replica) compactionLimitForBackup() uint64 {
	if last := r.lastBackupAttempt.Load(); last != nil && last.failed {
		return math.MaxUint64
	}
	return r.StateStore.BackupAppliedIndex()
}

// verifyBackup verifies the backup copy, and rewrites it if it is corrupt.
func (r *replica) verifyBackup(ctx context.Context) error {
	err := r.StateStore.CheckBackup(ctx)
	if errors.Is(err, kv.ErrDamaged) {
		r.core.log.Error("backup copy of state file is corrupt", "shard", r.Shard, "err", err)
		r.writeStateBackup()
		r.core.healthTracker.recordRepairs(r.Shard, repairCounts{states: 1})
	}
	return err
}

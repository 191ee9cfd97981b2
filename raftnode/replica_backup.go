package raftnode

import (
	"context"
	"errors"
	"math"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/storage/kv"
)

// Every state has a second copy beside it (kv.Store.UpdateBackup), which with the log behind it is as good as the state.

const (
	backupCheckInterval = time.Second
	minBackupInterval   = 30 * time.Second // a space's second copy is written so often at most, unless the log waits for it
	backupRetryDelay    = 10 * time.Minute // after one could not be written
	smallBackupBytes    = 1 << 20          // one of so many bytes may take the room that is held back from files
)

// runStateBackups keeps the second copies up to date, one at a time.
func (u *maintenanceRunner) runStateBackups(ctx context.Context) {
	check := func() (behind bool) {
		for _, rep := range u.replicas.all() {
			if rep.isBackupDue() && ctx.Err() == nil {
				rep.writeBackup()
				rep.applyQueue.put(rep.compactLog)
			}
			behind = behind || rep.currentPhase() == phaseRunning && rep.State.BackupIndex() != rep.AppliedIndex()
		}
		return behind
	}
	check()
	u.activity.poll(ctx, backupCheckInterval, check)
}

// backupAttempt is the last try to write a second copy.
type backupAttempt struct {
	at     time.Time
	failed bool
}

// isBackupDue reports whether it is time. That of the circle's records follows every flush: the log may not
// say that its last entry is committed, and with friends away nobody else would.
func (r *replica) isBackupDue() bool {
	durable, backup, last := r.State.DurableIndex(), r.State.BackupIndex(), r.lastBackup.Load()
	switch {
	case r.currentPhase() != phaseRunning || durable == backup:
		return false
	case last == nil:
		return true
	case last.failed:
		return time.Since(last.at) >= backupRetryDelay
	}
	return backup == 0 || r.Shard == ident.CircleShard || durable >= backup+r.cfg.CompactionThreshold || time.Since(last.at) >= minBackupInterval
}

func (r *replica) writeBackup() {
	err := r.State.UpdateBackup(
		func(bytes int64) bool { return bytes <= smallBackupBytes || r.cfg.Chunks.SpaceDeficit(bytes) == 0 },
		func(backup *kv.Store, upTo uint64) error { return r.ReplayIntoBackup(r.replicaCtx, backup, upTo) })
	if errors.Is(err, kv.ErrClosed) { // the one that is there still needs the log
		return
	}
	if err != nil {
		r.log.Warn("no second copy", "shard", r.Shard, "err", err)
	}
	r.lastBackup.Store(&backupAttempt{time.Now(), err != nil})
}

// backupLogIndex returns the index behind which the second copy needs the log. One that cannot be made needs nothing.
func (r *replica) backupLogIndex() uint64 {
	if last := r.lastBackup.Load(); last != nil && last.failed {
		return math.MaxUint64
	}
	return r.State.BackupIndex()
}

// verifyBackup verifies the second copy, and writes a damaged one anew.
func (r *replica) verifyBackup(ctx context.Context) error {
	err := r.State.CheckBackup(ctx)
	if errors.Is(err, kv.ErrDamaged) {
		r.log.Error("second copy damaged", "shard", r.Shard, "err", err)
		r.writeBackup()
		r.health.recordRepairs(r.Shard, repairCounts{states: 1})
	}
	return err
}

package raftnode

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"log/slog"

	"redhen/provision/statedir"
	"redhen/raftnode/maintenance/gc"
	"redhen/raftnode/maintenance/scrub"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/uptime"
)

// maintenanceRunner runs the background maintenance of the data that a box stores. It scrubs the
// data, repairs corruption, and removes what is no longer needed.
type maintenanceRunner struct {
	cfg            *Config
	log            *slog.Logger
	peerTracker    *peer.Tracker
	replicas       *replicaSet
	circleReader   *circleReader
	contentStore   *contentStore
	health         *healthTracker
	activitySignal *activitySignal
	spawn          spawnFunc
	gcRoots        *gcRoots

	uptimeClock      *uptime.Clock
	scrubber         *scrub.Scrubber
	garbageCollector *gc.Collector
	repairRequests   chan chunkRepairRequest
	chunksCounted    chan struct{} // closed when every chunk has been counted
}

func (u *maintenanceRunner) open() {
	u.repairRequests, u.chunksCounted = make(chan chunkRepairRequest), make(chan struct{})
	u.uptimeClock = uptime.Open(filepath.Join(u.cfg.Dir, statedir.UptimeFile), u.log)
	u.scrubber = scrub.Open(scrub.Config{
		CheckpointPath: filepath.Join(u.cfg.Dir, statedir.ScrubProgressFile), ChunkStore: u.cfg.ChunkStore, VerifyStateFiles: u.verifyStates, RepairCorruptChunks: u.repairChunksNow,
		Logger: u.log, Now: u.cfg.Now, Interval: u.cfg.ScrubInterval,
	})
	u.garbageCollector = gc.New(gc.Config{
		ChunkStore: u.cfg.ChunkStore, ListNeededChunks: u.gcRoots.visitNeededChunks, CheckRemovalAllowed: u.gcRoots.checkGCAllowed, ChunksToRetain: u.gcRoots.unconfirmedChunks, RunningTimeMillis: u.uptimeClock.UptimeMillis,
		Logger: u.log, GracePeriod: u.cfg.GCGracePeriod, SweepInterval: u.cfg.GCInterval,
		IsDiskFull: func() bool { return errors.Is(u.cfg.ChunkStore.CheckFreeSpace(0), chunk.ErrDiskFull) },
	})
}

// start starts the maintenance tasks. Each of them ends when the Node stops.
func (u *maintenanceRunner) start() {
	u.spawn(u.runStateBackups)
	u.spawn(u.runDeletedDataEraser)
	var unverified []*replica
	for _, rep := range u.replicas.all() {
		if !rep.StateStore.IsFullyVerified() {
			unverified = append(unverified, rep)
		}
	}
	u.spawn(func(ctx context.Context) { verifyDeferredStates(ctx, unverified) })
	for _, task := range []func(context.Context) error{u.countChunks, u.uptimeClock.Run, u.scrubber.Run, u.garbageCollector.Run, u.runChunkRepair, u.verifyRecentChunks} {
		u.spawn(func(ctx context.Context) {
			if err := task(ctx); err != nil {
				u.log.Warn("maintenance task failed", "err", err)
			}
		})
	}
}

// verifyDeferredStates verifies, one at a time, the replica states that startup did not read in
// full. It first waits for startupStateVerifyDelay, so that it does not compete with users for the disk
// right after startup.
func verifyDeferredStates(ctx context.Context, reps []*replica) {
	if len(reps) == 0 || !sleepCtx(ctx, startupStateVerifyDelay) {
		return
	}
	for _, rep := range reps {
		if rep.currentPhase() == phaseRunning {
			_ = rep.verifyState(ctx) // verifyState logs the error
		}
	}
}

// chunkCountTimeout is how long a status request waits for the initial count of the chunks.
const chunkCountTimeout = time.Second

// countChunks counts all chunks, once after startup.
func (u *maintenanceRunner) countChunks(ctx context.Context) error {
	defer close(u.chunksCounted)
	u.cfg.ChunkStore.ScanUsage(ctx)
	return nil
}

// chunkUsage returns the number of local chunks and their size in bytes, as far as they have been
// counted.
func (u *maintenanceRunner) chunkUsage(ctx context.Context) (chunks int, bytes int64) {
	select {
	case <-u.chunksCounted:
	case <-time.After(chunkCountTimeout):
	case <-ctx.Done():
	}
	return u.cfg.ChunkStore.CachedUsage()
}

// verifyRecentChunks verifies the most recently written chunks, once after startup. After a power
// cut, a disk may lack data that it had acknowledged. Without this check, the box would count as
// having a copy of such a chunk until something reads it.
func (u *maintenanceRunner) verifyRecentChunks(ctx context.Context) error {
	bad, accesses := 0, u.cfg.ChunkStore.AccessCount()
	// mutant: do not verify recently written chunks after a restart
	for _, h := range u.cfg.ChunkStore.LastWrittenBeforeOpen(ctx, recentChunkWindow) {
		if _, err := u.cfg.ChunkStore.Verify(h); errors.Is(err, chunk.ErrDamaged) {
			bad++ // the runChunkRepair task repairs the corrupt chunk
		}
		delay := recentChunkVerifyDelay
		if n := u.cfg.ChunkStore.AccessCount(); n != accesses {
			delay, accesses = busyChunkVerifyDelay, n
		}
		if !sleepCtx(ctx, delay) {
			return nil
		}
	}
	if bad > 0 {
		u.log.Warn("the disk lost chunks that it had confirmed as written", "chunks", bad)
	}
	return nil
}

func (u *maintenanceRunner) status() MaintenanceStatus {
	g := u.garbageCollector.Status()
	return MaintenanceStatus{Scrub: u.scrubber.Status(), PendingGarbageChunkCount: g.ChunksInGracePeriod, RemovedChunkCount: g.RemovedChunkCount, GCBlockedReason: g.BlockedReason}
}

package raftnode

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"redhen/provision/statedir"
	"redhen/raftnode/maintenance/gc"
	"redhen/raftnode/maintenance/scrub"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/uptime"
)

// maintenanceRunner is what a box does for the bytes that it keeps, beside people's work: it
// reads them again, mends what has rotted, and removes what nothing needs.
type maintenanceRunner struct {
	*nodeCore
	gcRoots *gcRoots

	uptimeClock    *uptime.Clock
	scrubber       *scrub.Scrubber
	collector      *gc.Collector
	repairRequests chan repairRequest
	chunksCounted  chan struct{} // closed when every chunk was looked at
}

func (u *maintenanceRunner) open() {
	u.repairRequests, u.chunksCounted = make(chan repairRequest), make(chan struct{})
	u.uptimeClock = uptime.Open(filepath.Join(u.cfg.Dir, statedir.UptimeFile), u.log)
	u.scrubber = scrub.Open(scrub.Config{
		CheckpointPath: filepath.Join(u.cfg.Dir, statedir.ScrubProgressFile), Chunks: u.cfg.Chunks, VerifyStateFiles: u.verifyStates, Repair: u.repairNow,
		Logger: u.log, Now: u.now, Interval: u.cfg.ScrubInterval,
	})
	u.collector = gc.New(gc.Config{
		Chunks: u.cfg.Chunks, ListNeeded: u.gcRoots.visitNeededChunks, CheckBlocked: u.gcRoots.checkGCAllowed, MustRetain: u.gcRoots.unconfirmedChunks, Now: u.uptimeClock.Now,
		Logger: u.log, GracePeriod: u.cfg.GCGracePeriod, SweepInterval: u.cfg.GCInterval,
		IsDiskFull: func() bool { return errors.Is(u.cfg.Chunks.CheckFreeSpace(0), chunk.ErrDiskFull) },
	})
}

// start starts its tasks; each ends with the Node.
func (u *maintenanceRunner) start() {
	u.spawn(u.runStateBackups)
	u.spawn(u.runEraser)
	var unverified []*replica
	for _, rep := range u.replicas.all() {
		if !rep.State.IsFullyVerified() {
			unverified = append(unverified, rep)
		}
	}
	u.spawn(func(ctx context.Context) { verifyDeferredStates(ctx, unverified) })
	for _, task := range []func(context.Context) error{u.countChunks, u.uptimeClock.Run, u.scrubber.Run, u.collector.Run, u.runChunkRepair, u.verifyRecentChunks} {
		u.spawn(func(ctx context.Context) {
			if err := task(ctx); err != nil {
				u.log.Warn("upkeep", "err", err)
			}
		})
	}
}

// verifyDeferredStates verifies the states that the start did not read whole, one at a time, once people have had their turn.
func verifyDeferredStates(ctx context.Context, reps []*replica) {
	if len(reps) == 0 || !sleepCtx(ctx, startupVerifyDelay) {
		return
	}
	for _, rep := range reps {
		if rep.currentPhase() == phaseRunning {
			_ = rep.verifyState(ctx) // which tells of it
		}
	}
}

// chunkCountTimeout is how long whoever asks for the status waits for the first look at every chunk.
const chunkCountTimeout = time.Second

// countChunks looks at every chunk, once after the start.
func (u *maintenanceRunner) countChunks(ctx context.Context) error {
	defer close(u.chunksCounted)
	u.cfg.Chunks.ScanUsage(ctx)
	return nil
}

// chunkUsage returns how many chunks are here and their size in bytes, as far as they were counted.
func (u *maintenanceRunner) chunkUsage(ctx context.Context) (chunks int, bytes int64) {
	select {
	case <-u.chunksCounted:
	case <-time.After(chunkCountTimeout):
	case <-ctx.Done():
	}
	return u.cfg.Chunks.CachedUsage()
}

// verifyRecentChunks reads again, once after the start, what was written last. After a power cut a disk may lack
// what it had confirmed, and until somebody reads it such a chunk counts as a copy.
func (u *maintenanceRunner) verifyRecentChunks(ctx context.Context) error {
	bad := 0
	// mutant: trust what a disk confirmed
	for _, h := range u.cfg.Chunks.RecentlyWritten(ctx, recentChunkWindow) {
		if _, err := u.cfg.Chunks.Verify(h); errors.Is(err, chunk.ErrDamaged) {
			bad++ // others mend it
		}
		if !sleepCtx(ctx, recentChunkVerifyDelay) {
			return nil
		}
	}
	if bad > 0 {
		u.log.Warn("the disk lost what it had confirmed", "chunks", bad)
	}
	return nil
}

func (u *maintenanceRunner) status() MaintenanceStatus {
	g := u.collector.Status()
	return MaintenanceStatus{Scrub: u.scrubber.Status(), PendingGarbage: g.PendingChunks, RemovedChunks: g.RemovedChunks, GCBlockedReason: g.BlockedReason}
}

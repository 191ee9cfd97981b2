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

// upkeep is what a box does for the bytes that it keeps, beside people's work: it
// reads them again, mends what has rotted, and removes what nothing needs.
type upkeep struct {
	*base
	roots *roots

	clock   *uptime.Clock
	scrub   *scrub.Scrubber
	garbage *gc.Collector
	lost    chan lostCall
	counted chan struct{} // closed when every chunk was looked at
}

func (u *upkeep) open() {
	u.lost, u.counted = make(chan lostCall), make(chan struct{})
	u.clock = uptime.Open(filepath.Join(u.cfg.Dir, statedir.Running), u.log)
	u.scrub = scrub.Open(scrub.Config{
		Path: filepath.Join(u.cfg.Dir, statedir.Scrub), Chunks: u.cfg.Chunks, Lists: u.checkLists, Mend: u.mendLost,
		Logger: u.log, Now: u.now, Every: u.cfg.ScrubEvery,
	})
	u.garbage = gc.New(gc.Config{
		Chunks: u.cfg.Chunks, Needed: u.roots.needed, Blocked: u.roots.keepsAll, Stay: u.roots.unconfirmed, Now: u.clock.Now,
		Logger: u.log, Grace: u.cfg.GarbageAfter, Every: u.cfg.SweepEvery,
		Full: func() bool { return errors.Is(u.cfg.Chunks.Spare(0), chunk.ErrFull) },
	})
}

// start starts its tasks; each ends with the Node.
func (u *upkeep) start() {
	u.spawn(u.keepSeconds)
	u.spawn(u.keepErasing)
	var resumed []*replica
	for _, rep := range u.replicas.all() {
		if !rep.State.Checked() {
			resumed = append(resumed, rep)
		}
	}
	u.spawn(func(ctx context.Context) { checkResumed(ctx, resumed) })
	for _, task := range []func(context.Context) error{u.countChunks, u.clock.Run, u.scrub.Run, u.garbage.Run, u.keepMending, u.readNewest} {
		u.spawn(func(ctx context.Context) {
			if err := task(ctx); err != nil {
				u.log.Warn("upkeep", "err", err)
			}
		})
	}
}

// checkResumed verifies the states that the start did not read whole, one at a time, once people have had their turn.
func checkResumed(ctx context.Context, reps []*replica) {
	if len(reps) == 0 || !pause(ctx, checkAfter) {
		return
	}
	for _, rep := range reps {
		if rep.in() == running {
			_ = rep.check(ctx) // which tells of it
		}
	}
}

// countFor is how long whoever asks for the status waits for the first look at every chunk.
const countFor = time.Second

// countChunks looks at every chunk, once after the start.
func (u *upkeep) countChunks(ctx context.Context) error {
	defer close(u.counted)
	u.cfg.Chunks.Count(ctx)
	return nil
}

// usage returns how many chunks are here and their size in bytes, as far as they were counted.
func (u *upkeep) usage(ctx context.Context) (chunks int, bytes int64) {
	select {
	case <-u.counted:
	case <-time.After(countFor):
	case <-ctx.Done():
	}
	return u.cfg.Chunks.Counted()
}

// readNewest reads again, once after the start, what was written last. After a power cut a disk may lack
// what it had confirmed, and until somebody reads it such a chunk counts as a copy.
func (u *upkeep) readNewest(ctx context.Context) error {
	bad := 0
	// mutant: trust what a disk confirmed
	for _, h := range u.cfg.Chunks.Newest(ctx, newestFor) {
		if _, err := u.cfg.Chunks.Verify(h); errors.Is(err, chunk.ErrDamaged) {
			bad++ // others mend it
		}
		if !pause(ctx, newestPause) {
			return nil
		}
	}
	if bad > 0 {
		u.log.Warn("the disk lost what it had confirmed", "chunks", bad)
	}
	return nil
}

func (u *upkeep) status() CareStatus {
	g := u.garbage.Status()
	return CareStatus{Scrub: u.scrub.Status(), Waiting: g.Waiting, Removed: g.Removed, Blocked: g.Blocked}
}

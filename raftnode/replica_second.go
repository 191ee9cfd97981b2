package raftnode

import (
	"context"
	"errors"
	"math"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/storage/kv"
)

// Every state has a second copy beside it (kv.Store.KeepSecond), which with the log behind it is as good as the state.

const (
	secondLook  = time.Second
	secondEvery = 30 * time.Second // a space's second copy is written so often at most, unless the log waits for it
	secondRetry = 10 * time.Minute // after one could not be written
	smallSecond = 1 << 20          // one of so many bytes may take the room that is held back from files
)

// keepSeconds keeps the second copies up to date, one at a time.
func (u *upkeep) keepSeconds(ctx context.Context) {
	look := func() (behind bool) {
		for _, rep := range u.replicas.all() {
			if rep.secondDue() && ctx.Err() == nil {
				rep.keepSecond()
				rep.work.put(rep.cutLog)
			}
			behind = behind || rep.in() == running && rep.State.Second() != rep.Applied()
		}
		return behind
	}
	look()
	u.stir.keepLooking(ctx, secondLook, look)
}

// seconded is the last try to write a second copy.
type seconded struct {
	at     time.Time
	failed bool
}

// secondDue reports whether it is time. That of the circle's records follows every flush: the log may not
// say that its last entry is committed, and with friends away nobody else would.
func (r *replica) secondDue() bool {
	durable, second, last := r.State.Durable(), r.State.Second(), r.seconded.Load()
	switch {
	case r.in() != running || durable == second:
		return false
	case last == nil:
		return true
	case last.failed:
		return time.Since(last.at) >= secondRetry
	}
	return second == 0 || r.Shard == ident.CircleShard || durable >= second+r.cfg.CutEntries || time.Since(last.at) >= secondEvery
}

func (r *replica) keepSecond() {
	err := r.State.KeepSecond(
		func(bytes int64) bool { return bytes <= smallSecond || r.cfg.Chunks.Lacks(bytes) == 0 },
		func(second *kv.Store, upTo uint64) error { return r.Replay(r.life, second, upTo) })
	if errors.Is(err, kv.ErrClosed) { // the one that is there still needs the log
		return
	}
	if err != nil {
		r.log.Warn("no second copy", "shard", r.Shard, "err", err)
	}
	r.seconded.Store(&seconded{time.Now(), err != nil})
}

// secondNeeds returns the index behind which the second copy needs the log. One that cannot be made needs nothing.
func (r *replica) secondNeeds() uint64 {
	if last := r.seconded.Load(); last != nil && last.failed {
		return math.MaxUint64
	}
	return r.State.Second()
}

// checkSecond verifies the second copy, and writes a damaged one anew.
func (r *replica) checkSecond(ctx context.Context) error {
	err := r.State.CheckSecond(ctx)
	if errors.Is(err, kv.ErrDamaged) {
		r.log.Error("second copy damaged", "shard", r.Shard, "err", err)
		r.keepSecond()
		r.health.mended(r.Shard, mends{states: 1})
	}
	return err
}

package raftnode

import (
	"context"
	"errors"
	"time"

	"redhen/provision/ident"
)

const (
	// tightBytes: from a disk with less room, what was removed for good goes at once.
	tightBytes = 10 << 30
	// trimFor is how long the trimming of one state file may take.
	trimFor = 5 * time.Minute
)

// clearAway removes garbage at once, unless so many bytes of a space have room.
func (rm *room) clearAway(ctx context.Context, space ident.ShardID, bytes int64) error {
	return rm.clearWhile(ctx, func() bool { return rm.rations.left(space).Lacks(bytes) > 0 })
}

func (rm *room) clearWhile(ctx context.Context, lacks func() bool) error {
	if err := rm.clearing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer rm.clearing.Release(1)
	for try := 0; try < 3 && lacks(); try++ {
		spared, err := rm.upkeep.garbage.Clear(ctx, rm.roots.survey)
		if err != nil {
			return err
		}
		rm.stir.raise()
		t, _ := rm.rations.terms(0)
		if rm.count(ctx, t); lacks() {
			rm.trimStates(ctx)
		}
		if spared == 0 { // else whoever looked at them may have let go by now
			break
		}
	}
	return nil
}

// trimStates gives back the room of small files that have ended: their bytes lay in the states.
func (rm *room) trimStates(ctx context.Context) {
	for shard, rep := range rm.replicas.all() {
		if shard == ident.CircleShard || rep.trimmed.Swap(true) {
			continue
		}
		ctx, end := context.WithTimeout(ctx, trimFor)
		err := rep.State.Trim(ctx)
		if err == nil && rep.in() == running {
			err = rep.DropDamaged(0)
		}
		end()
		if rep.untrimmable.Store(err != nil); err != nil {
			rep.trimmed.Store(errors.Is(err, errors.ErrUnsupported))
			rm.log.Info("state keeps its size", "shard", shard, "err", err)
		}
	}
}

// purged is told that something was removed for good.
func (r *replica) purged() {
	r.trimmed.Store(false)
	r.missing.recheck()
	r.on.wantsRoom()
}

// clearSoon has garbage go if the disk is tight.
func (rm *room) clearSoon() {
	select {
	case rm.wanted <- struct{}{}:
	default:
	}
}

// keepClearing does so, and tries ever more seldom while nothing may go or a box is silent.
// It takes half of the time at most.
func (rm *room) keepClearing(ctx context.Context) {
	var again <-chan time.Time
	for wait := time.Second; ; {
		select {
		case <-ctx.Done():
			return
		case <-rm.wanted:
			wait = time.Second
			pause(ctx, wait) // what was written a moment ago is still on its way somewhere
		case <-again:
			wait = min(2*wait, time.Hour)
		}
		began := time.Now()
		again = nil
		rm.roots.missed.Store(false)
		if err := rm.clearWhile(ctx, func() bool { return rm.rations.tight(tightBytes) }); err != nil || rm.roots.missed.Load() {
			rm.log.Debug("garbage stays", "err", err)
			again = time.After(wait)
		}
		pause(ctx, time.Since(began))
	}
}

package raftnode

import (
	"cmp"
	"context"
	"errors"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

// healer gets from other boxes what a replica has lost: its state (this file), or a place after a lost log (healer_log.go).
type healer struct {
	*base
	loop      *loop
	settler   *settler
	copies    *copies
	spaces    *spaces
	reporter  *reporter
	lifecycle *lifecycle
	eras      *eras
}

// Why a replica does not take part, while it is being healed.
var (
	// ErrStateDamaged says that the state file of a replica was damaged. It is kept
	// aside; this box could not restore it, and waits for another house's.
	ErrStateDamaged = errors.New("the state file is damaged")
	// ErrLogLost says that the raft log of the box was damaged, and with it what its
	// replicas promised. They go on with what other houses know (healer_log.go).
	ErrLogLost = errors.New("the raft log is damaged")
)

// heal begins to look for what a replica lacks.
func (h *healer) heal(rep *replica) {
	look := h.rebuild
	if rep.in() == logless {
		look = h.renumber
	}
	h.spawn(func(context.Context) { look(rep.life, rep) })
}

// rebuild fetches the state of a replica whose own was damaged. Its log and its
// votes are whole: it goes on under its number once it has a state again.
func (h *healer) rebuild(ctx context.Context, rep *replica) {
	path := rep.Path + statedir.DotRebuilt
	pool := time.Now().Add(rep.poolAfter())
	for began := time.Now(); ctx.Err() == nil; {
		index, err := h.fetchState(ctx, rep, path)
		if err == nil {
			h.mail.put(func() { h.rebuilt(rep, path, index) })
			return
		}
		if time.Since(began) > restoreRetry && rep.mayRestore() {
			h.mail.put(func() { h.lifecycle.reopen(rep) })
			return
		}
		if time.Now().After(pool) {
			if h.pool(ctx, rep) {
				return
			}
			pool = time.Now().Add(rep.poolAfter())
		}
		h.log.Info("state not to be had now", "shard", rep.Shard, "err", err)
		pause(ctx, retrySlow)
	}
}

// restoreRetry is the least time between two tries to restore a state from what this box has.
const restoreRetry = time.Minute

// mayRestore reports whether another try may end otherwise: there is room again, or the other houses are gone for good.
func (r *replica) mayRestore() bool {
	if r.unrestored != nil {
		return !errors.Is(r.unrestored, circlestate.ErrNoRoster) && r.cfg.Chunks.Lacks(0) == 0
	}
	return r.Shard != ident.CircleShard && r.circle.HoldsAlone(r.Shard, *cmp.Or(r.standIn, r).Members())
}

// fetchState brings a copy of the state that joins the log here.
func (h *healer) fetchState(ctx context.Context, rep *replica, path string) (uint64, error) {
	first, err := rep.Log.FirstIndex()
	if err != nil {
		return 0, err
	}
	last := errors.New("no other house holds it")
	for _, box := range h.peers.Nearest(h.circle.whomToAsk(rep.Shard)) {
		if h.circle.isOut(box) { // a placement names it a while longer, but what it has is another history
			continue
		}
		index, err := h.copies.fetchInto(ctx, box, stateCall{Shard: rep.Shard, AtLeast: first - 1}, path)
		if err == nil {
			return index, nil
		}
		last = err
	}
	return 0, last
}

// rebuilt goes on with a fetched state; on the loop.
func (h *healer) rebuilt(rep *replica, path string, index uint64) {
	h.lifecycle.end(rep, exit{retryAfter: restoreRetry, steps: func() error {
		err := h.recovery.KeepLogged(rep.Replica, path)
		if err == nil {
			err = rep.Install(path, index)
		}
		if err == nil {
			h.log.Info("state fetched again", "shard", rep.Shard, "index", index)
			h.health.mended(rep.Shard, mends{states: 1})
		}
		return err
	}})
}

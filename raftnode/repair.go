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

// replicaRepairer gets from other boxes what a replica has lost: its state (this file), or a place after a lost log (repair_log.go).
type replicaRepairer struct {
	*nodeCore
	loop          *raftLoop
	proposer      *entryProposer
	stateTransfer *stateTransfer
	spaces        *spaceRegistry
	reporter      *statusReporter
	lifecycle     *replicaLifecycle
	eras          *eraManager
}

// Why a replica does not take part, while it is being healed.
var (
	// ErrStateCorrupt says that the state file of a replica was damaged. It is kept
	// aside; this box could not restore it, and waits for another house's.
	ErrStateCorrupt = errors.New("the state file is damaged")
	// ErrLogLost says that the raft log of the box was damaged, and with it what its
	// replicas promised. They go on with what other houses know (repair_log.go).
	ErrLogLost = errors.New("the raft log is damaged")
)

// startRepair begins to look for what a replica lacks.
func (h *replicaRepairer) startRepair(rep *replica) {
	repair := h.recoverState
	if rep.currentPhase() == phaseNoLog {
		repair = h.recoverFromLostLog
	}
	h.spawn(func(context.Context) { repair(rep.replicaCtx, rep) })
}

// recoverState fetches the state of a replica whose own was damaged. Its log and its
// votes are whole: it goes on under its number once it has a state again.
func (h *replicaRepairer) recoverState(ctx context.Context, rep *replica) {
	path := rep.Path + statedir.SuffixRebuiltState
	nextPooledRestore := time.Now().Add(rep.pooledRestoreDelay())
	for began := time.Now(); ctx.Err() == nil; {
		index, err := h.fetchState(ctx, rep, path)
		if err == nil {
			h.loopQueue.put(func() { h.installFetchedState(rep, path, index) })
			return
		}
		if time.Since(began) > restoreRetryDelay && rep.canRetryRestore() {
			h.loopQueue.put(func() { h.lifecycle.reopen(rep) })
			return
		}
		if time.Now().After(nextPooledRestore) {
			if h.tryPooledRestore(ctx, rep) {
				return
			}
			nextPooledRestore = time.Now().Add(rep.pooledRestoreDelay())
		}
		h.log.Info("state not to be had now", "shard", rep.Shard, "err", err)
		sleepCtx(ctx, slowRetryDelay)
	}
}

// restoreRetryDelay is the least time between two tries to restore a state from what this box has.
const restoreRetryDelay = time.Minute

// canRetryRestore reports whether another try may end otherwise: there is room again, or the other houses are gone for good.
func (r *replica) canRetryRestore() bool {
	if r.restoreErr != nil {
		return !errors.Is(r.restoreErr, circlestate.ErrNoRoster) && r.cfg.Chunks.SpaceDeficit(0) == 0
	}
	return r.Shard != ident.CircleShard && r.circle.IsSoleHolder(r.Shard, *cmp.Or(r.salvagedState, r).Members())
}

// fetchState brings a copy of the state that joins the log here.
func (h *replicaRepairer) fetchState(ctx context.Context, rep *replica, path string) (uint64, error) {
	first, err := rep.Log.FirstIndex()
	if err != nil {
		return 0, err
	}
	last := errors.New("no other house holds it")
	for _, box := range h.peers.SortByRTT(h.circle.boxesToAsk(rep.Shard)) {
		if h.circle.hasDeparted(box) { // a placement names it a while longer, but what it has is another history
			continue
		}
		index, err := h.stateTransfer.fetchToFile(ctx, box, stateRequest{Shard: rep.Shard, MinIndex: first - 1}, path)
		if err == nil {
			return index, nil
		}
		last = err
	}
	return 0, last
}

// installFetchedState goes on with a fetched state; on the loop.
func (h *replicaRepairer) installFetchedState(rep *replica, path string, index uint64) {
	h.lifecycle.endReplica(rep, endOptions{retryDelay: restoreRetryDelay, steps: func() error {
		err := h.recovery.JournalLoggedWrites(rep.Replica, path)
		if err == nil {
			err = rep.InstallSnapshot(path, index)
		}
		if err == nil {
			h.log.Info("state fetched again", "shard", rep.Shard, "index", index)
			h.health.recordRepairs(rep.Shard, repairCounts{states: 1})
		}
		return err
	}})
}

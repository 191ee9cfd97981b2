package raftnode

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/raftlog"
)

// A replica ends in one way, whatever the reason: its group goes; what that gave to the log and to the applier is done; the
// applier does the last steps; and the files are opened again as a new replica, or the box holds the shard no more.

// fileDisposition is what becomes of the files of a replica that ends.
type fileDisposition int

const (
	dispositionReopen fileDisposition = iota // they are those of the next replica
	dispositionBranch                        // the state becomes a branch
	dispositionDelete                        // they go; there are no steps, and the next replica may begin at once
)

// endOptions says how a replica ends. The zero value opens it again as it is.
type endOptions struct {
	disposition fileDisposition
	steps       func() error    // on its files; nil: none
	newID       ident.ReplicaID // the number that the steps give them; zero: the same
	onDone      func(error)     // is told how it went, on the loop; nil: nobody is

	// Where a step fails, the replica is opened again after a while, and whatever ended it does so again.
	retryDelay  time.Duration // zero: slowRetryDelay
	stopOnError bool          // the box stops instead, and its next start goes on
}

var errReplicaNotActive = errors.New("the replica never began, or is ending already")

// errNotRepaired marks the trouble of a step that is tried again: the disk may be full.
var errNotRepaired = errors.New("not healed yet")

// endReplica ends a replica; on the loop.
func (lc *replicaLifecycle) endReplica(rep *replica, e endOptions) {
	if e.onDone == nil {
		e.onDone = func(error) {}
	}
	switch phase := rep.currentPhase(); {
	case phase == phaseOpened || phase == phaseEnding || phase == phaseEnded:
		e.onDone(errReplicaNotActive)
		return
	case phase.needsRepair():
		lc.spawn(rep.runApplier) // it has no applier yet
	}
	delete(lc.loop.groups, rep.Shard)
	rep.setPhase(phaseEnding)
	if e.disposition == dispositionDelete {
		lc.remove(rep)
		e.onDone(nil)
		return
	}
	lc.cfg.RaftLog.Submit(raftlog.Write{Shard: rep.Shard, Done: func(error) {
		rep.applyQueue.put(func() { lc.runFinalSteps(rep, e) })
	}})
}

// runFinalSteps is the applier's part.
func (lc *replicaLifecycle) runFinalSteps(rep *replica, e endOptions) {
	var err error
	if e.steps != nil {
		err = e.steps()
	}
	next := cmp.Or(e.newID, rep.ID)
	switch {
	case err != nil && e.stopOnError:
		lc.loopQueue.put(func() {
			lc.loop.stopWith(fmt.Errorf("move shard %s to replica %d: %w", rep.Shard, next, err))
			e.onDone(err)
		})
	case err != nil: // the disk is full, perhaps
		lc.health.setError(rep.Shard, fmt.Errorf("%w: %w", errNotRepaired, err))
		lc.loopQueue.put(func() { e.onDone(err) })
		if replicadir.FileExists(rep.Path) {
			next = rep.ID
		}
		if sleepCtx(rep.replicaCtx, cmp.Or(e.retryDelay, slowRetryDelay)) { // readers go on meanwhile, unless a step has closed the state
			lc.openSuccessor(rep, next, func(error) {})
		}
	case e.disposition == dispositionBranch:
		lc.loopQueue.put(func() { e.onDone(lc.convertToBranch(rep)) })
	default:
		lc.openSuccessor(rep, next, e.onDone)
	}
}

// openSuccessor opens the replica that follows, as often as that takes, and has the loop put it in the place of rep. It is
// the applier's last work: to restore a state may take minutes.
func (lc *replicaLifecycle) openSuccessor(rep *replica, id ident.ReplicaID, onDone func(error)) {
	if err := rep.State.Close(); err != nil {
		lc.log.Warn("close state", "shard", rep.Shard, "err", err)
	}
	for wait := time.Duration(0); sleepCtx(lc.lifetime, wait); {
		if rep.Shard != ident.CircleShard && errors.Is(lc.circle.ViewCircleState(func(circlestate.View) error { return nil }), kv.ErrClosed) {
			wait = minRetryDelay // a space is restored with the circle's records
			continue
		}
		fresh, err := lc.open(rep.Shard, id)
		if err != nil {
			lc.health.setError(rep.Shard, fmt.Errorf("%w: %w", errNotRepaired, err))
			wait = restoreRetryDelay
			continue
		}
		if callOnAndAwait(lc.lifetime, lc.loopQueue, func(done func(error)) { onDone(lc.replace(rep, fresh)); done(nil) }) != nil {
			fresh.State.Close() // the loop has ended
		}
		return
	}
}

// replace is on the loop.
func (lc *replicaLifecycle) replace(rep, fresh *replica) error {
	lc.replicas.put(fresh)
	rep.setPhase(phaseEnded)
	if err := lc.start(fresh); err != nil {
		lc.health.setError(rep.Shard, err)
		return err
	}
	for _, resolved := range []error{errNotRepaired, kv.ErrDamaged, kv.ErrClosed} {
		lc.health.clearErrorIfIs(rep.Shard, resolved)
	}
	rep.notifyChanged()
	lc.hooks.reconcile() // what it said of the shard meanwhile was not done
	return nil
}

// convertToBranch makes the state a branch; on the loop. Where that fails, the box stops.
func (lc *replicaLifecycle) convertToBranch(rep *replica) error {
	if err := rep.ConvertToBranch(); err != nil {
		lc.loop.stopWith(fmt.Errorf("make a branch of shard %s: %w", rep.Shard, err))
		return err
	}
	lc.log.Info("old era put aside", "shard", rep.Shard, "replica", rep.ID)
	lc.release(rep, func() {
		if err := lc.branches.open(rep.BranchPath()); err != nil {
			lc.health.setError(rep.Shard, err)
		}
	})
	lc.hooks.reconcile()
	return nil
}

// remove is on the loop.
func (lc *replicaLifecycle) remove(rep *replica) {
	lc.log.Info("replica ends", "shard", rep.Shard, "replica", rep.ID)
	lc.release(rep, func() {
		if err := errors.Join(rep.State.Close(), rep.RemoveFiles(), rep.removeNameIndex()); err != nil {
			lc.log.Warn("remove state", "shard", rep.Shard, "err", err)
		}
	})
}

// release forgets a replica and its log, and leaves the rest to its applier.
func (lc *replicaLifecycle) release(rep *replica, cleanup func()) {
	lc.replicas.remove(rep.Shard)
	lc.cfg.RaftLog.DeleteShard(rep.Shard)
	rep.applyQueue.put(cleanup)
	rep.setPhase(phaseEnded)
}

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

// A replica always ends the same way, whatever the reason. Its group is removed. The work that the
// group handed to the log and to the applier is completed. The applier runs the final steps. Then
// either the files are reopened as a new replica, or the box no longer holds the shard.

// fileDisposition says what happens to the files of a replica that ends.
type fileDisposition int

const (
	dispositionReopen fileDisposition = iota // the files become those of the next replica
	dispositionBranch                        // the state becomes a branch
	dispositionDelete                        // the files are deleted; no steps run, and the next replica may start at once
)

// endReplicaOptions says how a replica ends. The zero value reopens the replica unchanged.
type endReplicaOptions struct {
	disposition    fileDisposition
	finalFileSteps func() error    // final steps on the replica's files; may be nil
	newID          ident.ReplicaID // the replica ID that the steps give the files; zero keeps the ID
	onDone         func(error)     // called with the result on the Raft loop; may be nil

	// If a step fails, the replica is reopened after a delay, and whatever ended it ends it again.
	retryDelay  time.Duration // zero means slowRetryDelay
	stopOnError bool          // stop the box instead; the next startup resumes the steps
}

var errReplicaNotActive = errors.New("the replica never began, or is ending already")

// errNotRepaired wraps the error of a step that will be retried. The disk may be full, for example.
var errNotRepaired = errors.New("not healed yet")

// endReplica ends a replica as described by e. It runs on the Raft loop.
func (lc *replicaLifecycle) endReplica(rep *replica, e endReplicaOptions) {
	if e.onDone == nil {
		e.onDone = func(error) {}
	}
	switch phase := rep.currentPhase(); {
	case phase == phaseOpened || phase == phaseEnding || phase == phaseEnded:
		e.onDone(errReplicaNotActive)
		return
	case phase.needsRepair():
		lc.spawn(rep.runApplier) // a replica that awaits repair has no applier yet
	}
	delete(lc.loop.groups, rep.Shard)
	rep.setPhase(phaseEnding)
	if e.disposition == dispositionDelete {
		lc.remove(rep)
		e.onDone(nil)
		return
	}
	lc.cfg.RaftLog.Submit(raftlog.Write{Shard: rep.Shard, OnDone: func(error) {
		rep.applyQueue.put(func() { lc.runFinalSteps(rep, e) })
	}})
}

// runFinalSteps is the part of ending a replica that runs on the applier.
func (lc *replicaLifecycle) runFinalSteps(rep *replica, e endReplicaOptions) {
	var err error
	if e.finalFileSteps != nil {
		err = e.finalFileSteps()
	}
	next := cmp.Or(e.newID, rep.ID)
	switch {
	case err != nil && e.stopOnError:
		lc.loopQueue.put(func() {
			lc.loop.stopWith(fmt.Errorf("move shard %s to replica %d: %w", rep.Shard, next, err))
			e.onDone(err)
		})
	case err != nil: // the disk may be full
		lc.health.setError(rep.Shard, fmt.Errorf("%w: %w", errNotRepaired, err))
		lc.loopQueue.put(func() { e.onDone(err) })
		if replicadir.FileExists(rep.StatePath) {
			next = rep.ID
		}
		if sleepCtx(rep.replicaCtx, cmp.Or(e.retryDelay, slowRetryDelay)) { // reads continue meanwhile, unless a step has closed the state
			lc.openSuccessor(rep, next, func(error) {})
		}
	case e.disposition == dispositionBranch:
		lc.loopQueue.put(func() { e.onDone(lc.convertToBranch(rep)) })
	default:
		lc.openSuccessor(rep, next, e.onDone)
	}
}

// openSuccessor opens the successor of rep, retrying as often as needed, and has the Raft loop swap
// it in. This is the applier's last job, because restoring a state may take minutes.
func (lc *replicaLifecycle) openSuccessor(rep *replica, id ident.ReplicaID, onDone func(error)) {
	if err := rep.State.Close(); err != nil {
		lc.log.Warn("close state", "shard", rep.Shard, "err", err)
	}
	for wait := time.Duration(0); sleepCtx(lc.lifetimeCtx, wait); {
		if rep.Shard != ident.CircleShard && errors.Is(lc.circle.ViewCircleState(func(circlestate.View) error { return nil }), kv.ErrClosed) {
			wait = minRetryDelay // restoring a space needs the circle state
			continue
		}
		fresh, err := lc.open(rep.Shard, id)
		if err != nil {
			lc.health.setError(rep.Shard, fmt.Errorf("%w: %w", errNotRepaired, err))
			wait = restoreRetryDelay
			continue
		}
		if callOnAndAwait(lc.lifetimeCtx, lc.loopQueue, func(done func(error)) { onDone(lc.replace(rep, fresh)); done(nil) }) != nil {
			fresh.State.Close() // the loop has ended
		}
		return
	}
}

// replace puts fresh in the place of rep and starts it. It runs on the Raft loop.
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
	lc.hooks.reconcile() // placement changes for the shard were not applied in the meantime
	return nil
}

// convertToBranch turns the replica's state into a branch. If that fails, the box stops. It runs on
// the Raft loop.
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

// remove releases a replica and deletes its files. It runs on the Raft loop.
func (lc *replicaLifecycle) remove(rep *replica) {
	lc.log.Info("replica ends", "shard", rep.Shard, "replica", rep.ID)
	lc.release(rep, func() {
		if err := errors.Join(rep.State.Close(), rep.RemoveFiles(), rep.removeNameIndex()); err != nil {
			lc.log.Warn("remove state", "shard", rep.Shard, "err", err)
		}
	})
}

// release forgets a replica and its log, and leaves the cleanup to its applier.
func (lc *replicaLifecycle) release(rep *replica, cleanup func()) {
	lc.replicas.remove(rep.Shard)
	lc.cfg.RaftLog.DeleteShard(rep.Shard)
	rep.applyQueue.put(cleanup)
	rep.setPhase(phaseEnded)
}

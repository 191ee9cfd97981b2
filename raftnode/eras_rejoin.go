package raftnode

import (
	"context"
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/replica/replicadir"
)

// ErrSoleVoter says that this box decides for the circle, alone: the others, who went on without it, come home to it.
var ErrSoleVoter = errors.New("this box decides for the circle")

// Rejoin is Node.Rejoin.
func (e *eraManager) Rejoin(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	e.peers.AddMembers(boxes)
	if already, err := e.checkRejoin(id); already || err != nil {
		return err
	}
	if err := e.stateTransfer.fetchPeerState(ctx, ident.CircleShard, boxes, id); err != nil {
		return err
	}
	return callOnAndAwait(ctx, e.loopQueue, func(done func(error)) { e.rejoinOnLoop(id, done) })
}

// checkRejoin tells whether the box has that place already, or why it cannot take it.
func (e *eraManager) checkRejoin(id ident.ReplicaID) (already bool, err error) {
	rep := e.replicas.get(ident.CircleShard)
	switch {
	case rep == nil:
		return false, ErrNoCircle
	case rep.ID == id: // its log was lost, and it found its place by itself
		return true, nil
	case id <= e.replicaDir.HighestUsedID(rep.Shard):
		return false, fmt.Errorf("replica %d: that number was used here", id)
	case rep.IsSoleVoter() && !rep.isLogLost():
		return false, ErrSoleVoter
	}
	return false, nil
}

// rejoinOnLoop moves the replica of the circle's shard to its new number; on the loop.
func (e *eraManager) rejoinOnLoop(id ident.ReplicaID, onDone func(error)) {
	if already, err := e.checkRejoin(id); already || err != nil {
		onDone(err)
		return
	}
	rep := e.replicas.get(ident.CircleShard)
	if rep.currentPhase() == phaseNoState {
		onDone(errors.New("the records of the circle are being healed"))
		return
	}
	steps := func() error { return replicadir.RunSteps(e.recovery.RejoinSteps(rep.Replica, id)) }
	e.lifecycle.endReplica(rep, endOptions{newID: id, steps: steps, stopOnError: rep.currentPhase() != phaseNoLog, onDone: func(err error) {
		if err == nil {
			e.log.Info("back in the circle", "replica", id)
			err = e.branches.open(rep.BranchPath())
		}
		onDone(err)
	}})
}

// ErrRestartRequired ends Run when the box must be started again: what it has to do next, it does
// before anything else moves.
var ErrRestartRequired = errors.New("the box begins anew")

// MergeInto is Node.MergeInto.
func (e *eraManager) MergeInto(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	old := e.replicas.get(ident.CircleShard)
	if old == nil {
		return ErrNoCircle
	}
	if old.failure() != nil {
		return fmt.Errorf("merge: %w", old.failure())
	}
	if err := e.stateTransfer.fetchForMerge(ctx, id, boxes); err != nil {
		return fmt.Errorf("merge: %w", err)
	}
	if err := e.recovery.ScheduleMerge(old.ID, id); err != nil {
		return fmt.Errorf("merge: %w", err)
	}
	e.log.Info("gives way", "replica", id)
	e.loopQueue.put(func() { e.loop.stopWith(ErrRestartRequired) })
	return nil
}

package raftnode

import (
	"context"
	"errors"
	"os"

	"redhen/provision/statedir"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/storage/kv"
)

// A space may continue in a new era while a replica of the old era also keeps running, because it
// was the only voter and was merely cut off. When its box learns of the new era, no other box may
// know its last commits. Its state therefore becomes a branch (branches.go). The data that only the
// branch has goes into the journal first, so that local readers never miss it.

// predatesEra reports whether the local state belongs to an earlier era than the given one. A
// replica that is waiting for its first state belongs to no era.
func (r *replica) predatesEra(era uint64) bool {
	m := r.Membership()
	return len(m.BoxByReplica) > 0 && m.Era < era
}

// leaveOldEra turns the local replica into a branch as soon as a state of the new era has been
// fetched for comparison. It runs on the Raft loop.
func (e *eraManager) leaveOldEra(g *raftGroup) {
	if g.memberStatus == statusBecomingBranch || g.memberStatus == statusDiverged {
		return
	}
	transition(&g.memberStatus, statusBecomingBranch)
	e.spawn(func(context.Context) {
		replicaCtx := g.localReplica.replicaCtx // a replica that replaces this one decides for itself
		for e.fetchNewerEraState(replicaCtx, g.localReplica) != nil {
			if !sleepCtx(replicaCtx, slowRetryDelay) {
				return
			}
		}
		e.loopQueue.put(func() { e.endAsBranch(g.localReplica) })
	})
}

// leaveOldEraWithoutLog is like leaveOldEra for a replica whose log is lost, which no box of its
// own era can readmit any more. Its state holds all that remains of its commits. It serves readers
// until a state of the new era has arrived.
func (e *eraManager) leaveOldEraWithoutLog(ctx context.Context, rep *replica) error {
	if !rep.predatesEra(e.circle.placedEra(rep.Shard)) {
		return errors.New("the circle's news is not here yet") // the local circle state would start the replica again
	}
	if err := e.fetchNewerEraState(ctx, rep); err != nil {
		return err
	}
	e.loopQueue.put(func() { e.endAsBranch(rep) })
	return nil
}

// fetchNewerEraState downloads a copy of the shard's state that belongs to a later era than the
// local replica.
func (e *eraManager) fetchNewerEraState(ctx context.Context, rep *replica) error {
	err := e.stateTransfer.fetchPeerState(ctx, rep.Shard, e.circle.holders(rep.Shard), 0)
	if err == nil {
		err = e.recovery.WithPeerState(rep.Shard, func(theirs *kv.Store) error {
			return theirs.View(func(r kv.Reader) error {
				m, err := confstate.ReadMembership(r)
				if err == nil && m.Era <= rep.Membership().Era {
					err = errors.New("it has not heard of the new era")
				}
				return err
			})
		})
	}
	if err != nil {
		e.log.Info("cannot compare yet", "shard", rep.Shard, "err", err)
	}
	return err
}

// endAsBranch ends the replica and turns its state into a branch. Until the last step, it changes
// nothing on disk that the next startup would not redo. It runs on the Raft loop.
func (e *eraManager) endAsBranch(rep *replica) {
	e.lifecycle.endReplica(rep, endReplicaOptions{disposition: dispositionBranch, finalFileSteps: func() error { return e.recovery.PrepareBranch(rep.Replica, rep.ID) }})
}

// compareAndLeave handles a replica that lost its placement while no other box was leading it. It
// removes the replica if the other boxes have everything that it has, and turns it into a branch
// otherwise. It runs on the Raft loop.
func (e *eraManager) compareAndLeave(g *raftGroup) {
	transition(&g.memberStatus, statusBecomingBranch)
	rep := g.localReplica
	e.spawn(func(context.Context) {
		for e.stateTransfer.fetchPeerState(rep.replicaCtx, rep.Shard, e.circle.holders(rep.Shard), 0) != nil {
			if !sleepCtx(rep.replicaCtx, slowRetryDelay) {
				return
			}
		}
		err := rep.checkContainedIn(e.replicaDir.ShardPath(rep.Shard, statedir.SuffixPeerState))
		e.loopQueue.put(func() {
			if err != nil || rep.LastLogPosition() != rep.AppliedPosition() {
				e.endAsBranch(rep)
			} else if e.loop.groupOf(rep) != nil {
				g.compareBeforeRemoval = false
				transition(&g.memberStatus, statusRemoved)
				_ = os.Remove(e.replicaDir.ShardPath(rep.Shard, statedir.SuffixPeerState)) // on error, the next startup removes the file
				e.hooks.reconcile()
			}
		})
	})
}

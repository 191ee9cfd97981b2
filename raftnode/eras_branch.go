package raftnode

import (
	"context"
	"errors"
	"os"

	"redhen/provision/statedir"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/storage/kv"
)

// A space may go on in a new era while a replica of the old one goes on, too: it voted alone, and was only cut
// off. When its box hears of the era, what it decided last may be known to nobody else. So its state becomes a
// branch (branches.go), and what only that has goes into the journal first, so that readers here never miss it.

// predatesEra reports whether the state here is of an earlier era. A replica that waits for its first state is of none.
func (r *replica) predatesEra(era uint64) bool {
	m := r.Members()
	return len(m.BoxByReplica) > 0 && m.Era < era
}

// leaveOldEra retires the replica here as soon as a state of the new era is there to compare with; on the loop.
func (e *eraManager) leaveOldEra(g *raftGroup) {
	if g.memberStatus == statusBecomingBranch || g.memberStatus == statusDiverged {
		return
	}
	transition(&g.memberStatus, statusBecomingBranch)
	e.spawn(func(context.Context) {
		replicaCtx := g.rep.replicaCtx // another replica in its place does as it must
		for e.fetchNewerEraState(replicaCtx, g.rep) != nil {
			if !sleepCtx(replicaCtx, slowRetryDelay) {
				return
			}
		}
		e.loopQueue.put(func() { e.endAsBranch(g.rep) })
	})
}

// leaveOldEraWithoutLog does the same with a replica whose log is lost: nobody of its era can give it a place any more. Its state
// has all that is left of what it decided; it serves readers until a state of the new era is here.
func (e *eraManager) leaveOldEraWithoutLog(ctx context.Context, rep *replica) error {
	if !rep.predatesEra(e.circle.placedEra(rep.Shard)) {
		return errors.New("the circle's news is not here yet") // by what is here, the replica would be begun again
	}
	if err := e.fetchNewerEraState(ctx, rep); err != nil {
		return err
	}
	e.loopQueue.put(func() { e.endAsBranch(rep) })
	return nil
}

// fetchNewerEraState brings a copy of a state that is in a later era than the replica here.
func (e *eraManager) fetchNewerEraState(ctx context.Context, rep *replica) error {
	err := e.stateTransfer.fetchPeerState(ctx, rep.Shard, e.circle.holders(rep.Shard), 0)
	if err == nil {
		err = e.recovery.WithPeerState(rep.Shard, func(theirs *kv.Store) error {
			return theirs.View(func(r kv.Reader) error {
				m, err := confstate.Read(r)
				if err == nil && m.Era <= rep.Members().Era {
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

// endAsBranch brings the replica to its end. Up to the last step nothing is changed on disk that the next start
// would not do again; on the loop.
func (e *eraManager) endAsBranch(rep *replica) {
	e.lifecycle.endReplica(rep, endOptions{disposition: dispositionBranch, steps: func() error { return e.recovery.PrepareBranch(rep.Replica, rep.ID) }})
}

// compareAndLeave gives a replica up when the others have all that it has, and makes it a branch otherwise; on the loop.
func (e *eraManager) compareAndLeave(g *raftGroup) {
	transition(&g.memberStatus, statusBecomingBranch)
	rep := g.rep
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
				_ = os.Remove(e.replicaDir.ShardPath(rep.Shard, statedir.SuffixPeerState)) // else the next start does
				e.hooks.reconcile()
			}
		})
	})
}

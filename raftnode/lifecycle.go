package raftnode

import (
	"context"
	"errors"
	"fmt"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/chunk"
)

// replicaLifecycle starts replicas and ends them (lifecycle_end.go). Higher-level components decide
// when.
type replicaLifecycle struct {
	core         *nodeCore
	loop         *raftLoop
	eventLog     *eventLogger
	branchMerger *branchMerger
}

// createAndWait creates a local replica and waits until it has started. The parameter first is the
// initial Raft membership if the replica creates the shard, and nil if it joins an existing one.
func (lc *replicaLifecycle) createAndWait(ctx context.Context, shard ident.ShardID, id ident.ReplicaID, first *confstate.Membership) error {
	return callOnQueueAndAwaitDone(ctx, lc.core.loopQueue, func(done func(error)) { done(lc.create(shard, id, first)) })
}

// create creates and starts a replica. It runs on the Raft loop.
func (lc *replicaLifecycle) create(shard ident.ShardID, id ident.ReplicaID, first *confstate.Membership) error {
	if lc.core.replicas.get(shard) != nil {
		return fmt.Errorf("shard %s: this box holds a replica already", shard)
	}
	if lc.core.cfg.RaftLog.IsDiskFull() { // fail early: creating a replica would wait for a write to the full log and block the Raft loop
		return fmt.Errorf("shard %s: %w", shard, chunk.ErrDiskFull)
	}
	if id <= lc.core.replicaDir.HighestUsedReplicaID(shard) {
		return lc.recreate(shard, id)
	}
	if err := lc.core.replicaDir.DiscardLog(shard); err != nil { // discard log entries left over from a replica that was removed earlier
		return err
	}
	if err := atomicfile.Remove(lc.core.replicaDir.ReplicaHandle(shard, id).StatePath + statedir.SuffixStateBackup); err != nil {
		return err
	}
	rep, err := lc.open(shard, id)
	if err != nil {
		return err
	}
	if first != nil {
		rep.createsShard = true
		err = rep.Bootstrap(*first)
	}
	if err == nil {
		err = lc.core.replicaDir.MarkReplicaIDUsed(shard, id)
	}
	if err != nil {
		return errors.Join(err, rep.StateStore.Close())
	}
	return lc.addAndStart(rep)
}

// recreate is like create for a replica ID that this box has used before, whose state file is gone.
// If the Raft log remains, the replica still knows how it voted, and continues under the same ID
// with a restored or fetched state. Without the log, it could vote twice in one term, so it never
// votes under that ID again.
func (lc *replicaLifecycle) recreate(shard ident.ShardID, id ident.ReplicaID) error {
	rep, err := lc.open(shard, id)
	if err != nil {
		return err
	}
	if !rep.currentPhase().needsRepair() && rep.AppliedIndex() == 0 {
		rep.setPhase(phaseLogLost)
		if err := rep.MarkLogLost(); err != nil {
			return errors.Join(err, rep.StateStore.Close())
		}
	}
	return lc.addAndStart(rep)
}

// open opens the files of a replica. If the shard's previous local replica had a corrupt state and
// downloaded other boxes' files to restore it from (pooledRestoreFiles), the method restores the
// state from those files and then deletes them.
func (lc *replicaLifecycle) open(shard ident.ShardID, id ident.ReplicaID) (*replica, error) {
	var pooled []string
	if before := lc.core.replicas.get(shard); before != nil {
		pooled, before.pooledRestoreFiles = before.pooledRestoreFiles, nil
		defer removeFiles(pooled)
	}
	files, found, err := lc.core.replicaDir.Open(shard, id, pooled)
	if err != nil {
		return nil, err
	}
	r := lc.replicaFromFiles(files, found)
	r.triedPooledRestore = pooled != nil
	return r, nil
}

// replicaFromFiles builds a replica from files that have been opened.
func (lc *replicaLifecycle) replicaFromFiles(files *replicadir.Replica, found replicadir.OpenResult) *replica {
	r := lc.newReplica(files)
	r.replicaCtx, r.cancelReplicaCtx = context.WithCancel(lc.core.lifetimeCtx)
	r.restoreErr, r.Applier.OnWrite = found.RestoreErr, r.onWriteApplied
	r.StateStore.OnDamage(r.fail)
	r.loadCatalogInfo()
	r.RaftLog.SetSnapshotFunc(r.snapshotForRaft)
	if found.SalvagedReplica != nil {
		r.salvagedState = lc.newReplica(found.SalvagedReplica)
		r.salvagedState.loadCatalogInfo()
		context.AfterFunc(r.replicaCtx, func() { found.SalvagedReplica.StateStore.Close() })
	}
	if found.WasStateRestored {
		lc.core.healthTracker.recordRepairs(r.Shard, repairCounts{states: 1})
	}
	switch {
	case found.IsLogLost:
		r.setPhase(phaseLogLost)
	case found.IsStateMissing:
		r.setPhase(phaseStateCorrupt)
	default:
		return r
	}
	lc.core.log.Error("shard stopped", "shard", r.Shard, "replica", r.ID, "err", r.failure())
	return r
}

// newReplica returns a replica that can be read once loadCatalogInfo has been called.
func (lc *replicaLifecycle) newReplica(files *replicadir.Replica) *replica {
	r := &replica{Replica: files, core: lc.core, loop: lc.loop, applyQueue: newWorkQueue(), changeCh: make(chan struct{})}
	r.missingChunks = newMissingChunks(r)
	return r
}

// addAndStart adds a replica to this box's set and starts it.
func (lc *replicaLifecycle) addAndStart(rep *replica) error {
	lc.core.replicas.put(rep)
	lc.core.log.Info("replica started", "shard", rep.Shard, "replica", rep.ID)
	return lc.start(rep)
}

// start starts running a replica. It is called on the Raft loop, or before the loop runs.
func (lc *replicaLifecycle) start(rep *replica) error {
	if rep.currentPhase().needsRepair() {
		lc.core.hooks.onNeedsRepair(rep)
		return nil
	}
	g, err := lc.loop.newGroup(rep)
	if err != nil {
		return err
	}
	lc.loop.groups[rep.Shard] = g
	rep.setPhase(phaseRunning)
	lc.eventLog.checkLossReport(rep)
	if voters := g.membership.Voters(); len(voters) == 1 && voters[0] == g.id {
		if err := g.rawNode.Campaign(); err != nil { // this replica is the only voter, so it need not wait for an election timeout
			return fmt.Errorf("start raft of shard %s: %w", rep.Shard, err)
		}
	} else if len(voters) > 0 && voters[0] == g.id && rep.AppliedIndex() == 1 {
		g.eagerCampaignTicks = raftElectionTicks
	}
	lc.core.spawn(rep.runApplier)
	if !rep.createsShard {
		rep.publishRaftStatus(g) // the tracker waits on its leaderChanged channel
		lc.core.catchUpTracker.beginIfNeeded(rep)
	}
	if rep.Shard != ident.CircleShard {
		lc.core.spawn(func(context.Context) { rep.missingChunks.run(rep.replicaCtx) })
		rep.missingChunks.wakeFetcher()
	}
	g.wake()
	return nil
}

// reopen reopens a replica whose state or log was found to be corrupt, or which may be restorable
// by now. It runs on the Raft loop.
func (lc *replicaLifecycle) reopen(rep *replica) {
	if rep.currentPhase() != phaseLogLost { // a replica whose log is lost must wait for a new replica ID, so reopening cannot help
		lc.endReplica(rep, endReplicaOptions{})
	}
}

// handleLostLog handles a replica whose log turns out, while Raft is running, to end before an
// entry that it acknowledged. The disk reported a flush that it had not done. Recovery then
// proceeds as if the loss had been found at startup. It runs on the Raft loop.
func (lc *replicaLifecycle) handleLostLog(g *raftGroup) {
	rep := g.localReplica
	rep.fail(ErrLogLost)
	if err := rep.MarkLogLost(); err != nil {
		lc.core.healthTracker.setError(g.shard, err)
	}
	lc.reopen(rep)
}

// removeFormerMember ends and deletes a replica that has been removed from its shard's Raft
// membership. The writes that this box accepted itself are not lost, because they are saved in the
// journal file, which is kept.
func (lc *replicaLifecycle) removeFormerMember(g *raftGroup) {
	if err := lc.core.replicaDir.MarkReplicaIDUsed(g.shard, g.id); err != nil {
		lc.core.healthTracker.setError(g.shard, err)
		return
	}
	if err := lc.core.recoverer.JournalOwnWrites(g.shard); err != nil {
		lc.core.healthTracker.setError(g.shard, err)
		return
	}
	lc.endReplica(g.localReplica, endReplicaOptions{disposition: dispositionDelete})
}

// removeIfNeverInitialized removes a replica that never received a state, because the circle now
// lists this box under another replica ID.
func (lc *replicaLifecycle) removeIfNeverInitialized(shard ident.ShardID, id ident.ReplicaID) {
	if g := lc.loop.groups[shard]; g != nil && g.id < id && g.localReplica.AppliedIndex() == 0 {
		lc.removeFormerMember(g)
	}
}

package replicadir

import (
	"errors"
	"fmt"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/kv"
)

// OpenResult describes the condition in which [Folder.Open] found a replica. Raft may run only on a
// replica that has both its state and its log.
type OpenResult struct {
	IsStateMissing bool // the state is empty and must be fetched from another box
	IsLogLost      bool // the raft log is lost, so the replica does not know what it voted for or acknowledged

	WasStateRestored bool     // the damaged state was rebuilt from local data without loss
	RestoreErr       error    // why a damaged state could not be restored from local data
	SalvagedReplica  *Replica // readable part of a damaged state, in an unlinked file, or nil; caller closes its State
}

// replicaOpener holds a replica while it is being opened.
type replicaOpener struct {
	*Replica
	OpenResult
	peerDamagedStateFiles []string
	openStore             func(path string) (*kv.Store, error) // kv.Open or kv.OpenLazy
}

// Open opens a replica, or creates an empty one. It restores a damaged state, and completes
// operations that a power cut interrupted.
//
// peerFiles is nil unless no box has an intact state of the shard. In that case it lists the
// damaged state files of all other boxes, which are also used to restore the state.
func (f *Folder) Open(shard ident.ShardID, id ident.ReplicaID, peerFiles []string) (*Replica, OpenResult, error) {
	return f.openReplica(&replicaOpener{Replica: f.ReplicaHandle(shard, id), peerDamagedStateFiles: peerFiles, openStore: kv.Open})
}

// OpenLazy is the variant of [Folder.Open] for startup. If the replica belongs to a space and needs
// no recovery, OpenLazy does not read all of a large state file (see [kv.OpenLazy]).
func (f *Folder) OpenLazy(shard ident.ShardID, id ident.ReplicaID) (*Replica, OpenResult, error) {
	if shard == ident.CircleShard {
		return f.Open(shard, id, nil)
	}
	r, result, err := f.openReplica(&replicaOpener{Replica: f.ReplicaHandle(shard, id), openStore: kv.OpenLazy})
	if err == nil && !r.StateStore.IsFullyVerified() && (result.IsLogLost || result.IsStateMissing || r.Membership().ReplicaOnBox(f.Box) > id) {
		r.StateStore.Close() // there is nothing to flush
	} else if !errors.Is(err, kv.ErrDamaged) {
		return r, result, err
	}
	return f.Open(shard, id, nil)
}

func (f *Folder) openReplica(r *replicaOpener) (*Replica, OpenResult, error) {
	r.RaftLog = f.RaftLog.ShardStorage(r.Shard)
	err := RunSteps([]func() error{r.openState, r.loadMembership, r.reconcileLog})
	if err == nil && r.IsLogLost {
		err = r.MarkLogLost()
	}
	if err == nil {
		return r.Replica, r.OpenResult, nil
	}
	for _, replica := range []*Replica{r.Replica, r.SalvagedReplica} {
		if replica != nil && replica.StateStore != nil {
			replica.StateStore.Close()
		}
	}
	return nil, OpenResult{}, fmt.Errorf("shard %s: %w", r.Shard, err)
}

// openState opens the state file. If the file is damaged or missing, the method restores it from
// local data. If that fails, the replica gets an empty state and IsStateMissing is set.
func (r *replicaOpener) openState() (err error) {
	missing := !FileExists(r.StatePath) && (r.ID <= r.folder.HighestUsedReplicaID(r.Shard) || r.LastLogPosition().Index > 0)
	cause := errors.New("state file is missing")
	if !missing {
		if r.StateStore, cause = r.openStore(r.StatePath); cause == nil {
			cause = r.closeStateIfRolledBack()
		}
		if !errors.Is(cause, kv.ErrDamaged) {
			return cause
		}
	}
	r.folder.Logger.Error("state file damaged", "shard", r.Shard, "err", cause)
	claimed := unverifiedAppliedPosition(r.StatePath)
	if FileExists(r.StatePath) {
		if err := atomicfile.Rename(r.StatePath, statedir.QuarantinePath(r.StatePath, r.folder.Now())); err != nil {
			return err
		}
	}
	if r.RestoreErr = r.restoreState(claimed); r.RestoreErr != nil {
		r.folder.Logger.Warn("cannot restore state", "shard", r.Shard, "err", r.RestoreErr)
	}
	if r.StateStore, err = kv.Open(r.StatePath); err != nil {
		return err
	}
	if r.AppliedIndex() == 0 {
		r.IsStateMissing = true
	} else {
		r.replayCommitted(claimed)
	}
	return nil
}

// closeStateIfRolledBack closes the state and returns [kv.ErrDamaged] if the state file has been rolled
// back, that is, if the raft log, the backup copy or a marker file shows that a later state once
// existed. If the rolled-back state is empty, the method also removes its file.
func (r *Replica) closeStateIfRolledBack() error {
	at, backup := r.AppliedPosition(), unverifiedAppliedPosition(r.backupPath())
	switch {
	case at.Index == 0 && (!r.logReachesBackTo(0) || backup.Index > 0 || r.isMarkedLogLost()):
		return errors.Join(fmt.Errorf("%w: it is empty", kv.ErrDamaged), r.StateStore.Close(), atomicfile.Remove(r.StatePath))
	case r.isMarkedLogLost() || r.hasResetMarker(at.Index): // the log is lost or being reset, so it cannot show that the state is outdated
	case !r.logReachesBackTo(at.Index), backup.Index > at.Index && r.logHasEntry(backup):
		return errors.Join(fmt.Errorf("%w: it was rolled back to entry %d", kv.ErrDamaged, at.Index), r.StateStore.Close())
	}
	return nil
}

// reconcileLog checks that the raft log continues the state. It completes a log reset that a power
// cut interrupted, where the state already has its new index and the log does not. It records any
// other mismatch in the [OpenResult]:
//
//   - A log that ends before the state has lost acknowledged entries and votes, so the replica must
//     not continue. The same holds permanently for a replica that was marked this way earlier, or
//     that has lost both its log and its state.
//   - A state that ends before the log begins is not the state that the log continues. This happens
//     if the state was quarantined and the power failed before another house sent a new one.
func (r *replicaOpener) reconcileLog() error {
	index, term := r.StateStore.AppliedPosition()
	first, err := r.RaftLog.FirstIndex()
	if err != nil {
		return err
	}
	last, err := r.RaftLog.LastIndex()
	if err != nil {
		return err
	}
	switch {
	case r.isMarkedLogLost(), r.IsStateMissing && last == 0:
		r.IsLogLost = true
		return nil
	case r.IsStateMissing:
		return nil
	case index+1 < first:
		r.IsStateMissing = true
		return nil
	case !r.LogContinuesState():
		if !r.hasResetMarker(index) {
			r.IsLogLost = true
			return nil
		}
		if err := r.StateStore.Flush(); err != nil { // the new log cannot replace the redo log
			return err
		}
		if err := r.resetLog(index, term, r.Membership().RaftConf); err != nil {
			return err
		}
	}
	r.RaftLog.RaiseCommitIndex(index)
	return r.FinishLogReset()
}

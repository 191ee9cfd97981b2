package replicadir

import (
	"errors"
	"fmt"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/kv"
)

// OpenResult is how Open found a replica. Raft may run only on one that lacks neither state nor log.
type OpenResult struct {
	StateMissing bool // its state is empty, and has to come from another box
	LogLost      bool // it does not know what it has promised

	StateRestored   bool     // the state was damaged, and nothing of it is lost
	RestoreErr      error    // why what this box has of a damaged state could not be used
	SalvagedReplica *Replica // what could be read of it, in a file without a name; nil: nothing. The caller closes its State
}

// replicaOpener is a replica while it is opened.
type replicaOpener struct {
	*Replica
	OpenResult
	peerFiles []string
	openStore func(path string) (*kv.Store, error) // kv.Open or kv.OpenLazy
}

// Open opens a replica, or makes an empty one. It restores a damaged state, and finishes what a power cut has left half done.
// Pooled is nil unless no box has a good state of the shard. Then it is the damaged files of all others, which are read, too.
func (f *Folder) Open(shard ident.ShardID, id ident.ReplicaID, peerFiles []string) (*Replica, OpenResult, error) {
	return f.openReplica(&replicaOpener{Replica: f.Replica(shard, id), peerFiles: peerFiles, openStore: kv.Open})
}

// OpenLazy is Open for a start. It does not read all of a space's large state (kv.OpenLazy), if the replica just goes on.
func (f *Folder) OpenLazy(shard ident.ShardID, id ident.ReplicaID) (*Replica, OpenResult, error) {
	if shard == ident.CircleShard {
		return f.Open(shard, id, nil)
	}
	r, result, err := f.openReplica(&replicaOpener{Replica: f.Replica(shard, id), openStore: kv.OpenLazy})
	if err == nil && !r.State.IsFullyVerified() && (result.LogLost || result.StateMissing || r.Members().ReplicaOnBox(f.Box) > id) {
		r.State.Close() // nothing waits to be written
	} else if !errors.Is(err, kv.ErrDamaged) {
		return r, result, err
	}
	return f.Open(shard, id, nil)
}

func (f *Folder) openReplica(r *replicaOpener) (*Replica, OpenResult, error) {
	r.Log = f.Log.ShardStorage(r.Shard)
	err := RunSteps([]func() error{r.openState, r.loadMembers, r.reconcileLog})
	if err == nil && r.LogLost {
		err = r.MarkLogLost()
	}
	if err == nil {
		return r.Replica, r.OpenResult, nil
	}
	for _, replica := range []*Replica{r.Replica, r.SalvagedReplica} {
		if replica != nil && replica.State != nil {
			replica.State.Close()
		}
	}
	return nil, OpenResult{}, fmt.Errorf("shard %s: %w", r.Shard, err)
}

// openState opens the state file, or what takes its place. A replica that gets none is stateless, with an empty one.
func (r *replicaOpener) openState() (err error) {
	missing := !FileExists(r.Path) && (r.ID <= r.folder.HighestUsedID(r.Shard) || r.LastLogPosition().Index > 0)
	cause := errors.New("it is missing")
	if !missing {
		if r.State, cause = r.openStore(r.Path); cause == nil {
			cause = r.closeIfOutdated()
		}
		if !errors.Is(cause, kv.ErrDamaged) {
			return cause
		}
	}
	r.folder.Logger.Error("state file damaged", "shard", r.Shard, "err", cause)
	claimed := claimedPosition(r.Path)
	if FileExists(r.Path) {
		if err := atomicfile.Rename(r.Path, statedir.QuarantinePath(r.Path, r.folder.Now())); err != nil {
			return err
		}
	}
	if r.RestoreErr = r.restoreState(claimed); r.RestoreErr != nil {
		r.folder.Logger.Warn("restore state", "shard", r.Shard, "err", r.RestoreErr)
	}
	if r.State, err = kv.Open(r.Path); err != nil {
		return err
	}
	if r.AppliedIndex() == 0 {
		r.StateMissing = true
	} else {
		r.replayCommitted(claimed)
	}
	return nil
}

// closeIfOutdated closes a state of which the log or the files beside it know that there was a later one, and returns
// kv.ErrDamaged. An empty one is removed.
func (r *Replica) closeIfOutdated() error {
	at, backup := r.AppliedPosition(), claimedPosition(r.backupPath())
	switch {
	case at.Index == 0 && (!r.logReachesBackTo(0) || backup.Index > 0 || r.isMarkedLogLost()):
		return errors.Join(fmt.Errorf("%w: it is empty", kv.ErrDamaged), r.State.Close(), atomicfile.Remove(r.Path))
	case r.isMarkedLogLost() || r.hasResetMarker(at.Index): // the log says nothing of it
	case !r.logReachesBackTo(at.Index), backup.Index > at.Index && r.logHasEntry(backup):
		return errors.Join(fmt.Errorf("%w: it is back at entry %d", kv.ErrDamaged, at.Index), r.State.Close())
	}
	return nil
}

// reconcileLog goes on with a reset of the log that a power cut may have ended: the
// state has its new first index, the log not yet. It says what is wrong otherwise:
//
//   - A log that ends before the state has lost what it promised, and its votes with
//     it: the replica must not go on. So it is, for ever, with one that was found so
//     earlier, or whose log and state are both gone.
//   - A state that ends before the log begins is not the one that the log continues
//     (it was set aside as damaged, and a power cut came before another house sent one).
func (r *replicaOpener) reconcileLog() error {
	index, term := r.State.Applied()
	first, err := r.Log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := r.Log.LastIndex()
	if err != nil {
		return err
	}
	switch {
	case r.isMarkedLogLost(), r.StateMissing && last == 0:
		r.LogLost = true
		return nil
	case r.StateMissing:
		return nil
	case index+1 < first:
		r.StateMissing = true
		return nil
	case !r.LogContinuesState():
		if !r.hasResetMarker(index) {
			r.LogLost = true
			return nil
		}
		if err := r.resetLog(index, term, r.Members().RaftConf); err != nil {
			return err
		}
	}
	r.Log.RaiseCommitIndex(r.State.DurableIndex())
	return r.FinishLogReset()
}

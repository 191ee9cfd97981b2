package replicadir

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/raftlog"
)

// Replica is the files of one replica. One goroutine at a time may change it, and any number read.
type Replica struct {
	Shard   ident.ShardID
	ID      ident.ReplicaID
	Path    string           // of the state; its notes have endings behind that
	State   *kv.Store        // nil until it is opened
	Log     *raftlog.Storage // the same
	Applier entry.Applier

	folder  *Folder
	members atomic.Pointer[confstate.Membership]
}

// OpenWithoutRepair opens the files as they are, and mends nothing; Folder.Open does. The log is there after an error, too.
func (r *Replica) OpenWithoutRepair() (err error) {
	r.Log = r.folder.Log.ShardStorage(r.Shard)
	if r.State, err = kv.Open(r.Path); err != nil {
		return err
	}
	if err := r.loadMembers(); err != nil {
		return errors.Join(err, r.State.Close())
	}
	return nil
}

// WithState returns a replica with this one's log and another state, which its caller closes.
func (r *Replica) WithState(state *kv.Store) (*Replica, error) {
	o := r.folder.Replica(r.Shard, r.ID)
	o.Log, o.State = r.Log, state
	return o, o.loadMembers()
}

func (r *Replica) loadMembers() error {
	return r.State.View(func(rd kv.Reader) error {
		m, err := confstate.Read(rd)
		r.members.Store(&m)
		return err
	})
}

// Members returns the membership after the last entry that was applied. Nobody changes it.
func (r *Replica) Members() *confstate.Membership { return r.members.Load() }

// AppliedIndex returns the index of that entry.
func (r *Replica) AppliedIndex() uint64 { return r.AppliedPosition().Index }

// AppliedPosition returns its position.
func (r *Replica) AppliedPosition() (end entry.Position) {
	end.Index, end.Term = r.State.Applied()
	return end
}

// LastLogPosition returns the position of the last entry of the log.
func (r *Replica) LastLogPosition() (end entry.Position) {
	end.Index, _ = r.Log.LastIndex()
	end.Term = r.termAt(end.Index)
	return end
}

// termAt returns the term of an entry of the log, that of the state's own when the
// log has forgotten it.
func (r *Replica) termAt(index uint64) uint64 {
	term, err := r.Log.Term(index)
	if err != nil {
		_, term = r.State.Applied()
	}
	return term
}

// LogContinuesState reports whether the log here joins the state: it has the state's last entry, or begins right behind it.
func (r *Replica) LogContinuesState() bool {
	index, term := r.State.Applied()
	first, err := r.Log.FirstIndex()
	last, err2 := r.Log.LastIndex()
	return errors.Join(err, err2) == nil && first <= index+1 && last >= index && r.termAt(index) == term
}

// IsSoleVoter reports whether the replica is the only voter, by what it has applied.
func (r *Replica) IsSoleVoter() bool { return r.Members().IsSoleVoter(r.ID) }

// ForEachUnappliedEntry calls fn with the entries of the log beyond the state, in order.
func (r *Replica) ForEachUnappliedEntry(fn func(*pb.Entry) error) error {
	return r.ForEachEntry(r.AppliedIndex()+1, fn)
}

// ForEachEntry calls fn with the entries of the log from an index on, in order.
func (r *Replica) ForEachEntry(next uint64, fn func(*pb.Entry) error) error {
	last, err := r.Log.LastIndex()
	if err != nil {
		return err
	}
	for next <= last {
		entries, err := r.Log.Entries(next, last+1, entry.MaxSize)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if err := fn(e); err != nil {
				return fmt.Errorf("entry %d: %w", e.GetIndex(), err)
			}
		}
		next += uint64(len(entries))
	}
	return nil
}

// BranchPath is where the state lies once it has become a branch.
func (r *Replica) BranchPath() string {
	return strings.TrimSuffix(r.Path, statedir.SuffixDB) + statedir.SuffixBranch
}

// ConvertToBranch closes the state, and makes it a branch.
func (r *Replica) ConvertToBranch() error {
	if err := errors.Join(r.folder.MarkIDUsed(r.Shard, r.ID), r.State.Close()); err != nil {
		return err
	}
	return errors.Join(atomicfile.Remove(r.backupPath()), atomicfile.Rename(r.Path, r.BranchPath()), atomicfile.Remove(r.logLostMarkerPath()))
}

// RemoveFiles removes a closed state with its notes.
func (r *Replica) RemoveFiles() error {
	files, err := statedir.Glob(r.Path + "*")
	for _, f := range files {
		err = errors.Join(err, atomicfile.Remove(f))
	}
	return err
}

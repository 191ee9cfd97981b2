package replicadir

import (
	"errors"
	"fmt"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/kv"
)

// Condition is how Open found a replica. Raft may run only on one that lacks neither state nor log.
type Condition struct {
	Stateless bool // its state is empty, and has to come from another box
	Logless   bool // it does not know what it has promised

	Restored   bool     // the state was damaged, and nothing of it is lost
	Unrestored error    // why what this box has of a damaged state could not be used
	StandIn    *Replica // what could be read of it, in a file without a name; nil: nothing. The caller closes its State
}

// opening is a replica while it is opened.
type opening struct {
	*Replica
	Condition
	pooled []string
	open   func(path string) (*kv.Store, error) // kv.Open or kv.Resume
}

// Open opens a replica, or makes an empty one. It restores a damaged state, and finishes what a power cut has left half done.
// Pooled is nil unless no box has a good state of the shard. Then it is the damaged files of all others, which are read, too.
func (f *Folder) Open(shard ident.ShardID, id ident.ReplicaID, pooled []string) (*Replica, Condition, error) {
	return f.open(&opening{Replica: f.Replica(shard, id), pooled: pooled, open: kv.Open})
}

// Resume is Open for a start. It does not read all of a space's large state (kv.Resume), if the replica just goes on.
func (f *Folder) Resume(shard ident.ShardID, id ident.ReplicaID) (*Replica, Condition, error) {
	if shard == ident.CircleShard {
		return f.Open(shard, id, nil)
	}
	r, found, err := f.open(&opening{Replica: f.Replica(shard, id), open: kv.Resume})
	if err == nil && !r.State.Checked() && (found.Logless || found.Stateless || r.Members().ReplicaOf(f.Box) > id) {
		r.State.Close() // nothing waits to be written
	} else if !errors.Is(err, kv.ErrDamaged) {
		return r, found, err
	}
	return f.Open(shard, id, nil)
}

func (f *Folder) open(r *opening) (*Replica, Condition, error) {
	r.Log = f.Log.Shard(r.Shard)
	err := InOrder([]func() error{r.openState, r.loadMembers, r.catchUpLog})
	if err == nil && r.Logless {
		err = r.NoteLost()
	}
	if err == nil {
		return r.Replica, r.Condition, nil
	}
	for _, open := range []*Replica{r.Replica, r.StandIn} {
		if open != nil && open.State != nil {
			open.State.Close()
		}
	}
	return nil, Condition{}, fmt.Errorf("shard %s: %w", r.Shard, err)
}

// openState opens the state file, or what takes its place. A replica that gets none is stateless, with an empty one.
func (r *opening) openState() (err error) {
	missing := !Exists(r.Path) && (r.ID <= r.folder.Used(r.Shard) || r.LogEnd().Index > 0)
	why := errors.New("it is missing")
	if !missing {
		if r.State, why = r.open(r.Path); why == nil {
			why = r.closeIfOld()
		}
		if !errors.Is(why, kv.ErrDamaged) {
			return why
		}
	}
	r.folder.Logger.Error("state file damaged", "shard", r.Shard, "err", why)
	had := claimedEnd(r.Path)
	if Exists(r.Path) {
		if err := atomicfile.Rename(r.Path, statedir.AsideName(r.Path, r.folder.Now())); err != nil {
			return err
		}
	}
	if r.Unrestored = r.restore(had); r.Unrestored != nil {
		r.folder.Logger.Warn("restore state", "shard", r.Shard, "err", r.Unrestored)
	}
	if r.State, err = kv.Open(r.Path); err != nil {
		return err
	}
	if r.Applied() == 0 {
		r.Stateless = true
	} else {
		r.replay(had)
	}
	return nil
}

// closeIfOld closes a state of which the log or the files beside it know that there was a later one, and returns
// kv.ErrDamaged. An empty one is removed.
func (r *Replica) closeIfOld() error {
	at, second := r.StateEnd(), claimedEnd(r.secondPath())
	switch {
	case at.Index == 0 && (!r.logReaches(0) || second.Index > 0 || r.notedLost()):
		return errors.Join(fmt.Errorf("%w: it is empty", kv.ErrDamaged), r.State.Close(), atomicfile.Remove(r.Path))
	case r.notedLost() || r.resetting(at.Index): // the log says nothing of it
	case !r.logReaches(at.Index), second.Index > at.Index && r.logHas(second):
		return errors.Join(fmt.Errorf("%w: it is back at entry %d", kv.ErrDamaged, at.Index), r.State.Close())
	}
	return nil
}

// catchUpLog goes on with a reset of the log that a power cut may have ended: the
// state has its new first index, the log not yet. It says what is wrong otherwise:
//
//   - A log that ends before the state has lost what it promised, and its votes with
//     it: the replica must not go on. So it is, for ever, with one that was found so
//     earlier, or whose log and state are both gone.
//   - A state that ends before the log begins is not the one that the log continues
//     (it was set aside as damaged, and a power cut came before another house sent one).
func (r *opening) catchUpLog() error {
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
	case r.notedLost(), r.Stateless && last == 0:
		r.Logless = true
		return nil
	case r.Stateless:
		return nil
	case index+1 < first:
		r.Stateless = true
		return nil
	case !r.LogGoesOn():
		if !r.resetting(index) {
			r.Logless = true
			return nil
		}
		if err := r.resetLog(index, term, r.Members().Conf); err != nil {
			return err
		}
	}
	r.Log.SetCommitted(r.State.Durable())
	return r.Installed()
}

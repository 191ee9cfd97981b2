package replicadir

import (
	"errors"
	"os"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/storage/kv"
)

// A state that is damaged, missing or old is set aside, and restored from what this box has: the second copy; else
// a log that was never cut; else what can be read of both files. The log brings each up to date. Where that does not
// give the very state, loss.go goes on. Every step can be done again.

// claimedEnd returns where a state file says that it ends, zero when it does not say.
func claimedEnd(path string) (at entry.Position) {
	at.Index, at.Term = kv.Peek(path)
	return at
}

// asideIsAhead reports whether the state that was set aside last, perhaps by an earlier try, has more than the log.
func (r *Replica) asideIsAhead() bool {
	asides := r.Damaged()
	if len(asides) == 0 {
		return false
	}
	at := claimedEnd(asides[0])
	return at.Index > r.LogEnd().Index && !r.logDenies(at)
}

// logReaches reports whether nothing behind an index was cut from the log.
func (r *Replica) logReaches(index uint64) bool {
	first, err := r.Log.FirstIndex()
	return err == nil && first <= index+1
}

// logHas reports whether the log has an entry, or begins right behind it. Then a state that ends with it is of
// this lineage, unless a card forgot; that is found when states are compared.
func (r *Replica) logHas(at entry.Position) bool {
	term, err := r.Log.Term(at.Index)
	return err == nil && at.Index > 0 && term == at.Term
}

// logDenies reports whether the log has another entry at that place, or before it one of a later term.
func (r *Replica) logDenies(at entry.Position) bool {
	term, err := r.Log.Term(min(at.Index, r.LogEnd().Index))
	return err == nil && !r.resetting(at.Index) && (term > at.Term || term < at.Term && at.Index <= r.LogEnd().Index)
}

// Damaged returns the damaged states of this replica that were set aside, the last one first.
func (r *Replica) Damaged() []string {
	paths, _ := statedir.Glob(r.Path + statedir.DotDamaged + "*") // the pattern is right
	slices.Reverse(paths)
	return paths
}

// DropDamaged removes all but the last so many of them; none while they may have what a note calls lost.
func (r *Replica) DropDamaged(keep int) (err error) {
	paths := r.Damaged()
	if len(paths) <= keep || Exists(r.folder.ShardPath(r.Shard, statedir.DotLoss)) {
		return nil
	}
	for _, path := range paths[keep:] {
		err = errors.Join(err, atomicfile.Remove(path))
	}
	return err
}

// restore puts a file in the place of the state, if it can. Had is where that said it was.
func (r *opening) restore(had entry.Position) error {
	logWhole := had.Index <= r.LogEnd().Index && !r.asideIsAhead()
	if logWhole && r.logHas(verified(r.secondPath())) {
		return r.restored(r.secondPath(), "second copy") // which takes no room
	}
	path := r.Path + statedir.DotSnapshot + "salvaged" // a start removes it
	defer os.Remove(path)
	first, err := r.firstMembers()
	if err != nil {
		return err
	}
	if logWhole && first != nil && r.logHas(entry.Position{Index: 1, Term: 1}) {
		if err := writeFirst(path, *first); err != nil {
			return err
		}
		return r.restored(path, "log")
	}
	from := slices.DeleteFunc(slices.Concat(r.Damaged(), []string{r.secondPath()}, r.pooled), func(p string) bool { return r.logDenies(claimedEnd(p)) })
	got, err := kv.Salvage(path, func(index, term uint64) bool { return logWhole && r.logHas(entry.Position{Index: index, Term: term}) }, from...)
	at := entry.Position{Index: got.Index, Term: got.Term}
	switch {
	case err != nil:
		return err
	case !got.Exact || at.Index == 0 || !r.logReaches(at.Index) || r.logDenies(at):
		return r.restoreInPart(path)
	case at != had && !(logWhole && r.logHas(at)) && len(r.folder.Circle.Others()) == 0: // nothing tells what came behind it
		return InOrder([]func() error{func() error { return r.noteLoss(nil) }, func() error { return atomicfile.Rename(path, r.Path) }})
	}
	return r.restored(path, "what could be read")
}

// restored puts a file in the place of the state with which nothing is lost.
func (r *opening) restored(path, from string) error {
	if err := atomicfile.Rename(path, r.Path); err != nil {
		return err
	}
	r.folder.Logger.Info("state restored", "shard", r.Shard, "from", from)
	r.Restored = true
	return r.DropDamaged(1)
}

// verified returns where a state file ends, zero unless it is whole.
func verified(path string) (at entry.Position) {
	if !Exists(path) {
		return at
	}
	if s, err := kv.Open(path); err == nil {
		defer s.Close()
		at.Index, at.Term = s.Applied()
	}
	return at
}

// firstMembers returns the membership with which this replica began its shard, nil when it did not.
func (r *Replica) firstMembers() (*confstate.Set, error) {
	first := []placement.Replica{{ID: 1, Box: r.folder.Box, Role: placement.Voter}}
	if r.Shard != ident.CircleShard {
		first = nil
		err := r.folder.Circle.Directory(func(v circlestate.View) error {
			s, _ := v.Space(r.Shard)
			first = s.First
			return nil
		})
		if errors.Is(err, kv.ErrClosed) { // the circle's records are being restored, too
			return nil, err
		}
	}
	return confstate.First(first, r.ID), nil
}

// writeFirst writes the state with which a shard began.
func writeFirst(path string, m confstate.Set) error {
	os.Remove(path)
	s, err := kv.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(s.Apply(1, 1, m.Write), s.Close())
}

// replay applies what is known to be committed before anybody looks, and before anybody is told of writes: what those
// entries name may have gone as garbage since. What goes wrong here, the applier meets again.
func (r *Replica) replay(had entry.Position) {
	if r.logHas(had) {
		r.Log.SetCommitted(had.Index)
	}
	hs, _, _ := r.Log.InitialState() // without it nothing is committed
	o, err := r.Over(r.State)
	if err != nil || !r.logHas(r.StateEnd()) {
		return
	}
	err = o.Tail(func(e *pb.Entry) (err error) {
		if e.GetIndex() <= hs.GetCommit() || o.VotesAlone() && o.Applied()+1 == e.GetIndex() {
			// mutant: go back to the second copy without the log
			_, _, err = o.Apply(e)
		}
		return err
	})
	if err = errors.Join(err, r.State.Flush()); err != nil {
		r.folder.Logger.Warn("replay log", "shard", r.Shard, "err", err)
	}
}

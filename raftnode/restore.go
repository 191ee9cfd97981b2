package raftnode

import (
	"errors"
	"fmt"
	"os"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/raftnode/directory"
	"redhen/raftnode/kv"
	"redhen/raftnode/member"
	"redhen/raftnode/placement"
)

// A state that is damaged, missing or old is set aside, and restored from what this box has: the second copy; else
// a log that was never cut; else what can be read of both files. The log brings each up to date. Where that does not
// give the very state, loss.go goes on. Every step can be done again.

// openState opens the state file, or what takes its place. A replica that gets none is stateless, with an empty one.
func (r *replica) openState() (err error) {
	missing := !fileThere(r.path) && (r.id <= r.n.usedNumber(r.shard) || r.logEnd().Index > 0)
	why := errors.New("it is missing")
	if !missing {
		if r.state, why = kv.Open(r.path); why == nil {
			why = r.closeIfOld()
		}
		if !errors.Is(why, kv.ErrDamaged) {
			return why
		}
	}
	r.n.log.Error("state file damaged", "shard", r.shard, "err", why)
	had := claimedEnd(r.path)
	if fileThere(r.path) {
		if _, err := setAside(r.path, r.n.now()); err != nil {
			return err
		}
	}
	if before := r.n.replica(r.shard); before != nil {
		r.pooled, before.gathered = before.gathered, nil
		defer removeFiles(r.pooled)
	}
	if r.unrestored = r.restore(had); r.unrestored != nil {
		r.n.log.Warn("restore state", "shard", r.shard, "err", r.unrestored)
	}
	if r.state, err = kv.Open(r.path); err != nil {
		return err
	}
	if appliedIndex(r.state) == 0 {
		r.enter(stateless)
	} else {
		r.replay(had)
	}
	return nil
}

// closeIfOld closes a state of which the log or the files beside it know that there was a later one, and returns
// kv.ErrDamaged. An empty one is removed.
func (r *replica) closeIfOld() error {
	at, second := stateEnd(r), claimedEnd(r.secondPath())
	switch {
	case at.Index == 0 && (!r.logReaches(0) || second.Index > 0 || r.notedLost()):
		return errors.Join(fmt.Errorf("%w: it is empty", kv.ErrDamaged), r.state.Close(), onefile.Remove(r.path))
	case r.notedLost() || r.resetting(at.Index): // the log says nothing of it
	case !r.logReaches(at.Index), second.Index > at.Index && r.logHas(second):
		return errors.Join(fmt.Errorf("%w: it is back at entry %d", kv.ErrDamaged, at.Index), r.state.Close())
	}
	return nil
}

// leaveSecond sets the second copy aside when an empty state gets another number. It restored nothing, and
// beside it the state would look emptied again under each new number.
func (r *replica) leaveSecond() error {
	if appliedIndex(r.state) > 0 || !fileThere(r.secondPath()) {
		return nil
	}
	return onefile.Rename(r.secondPath(), statedir.AsideName(r.path, r.n.now()))
}

// claimedEnd returns where a state file says that it ends, zero when it does not say.
func claimedEnd(path string) (at logEnd) {
	at.Index, at.Term = kv.Peek(path)
	return at
}

// asideIsAhead reports whether the state that was set aside last, perhaps by an earlier try, has more than the log.
func (r *replica) asideIsAhead() bool {
	asides := r.asides()
	if len(asides) == 0 {
		return false
	}
	at := claimedEnd(asides[0])
	return at.Index > r.logEnd().Index && !r.logDenies(at)
}

// logReaches reports whether nothing behind an index was cut from the log.
func (r *replica) logReaches(index uint64) bool {
	first, err := r.log.FirstIndex()
	return err == nil && first <= index+1
}

// logHas reports whether the log has an entry, or begins right behind it. Then a state that ends with it is of
// this lineage: no term of a shard has two leaders.
func (r *replica) logHas(at logEnd) bool {
	term, err := r.log.Term(at.Index)
	return err == nil && at.Index > 0 && term == at.Term
}

// logDenies reports whether the log has another entry at that place, or before it one of a later term.
func (r *replica) logDenies(at logEnd) bool {
	term, err := r.log.Term(min(at.Index, r.logEnd().Index))
	return err == nil && !r.resetting(at.Index) && (term > at.Term || term < at.Term && at.Index <= r.logEnd().Index)
}

// asides returns the states of this replica that were set aside, the last one first.
func (r *replica) asides() []string {
	paths, _ := statedir.Glob(r.path + statedir.DotDamaged + "*") // the pattern is right
	slices.Reverse(paths)
	return paths
}

// dropAsides removes all but the last so many of them; none while they may have what a note calls lost.
func (r *replica) dropAsides(keep int) (err error) {
	paths := r.asides()
	if len(paths) <= keep || fileThere(r.n.lossPath(r.shard)) {
		return nil
	}
	for _, path := range paths[keep:] {
		err = errors.Join(err, onefile.Remove(path))
	}
	return err
}

// restore puts a file in the place of the state, if it can. Had is where that said it was.
func (r *replica) restore(had logEnd) error {
	logWhole := had.Index <= r.logEnd().Index && !r.asideIsAhead()
	if logWhole && r.logHas(verified(r.secondPath())) {
		return r.restored(r.secondPath(), "second copy") // which takes no room
	}
	path := r.path + statedir.DotSnapshot + "salvaged" // a start removes it
	defer os.Remove(path)
	first, err := r.firstMembers()
	if err != nil {
		return err
	}
	if logWhole && first != nil && r.logHas(logEnd{Index: 1, Term: 1}) {
		if err := writeFirst(path, *first); err != nil {
			return err
		}
		return r.restored(path, "log")
	}
	from := slices.DeleteFunc(slices.Concat(r.asides(), []string{r.secondPath()}, r.pooled), func(p string) bool { return r.logDenies(claimedEnd(p)) })
	got, err := kv.Salvage(path, func(index, term uint64) bool { return logWhole && r.logHas(logEnd{Index: index, Term: term}) }, from...)
	at := logEnd{Index: got.Index, Term: got.Term}
	switch {
	case err != nil:
		return err
	case !got.Exact || at.Index == 0 || !r.logReaches(at.Index) || r.logDenies(at):
		return r.restoreInPart(path)
	case at != had && !(logWhole && r.logHas(at)) && r.n.noFriends(): // nothing tells what came behind it
		return inOrder([]func() error{func() error { return r.noteLoss(nil) }, func() error { return onefile.Rename(path, r.path) }})
	}
	return r.restored(path, "what could be read")
}

// restored puts a file in the place of the state with which nothing is lost.
func (r *replica) restored(path, from string) error {
	if err := onefile.Rename(path, r.path); err != nil {
		return err
	}
	r.n.log.Info("state restored", "shard", r.shard, "from", from)
	r.n.mended(r.shard, mends{states: 1})
	return r.dropAsides(1)
}

// verified returns where a state file ends, zero unless it is whole.
func verified(path string) (at logEnd) {
	if !fileThere(path) {
		return at
	}
	if s, err := kv.Open(path); err == nil {
		defer s.Close()
		at.Index, at.Term = s.Applied()
	}
	return at
}

// firstMembers returns the membership with which this replica began its shard, nil when it did not.
func (r *replica) firstMembers() (*member.Set, error) {
	first := []placement.Replica{{ID: 1, Box: r.n.cfg.Box, Role: placement.Voter}}
	if r.shard != ident.CircleShard {
		first = nil
		err := r.n.Directory(func(v directory.View) error {
			s, _ := v.Space(r.shard)
			first = s.First
			return nil
		})
		if errors.Is(err, kv.ErrClosed) { // the circle's records are being restored, too
			return nil, err
		}
	}
	return member.First(first, r.id), nil
}

// writeFirst writes the state with which a shard began.
func writeFirst(path string, m member.Set) error {
	os.Remove(path)
	s, err := kv.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(s.Apply(1, 1, m.Write), s.Close())
}

// over returns a replica that nothing drives, with this one's log and a state.
func (r *replica) over(state *kv.Store) (*replica, error) {
	o := &replica{n: r.n, shard: r.shard, id: r.id, work: newMail(), change: make(chan struct{}), path: r.path, log: r.log, state: state}
	o.debt = newDebt(o)
	return o, o.loadMembers()
}

// replay applies what is known to be committed before anybody looks, and without debts: what those entries
// name may have gone as garbage since. What goes wrong here, the applier meets again.
func (r *replica) replay(had logEnd) {
	if r.logHas(had) {
		r.log.SetCommitted(had.Index)
	}
	hs, _, _ := r.log.InitialState() // without it nothing is committed
	o, err := r.over(r.state)
	if err != nil || !r.logHas(stateEnd(r)) {
		return
	}
	err = o.tail(func(e *pb.Entry) (err error) {
		if e.GetIndex() <= hs.GetCommit() || o.votesAlone() && appliedIndex(o.state)+1 == e.GetIndex() {
			// mutant: go back to the second copy without the log
			_, _, err = o.applyOne(e)
		}
		return err
	})
	if err = errors.Join(err, r.state.Flush()); err != nil {
		r.n.log.Warn("replay log", "shard", r.shard, "err", err)
	}
}

// openMissingCircle opens the replica of the circle's shard whose state file is gone, where other files tell its number.
func (n *Node) openMissingCircle() error {
	states, err := n.stateFiles()
	if err != nil || slices.ContainsFunc(states, func(f stateFile) bool { return f.shard == ident.CircleShard }) {
		return err
	}
	id := n.usedNumber(ident.CircleShard)
	for _, f := range n.secondFiles() {
		if f.shard == ident.CircleShard {
			id = max(id, f.id)
		}
	}
	if term, _ := n.cfg.Log.Shard(ident.CircleShard).Term(1); id == 0 && term == 1 { // only the founder has the first entry
		id = 1
	}
	// mutant: a missing state was never there
	if id == 0 {
		return nil
	}
	return n.openMissing(ident.CircleShard, id)
}

// openMissingSpaces does so for the spaces that are placed here, and of which the log has something. Those of
// which it has nothing are left to createAgain: they may have been given up.
func (n *Node) openMissingSpaces() error {
	for _, shard := range n.cfg.Log.Shards() {
		var p directory.Placement
		_ = n.Directory(func(v directory.View) error { // without a circle there is none
			p, _ = v.Placement(shard)
			return nil
		})
		id := numberOf(p, n.cfg.Box)
		last, _ := n.cfg.Log.Shard(shard).LastIndex()
		used := n.usedNumber(shard)
		if n.replicas[shard] != nil || id == 0 || last == 0 || used != 0 && used != id || fileThere(n.branchPath(shard, id)) {
			continue
		}
		if err := n.openMissing(shard, id); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) openMissing(shard ident.ShardID, id ident.ReplicaID) error {
	if err := errors.Join(onefile.Drop(n.eraPath(shard)), n.useNumber(shard, id)); err != nil { // without a state no era begins
		return err
	}
	return n.openOne(shard, id)
}

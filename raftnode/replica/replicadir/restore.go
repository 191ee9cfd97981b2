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
// give the very state, partial_restore.go goes on. Every step can be done again.

// claimedPosition returns where a state file says that it ends, zero when it does not say.
func claimedPosition(path string) (at entry.Position) {
	at.Index, at.Term = kv.PeekApplied(path)
	return at
}

// quarantinedStateIsAhead reports whether the state that was set aside last, perhaps by an earlier try, has more than the log.
func (r *Replica) quarantinedStateIsAhead() bool {
	quarantined := r.QuarantinedFiles()
	if len(quarantined) == 0 {
		return false
	}
	at := claimedPosition(quarantined[0])
	return at.Index > r.LastLogPosition().Index && !r.logContradicts(at)
}

// logReachesBackTo reports whether nothing behind an index was cut from the log.
func (r *Replica) logReachesBackTo(index uint64) bool {
	first, err := r.Log.FirstIndex()
	return err == nil && first <= index+1
}

// logHasEntry reports whether the log has an entry, or begins right behind it. Then a state that ends with it is of
// this lineage, unless a card forgot; that is found when states are compared.
func (r *Replica) logHasEntry(at entry.Position) bool {
	term, err := r.Log.Term(at.Index)
	return err == nil && at.Index > 0 && term == at.Term
}

// logContradicts reports whether the log has another entry at that place, or before it one of a later term.
func (r *Replica) logContradicts(at entry.Position) bool {
	term, err := r.Log.Term(min(at.Index, r.LastLogPosition().Index))
	return err == nil && !r.hasResetMarker(at.Index) && (term > at.Term || term < at.Term && at.Index <= r.LastLogPosition().Index)
}

// QuarantinedFiles returns the damaged states of this replica that were set aside, the last one first.
func (r *Replica) QuarantinedFiles() []string {
	paths, _ := statedir.Glob(r.Path + statedir.SuffixQuarantined + "*") // the pattern is right
	slices.Reverse(paths)
	return paths
}

// PruneQuarantinedFiles removes all but the last so many of them; none while they may have what a note calls lost.
func (r *Replica) PruneQuarantinedFiles(keep int) (err error) {
	paths := r.QuarantinedFiles()
	if len(paths) <= keep || FileExists(r.folder.ShardPath(r.Shard, statedir.SuffixLossReport)) {
		return nil
	}
	for _, path := range paths[keep:] {
		err = errors.Join(err, atomicfile.Remove(path))
	}
	return err
}

// restoreState puts a file in the place of the state, if it can. Had is where that said it was.
func (r *replicaOpener) restoreState(claimed entry.Position) error {
	logComplete := claimed.Index <= r.LastLogPosition().Index && !r.quarantinedStateIsAhead()
	if logComplete && r.logHasEntry(verifiedPosition(r.backupPath())) {
		return r.installRestoredState(r.backupPath(), "second copy") // which takes no room
	}
	path := r.Path + statedir.SuffixSnapshot + "salvaged" // a start removes it
	defer os.Remove(path)
	first, err := r.initialMembers()
	if err != nil {
		return err
	}
	if logComplete && first != nil && r.logHasEntry(entry.Position{Index: 1, Term: 1}) {
		if err := writeInitialState(path, *first); err != nil {
			return err
		}
		return r.installRestoredState(path, "log")
	}
	from := slices.DeleteFunc(slices.Concat(r.QuarantinedFiles(), []string{r.backupPath()}, r.peerFiles), func(p string) bool { return r.logContradicts(claimedPosition(p)) })
	got, err := kv.Salvage(path, func(index, term uint64) bool {
		return logComplete && r.logHasEntry(entry.Position{Index: index, Term: term})
	}, from...)
	at := entry.Position{Index: got.Index, Term: got.Term}
	switch {
	case err != nil:
		return err
	case !got.Exact || at.Index == 0 || !r.logReachesBackTo(at.Index) || r.logContradicts(at):
		return r.restorePartially(path)
	case at != claimed && !(logComplete && r.logHasEntry(at)) && len(r.folder.Circle.OtherMembers()) == 0: // nothing tells what came behind it
		return RunSteps([]func() error{func() error { return r.writeLossReport(nil) }, func() error { return atomicfile.Rename(path, r.Path) }})
	}
	return r.installRestoredState(path, "what could be read")
}

// installRestoredState puts a file in the place of the state with which nothing is lost.
func (r *replicaOpener) installRestoredState(path, source string) error {
	if err := atomicfile.Rename(path, r.Path); err != nil {
		return err
	}
	r.folder.Logger.Info("state restored", "shard", r.Shard, "from", source)
	r.StateRestored = true
	return r.PruneQuarantinedFiles(1)
}

// verifiedPosition returns where a state file ends, zero unless it is whole.
func verifiedPosition(path string) (at entry.Position) {
	if !FileExists(path) {
		return at
	}
	if s, err := kv.Open(path); err == nil {
		defer s.Close()
		at.Index, at.Term = s.Applied()
	}
	return at
}

// initialMembers returns the membership with which this replica began its shard, nil when it did not.
func (r *Replica) initialMembers() (*confstate.Membership, error) {
	first := []placement.Replica{{ID: 1, Box: r.folder.Box, Role: placement.Voter}}
	if r.Shard != ident.CircleShard {
		first = nil
		err := r.folder.Circle.ViewCircleState(func(v circlestate.View) error {
			s, _ := v.Space(r.Shard)
			first = s.InitialReplicas
			return nil
		})
		if errors.Is(err, kv.ErrClosed) { // the circle's records are being restored, too
			return nil, err
		}
	}
	return confstate.InitialMembership(first, r.ID), nil
}

// writeInitialState writes the state with which a shard began.
func writeInitialState(path string, m confstate.Membership) error {
	os.Remove(path)
	s, err := kv.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(s.Apply(1, 1, m.Write), s.Close())
}

// replayCommitted applies what is known to be committed before anybody looks, and before anybody is told of writes: what those
// entries name may have gone as garbage since. What goes wrong here, the applier meets again.
func (r *Replica) replayCommitted(claimed entry.Position) {
	if r.logHasEntry(claimed) {
		r.Log.RaiseCommitIndex(claimed.Index)
	}
	hs, _, _ := r.Log.InitialState() // without it nothing is committed
	o, err := r.WithState(r.State)
	if err != nil || !r.logHasEntry(r.AppliedPosition()) {
		return
	}
	err = o.ForEachUnappliedEntry(func(e *pb.Entry) (err error) {
		if e.GetIndex() <= hs.GetCommit() || o.IsSoleVoter() && o.AppliedIndex()+1 == e.GetIndex() {
			// mutant: go back to the second copy without the log
			_, _, err = o.Apply(e)
		}
		return err
	})
	if err = errors.Join(err, r.State.Flush()); err != nil {
		r.folder.Logger.Warn("replay log", "shard", r.Shard, "err", err)
	}
}

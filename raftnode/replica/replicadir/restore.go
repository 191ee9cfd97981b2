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

// A state that is damaged, missing or outdated is quarantined and restored from local data. The
// sources are, in order of preference: the backup copy, a raft log that was never compacted, and
// the readable parts of the state file and its backup. The log then brings the result up to date.
// If the exact state cannot be restored, restorePartially takes over. Every step can be repeated.

// unverifiedAppliedPosition returns the applied position that a state file records, without verifying the
// file. It returns zero if the position is unreadable.
func unverifiedAppliedPosition(path string) (at entry.Position) {
	at.Index, at.Term = kv.PeekAppliedPosition(path)
	return at
}

// quarantinedStateIsAhead reports whether the most recently quarantined state file has applied
// entries beyond the end of the raft log, which means that the log is incomplete. An earlier
// attempt to restore the state may have quarantined that file.
func (r *Replica) quarantinedStateIsAhead() bool {
	quarantined := r.QuarantinedFiles()
	if len(quarantined) == 0 {
		return false
	}
	at := unverifiedAppliedPosition(quarantined[0])
	return at.Index > r.LastLogPosition().Index && !r.logContradicts(at)
}

// logReachesBackTo reports whether compaction has removed no log entry after index.
func (r *Replica) logReachesBackTo(index uint64) bool {
	first, err := r.RaftLog.FirstIndex()
	return err == nil && first <= index+1
}

// logHasEntry reports whether the raft log contains the entry at the given position, or begins
// directly after it. If so, the log can be replayed onto a state that ends with that entry. The
// exception is a disk that has lost synced data, which the box detects by comparing its state with
// those of other boxes.
func (r *Replica) logHasEntry(at entry.Position) bool {
	term, err := r.RaftLog.Term(at.Index)
	return err == nil && at.Index > 0 && term == at.Term
}

// logContradicts reports whether the raft log has a different entry at the given position, or an
// earlier entry with a later term.
func (r *Replica) logContradicts(at entry.Position) bool {
	term, err := r.RaftLog.Term(min(at.Index, r.LastLogPosition().Index))
	return err == nil && !r.hasResetMarker(at.Index) && (term > at.Term || term < at.Term && at.Index <= r.LastLogPosition().Index)
}

// QuarantinedFiles returns the paths of the replica's quarantined state files, newest first.
func (r *Replica) QuarantinedFiles() []string {
	paths, _ := statedir.Glob(r.StatePath + statedir.SuffixQuarantined + "*") // the glob pattern is valid
	slices.Reverse(paths)
	return paths
}

// PruneQuarantinedFiles removes all but the newest keep quarantined state files. It removes none
// while a loss report says that the shard's state was only partly restored, because the files may
// contain the lost data.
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

// restoreState tries to rebuild a damaged state file from local data. claimed is the index and term
// of the last applied entry according to the damaged file.
func (r *replicaOpener) restoreState(claimed entry.Position) error {
	logComplete := claimed.Index <= r.LastLogPosition().Index && !r.quarantinedStateIsAhead()
	if logComplete && r.logHasEntry(verifiedAppliedPosition(r.backupPath())) {
		return r.installRestoredState(r.backupPath(), "second copy") // install the backup by renaming it, which works even on a full disk
	}
	path := r.StatePath + statedir.SuffixSnapshot + "salvaged" // startup removes this file
	defer os.Remove(path)
	first, err := r.initialMembership()
	if err != nil {
		return err
	}
	if logComplete && first != nil && r.logHasEntry(entry.Position{Index: 1, Term: 1}) {
		if err := writeInitialState(path, *first); err != nil {
			return err
		}
		return r.installRestoredState(path, "log")
	}
	from := slices.DeleteFunc(slices.Concat(r.QuarantinedFiles(), []string{r.backupPath()}, r.peerDamagedStateFiles), func(p string) bool { return r.logContradicts(unverifiedAppliedPosition(p)) })
	got, err := kv.Salvage(path, func(index, term uint64) bool {
		return logComplete && r.logHasEntry(entry.Position{Index: index, Term: term})
	}, from...)
	at := entry.Position{Index: got.Index, Term: got.Term}
	switch {
	case err != nil:
		return err
	case !got.IsExact || at.Index == 0 || !r.logReachesBackTo(at.Index) || r.logContradicts(at):
		return r.restorePartially(path)
	case at != claimed && !(logComplete && r.logHasEntry(at)) && len(r.folder.CircleInfo.OtherMembers()) == 0: // later entries may be lost and no other box has them, so install the state and record the possible loss
		return RunSteps([]func() error{func() error { return r.writeLossReport(nil) }, func() error { return atomicfile.Rename(path, r.StatePath) }})
	}
	return r.installRestoredState(path, "what could be read")
}

// installRestoredState installs the file at path as the replica's state, after a restore that lost
// nothing. source names the origin of the file for the log message.
func (r *replicaOpener) installRestoredState(path, source string) error {
	if err := atomicfile.Rename(path, r.StatePath); err != nil {
		return err
	}
	r.folder.Logger.Info("state restored", "shard", r.Shard, "from", source)
	r.WasStateRestored = true
	return r.PruneQuarantinedFiles(1)
}

// verifiedAppliedPosition returns the applied position of a state file, or zero if the file is missing or
// damaged.
func verifiedAppliedPosition(path string) (at entry.Position) {
	if !FileExists(path) {
		return at
	}
	if s, err := kv.Open(path); err == nil {
		defer s.Close()
		at.Index, at.Term = s.AppliedPosition()
	}
	return at
}

// initialMembership returns the membership with which this replica bootstrapped its shard, or nil if
// it was not one of the initial replicas.
func (r *Replica) initialMembership() (*confstate.Membership, error) {
	first := []placement.Replica{{ID: 1, Box: r.folder.Box, Role: placement.Voter}}
	if r.Shard != ident.CircleShard {
		first = nil
		err := r.folder.CircleInfo.ViewCircleState(func(v circlestate.View) error {
			s, _ := v.Space(r.Shard)
			first = s.InitialReplicas
			return nil
		})
		if errors.Is(err, kv.ErrClosed) { // the circle state is being restored too
			return nil, err
		}
	}
	return confstate.InitialMembership(first, r.ID), nil
}

// writeInitialState writes a state file that contains the initial state of a shard.
func writeInitialState(path string, m confstate.Membership) error {
	os.Remove(path)
	s, err := kv.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(s.Apply(1, 1, m.Write), s.Close())
}

// replayCommitted applies the log entries that are known to be committed to a state that was just
// restored. claimed is the last applied entry according to the damaged state file.
//
// The replayed entries are old, and the chunks that they refer to may have been garbage collected
// since. The method therefore runs before any reader can see the state, and before the rest of the
// box starts to be notified of applied writes. Errors are only logged, because the regular apply
// loop will run into them again.
func (r *Replica) replayCommitted(claimed entry.Position) {
	if r.logHasEntry(claimed) {
		r.RaftLog.RaiseCommitIndex(claimed.Index)
	}
	hs, _, _ := r.RaftLog.InitialState() // after an error, no entry counts as committed
	o, err := r.WithState(r.StateStore)
	if err != nil || !r.logHasEntry(r.AppliedPosition()) {
		return
	}
	err = o.ForEachUnappliedEntry(func(e *pb.Entry) (err error) {
		if e.GetIndex() <= hs.GetCommit() || o.IsSoleVoter() && o.AppliedIndex()+1 == e.GetIndex() {
			// mutant: restore the state backup without replaying the log
			_, _, err = o.Apply(e)
		}
		return err
	})
	if err = errors.Join(err, r.StateStore.Flush()); err != nil {
		r.folder.Logger.Warn("cannot replay raft log", "shard", r.Shard, "err", err)
	}
}

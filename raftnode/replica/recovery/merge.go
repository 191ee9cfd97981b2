package recovery

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
)

// Two sides of a circle may each go on without the other. When one of them is to go on
// for both, the boxes of the other merge into it: they take the winner's records of the
// circle, make their own states branches, and bring what only the branch has
// as writes that wait in the journals. A branch is kept until the winner has all of it.

// mergeIntent is the note that this box merges. It stands from before anything was moved
// until everything is.
type mergeIntent struct {
	OldID ident.ReplicaID `cbor:"1,keyasint"` // of the circle's shard, on the branch
	NewID ident.ReplicaID `cbor:"2,keyasint"` // at those who go on
	// KeepSpaces: the replicas of spaces stay as they are, and follow the placements of the other records.
	KeepSpaces bool `cbor:"3,keyasint,omitempty"`
	// FromCircle is the circle that is left, where the other one has taken it in. The twins of that marriage become branches.
	FromCircle ident.CircleID `cbor:"4,keyasint,omitempty"`
}

const maxMergeIntentSize = 1 << 10 // bytes

// ScheduleMerge has the next Start merge: all states become branches, and the peer copy of the directory
// follows the replica old, under the number id.
func (b Recoverer) ScheduleMerge(old, id ident.ReplicaID) error {
	return atomicfile.WriteWithBackup(b.Path(statedir.PendingMergeFile), wire.MustMarshal(mergeIntent{OldID: old, NewID: id}))
}

// ScheduleCircleMove is ScheduleMerge for a box that changes its circle: the directory alone becomes a branch, and the
// twins of its marriage from a circle; empty: there was none.
func (b Recoverer) ScheduleCircleMove(old, id ident.ReplicaID, from ident.CircleID) error {
	return atomicfile.WriteWithBackup(b.Path(statedir.PendingMergeFile), wire.MustMarshal(mergeIntent{OldID: old, NewID: id, KeepSpaces: true, FromCircle: from}))
}

// MergeSteps are the first of Start: they merge where a note says so, and else clear away what was fetched for it.
func (b Recoverer) MergeSteps() (steps []func() error, _ error) {
	b.SendWrites = func(ident.ShardID, []*outbox.PendingWrite) {}
	cleanup := []func() error{func() error { return atomicfile.RemoveWithBackup(b.Path(statedir.PendingMergeFile)) }, b.removePeerStates}
	intent, ok := b.readMergeIntent()
	if !ok {
		return append([]func() error{b.rollBackMerge}, cleanup...), nil
	}
	shared, err := b.spacesInBothCircles(intent.FromCircle)
	if err != nil {
		return nil, err
	}
	states, err := b.FindReplicas(statedir.SuffixDB)
	for _, r := range states {
		if r.Shard != ident.CircleShard && (!intent.KeepSpaces || slices.Contains(shared, r.Shard)) {
			steps = append(steps, b.convertToBranchSteps(r)...)
		}
	}
	if old := b.Replica(ident.CircleShard, intent.OldID); replicadir.FileExists(old.Path) {
		steps = append(steps, b.convertToBranchSteps(old)...)
	}
	return append(append(steps, func() error { return b.installPeerCircleState(intent.NewID) }), cleanup...), err
}

// spacesInBothCircles returns the spaces that go on as the other circle has them, by its fetched records.
func (b Recoverer) spacesInBothCircles(from ident.CircleID) (shared []ident.ShardID, err error) {
	if from == "" {
		return nil, nil
	}
	err = b.WithPeerState(ident.CircleShard, func(theirs *kv.Store) error {
		return theirs.View(func(r kv.Reader) error {
			v := b.Applier.CircleStateMachine.View(r)
			m, _ := v.FindCompletedMerge(from, b.Box)
			shared = m.CommonSpaces
			return v.Err()
		})
	})
	return shared, err
}

// convertToBranchSteps make a state, with all that its log has, a branch. What only it has goes
// into the journal first, so that readers here see it from the start.
func (b Recoverer) convertToBranchSteps(r *replicadir.Replica) []func() error {
	return []func() error{
		func() error { return b.catchUpStateForBranch(r) },
		func() error { return b.DiscardLog(r.Shard) },
		func() error {
			for _, p := range []string{b.ShardPath(r.Shard, statedir.SuffixUsedReplicaID), b.ShardPath(r.Shard, statedir.SuffixPendingEra), r.Path + statedir.SuffixLogLost, r.Path + statedir.SuffixLogReset, r.Path + statedir.SuffixStateBackup} {
				if err := atomicfile.RemoveWithBackup(p); err != nil {
					return err
				}
			}
			return nil
		},
		func() error {
			b.Logger.Info("branch put aside", "shard", r.Shard, "replica", r.ID)
			if replicadir.FileExists(r.BranchPath()) && isEmptyState(r.Path) { // the box turned back, and the branch has all
				return atomicfile.Remove(r.Path)
			}
			return atomicfile.Rename(r.Path, r.BranchPath())
		},
	}
}

// isEmptyState reports whether a state is whole and has no entry.
func isEmptyState(path string) bool {
	state, err := kv.Open(path)
	if err != nil {
		return false
	}
	index, _ := state.Applied()
	return state.Close() == nil && index == 0
}

// catchUpStateForBranch brings a state to the end of its log. One that is damaged stays as it is, and is told of later.
// Only where the journal cannot take what its log has does the start fail, since that log is about to go.
func (b Recoverer) catchUpStateForBranch(r *replicadir.Replica) error {
	err := loadOrUnquarantineState(r)
	if errors.Is(err, kv.ErrDamaged) {
		b.Logger.Error("state file damaged", "shard", r.Shard, "err", err)
		ws, err := b.writesInLog(r) // all since the sides parted, unless the log was cut
		return errors.Join(err, b.JournalWrites(r.Shard, ws))
	}
	if err != nil {
		return err
	}
	if r.LogContinuesState() {
		err = r.ApplyLogTail()
	}
	err = errors.Join(err, r.State.Flush())
	if err == nil && r.Shard != ident.CircleShard {
		b.journalBranchChanges(r)
	}
	return errors.Join(err, r.State.Close())
}

// loadOrUnquarantineState opens the state file; that which was kept aside as damaged, while none has come from another house.
func loadOrUnquarantineState(r *replicadir.Replica) error {
	quarantined := r.QuarantinedFiles()
	if err := r.OpenWithoutRepair(); err != nil || r.AppliedIndex() > 0 || len(quarantined) == 0 {
		return err
	}
	if err := errors.Join(r.State.Close(), atomicfile.Rename(quarantined[0], r.Path)); err != nil {
		return err
	}
	return r.OpenWithoutRepair()
}

// journalBranchChanges keeps as writes what a state has and its peer copy has not, with the houses named as those do who go on.
// Without that the branch is compared later.
func (b Recoverer) journalBranchChanges(r *replicadir.Replica) {
	if !replicadir.FileExists(b.ShardPath(r.Shard, statedir.SuffixPeerState)) {
		return
	}
	importer := b.newImporter(r.ID, func(fn func(circlestate.View) error) error {
		return viewStateFile(b.ShardPath(ident.CircleShard, statedir.SuffixPeerState), func(r kv.Reader) error { return fn(b.Applier.CircleStateMachine.View(r)) })
	})
	if err := b.journalDifferences(r, importer); err != nil {
		b.Logger.Warn("to be compared later", "shard", r.Shard, "err", err)
	}
}

// installPeerCircleState puts the fetched records of the circle in place, as a replica that has
// promised nothing yet.
func (b Recoverer) installPeerCircleState(id ident.ReplicaID) error {
	fresh := b.Replica(ident.CircleShard, id)
	if replicadir.FileExists(fresh.Path) { // up to the note, all was done
		return nil
	}
	return fresh.CreateFromStateFile(b.ShardPath(ident.CircleShard, statedir.SuffixPeerState))
}

// readMergeIntent returns the note that this box merges, if one stands and can be followed. Else it is done
// already, or the box is still on its branch, and will merge again.
func (b Recoverer) readMergeIntent() (intent mergeIntent, ok bool) {
	data, err := atomicfile.ReadWithBackup(b.Path(statedir.PendingMergeFile), maxMergeIntentSize)
	if errors.Is(err, fs.ErrNotExist) {
		return intent, false
	}
	if err == nil {
		err = wire.Unmarshal(data, &intent)
	}
	b.removeDamagedPeerStates()
	old := replicadir.FileExists(b.Replica(ident.CircleShard, intent.OldID).Path) || replicadir.FileExists(b.Replica(ident.CircleShard, intent.OldID).BranchPath())
	ok = err == nil && old && b.peerStateAssignsID(intent.NewID)
	if !ok {
		b.Logger.Warn("note of a merge is not followed", "err", err)
	}
	return intent, ok
}

// rollBackMerge takes the box's own records of the circle up again, if a merge had retired them and put no others in their place.
func (b Recoverer) rollBackMerge() error {
	if !replicadir.FileExists(b.Path(statedir.PendingMergeFile)) && !replicadir.FileExists(b.ShardPath(ident.CircleShard, statedir.SuffixPeerState)) {
		return nil
	}
	circle := b.Path(ident.CircleShard.String() + "-*")
	states, _ := statedir.Glob(circle + statedir.SuffixDB) // the patterns are good ones
	branches, _ := statedir.Glob(circle + statedir.SuffixBranch)
	if len(states) > 0 || len(branches) != 1 {
		return nil
	}
	return atomicfile.Rename(branches[0], strings.TrimSuffix(branches[0], statedir.SuffixBranch)+statedir.SuffixDB)
}

// peerStateAssignsID reports whether fetched records of the circle are here that count this box under a number.
func (b Recoverer) peerStateAssignsID(id ident.ReplicaID) (assigned bool) {
	if !replicadir.FileExists(b.ShardPath(ident.CircleShard, statedir.SuffixPeerState)) {
		return false
	}
	err := b.WithPeerState(ident.CircleShard, func(theirs *kv.Store) error {
		return theirs.View(func(r kv.Reader) error {
			p, _ := b.Applier.CircleStateMachine.View(r).Placement(ident.CircleShard)
			assigned = p.ReplicaIDAt(b.Box) == id
			return nil
		})
	})
	return err == nil && assigned
}

// removeDamagedPeerStates removes fetched states that do not open. A space without one is compared later.
func (b Recoverer) removeDamagedPeerStates() {
	files, _ := statedir.Glob(b.Path("*" + statedir.SuffixPeerState)) // the pattern is a good one
	for _, path := range files {
		theirs, err := kv.Open(path)
		if err == nil {
			err = theirs.Close()
		}
		if err != nil {
			b.Logger.Warn("fetched state is given up", "err", errors.Join(err, atomicfile.Remove(path)))
		}
	}
}

// removePeerStates removes copies that were fetched and are of no use any more.
func (b Recoverer) removePeerStates() error {
	files, err := statedir.Glob(b.Path("*" + statedir.SuffixPeerState + "*"))
	for _, f := range files {
		err = errors.Join(err, os.Remove(f))
	}
	return err
}

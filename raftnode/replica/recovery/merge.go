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

// The two sides of a partitioned circle may each continue without the other. To reunite them, one
// side is chosen as the winner, and the boxes of the other side merge into it. Each of those boxes
// adopts the winner's circle state and sets its own diverged replica states aside in files called
// branches. It then saves the changes that exist only in a branch to its journals of pending
// writes, to be proposed again. A branch is kept until the winner has committed all of its changes.

// mergeIntent records on disk that this box is giving up its version of the circle and adopting
// that of other boxes, so that the merge can be resumed after a power cut. It is written before the
// merge moves any file, and removed after it has moved the last one.
type mergeIntent struct {
	OldReplicaID ident.ReplicaID `cbor:"1,keyasint"` // this box's replica ID in the circle state that it gives up
	NewReplicaID ident.ReplicaID `cbor:"2,keyasint"` // this box's replica ID in the circle state that it adopts
	// KeepSpaceReplicas is true if the box keeps using its replicas of spaces when it adopts the other
	// boxes' circle state, instead of setting them aside as diverged. The adopted circle state then
	// decides which of them the box keeps.
	KeepSpaceReplicas bool `cbor:"3,keyasint,omitempty"`
	// FromCircle is the circle that the box is leaving, if that circle was merged into the new one.
	// For each space that existed in both circles, the box sets its state aside as a branch, whose
	// changes are merged back later.
	FromCircle ident.CircleID `cbor:"4,keyasint,omitempty"`
}

const maxMergeIntentSize = 1 << 10 // bytes

// ScheduleCircleStateMerge makes the next call of [Recoverer.Start] replace this box's circle state with the
// one that was fetched from a peer. All local replica states are set aside as branches, whose
// changes are merged back later. old and id are the box's replica IDs in the circle shard before
// and after the merge.
func (b Recoverer) ScheduleCircleStateMerge(old, id ident.ReplicaID) error {
	return atomicfile.WriteWithBackup(b.Path(statedir.PendingMergeFile), wire.MustMarshal(mergeIntent{OldReplicaID: old, NewReplicaID: id}))
}

// ScheduleCircleMove is like [Recoverer.ScheduleCircleStateMerge], but for a box that moves to another circle.
// Only the old circle state is set aside as a branch, and the box keeps its replicas of spaces. The
// from argument is the box's previous circle if that circle was merged into the new one, and is
// empty otherwise. If from is set, the spaces that existed in both circles are set aside too.
func (b Recoverer) ScheduleCircleMove(old, id ident.ReplicaID, from ident.CircleID) error {
	return atomicfile.WriteWithBackup(b.Path(statedir.PendingMergeFile), wire.MustMarshal(mergeIntent{OldReplicaID: old, NewReplicaID: id, KeepSpaceReplicas: true, FromCircle: from}))
}

// MergeSteps returns the first steps of [Recoverer.Start]. They replace this box's circle state
// with one fetched from a peer, if [Recoverer.ScheduleCircleStateMerge] or [Recoverer.ScheduleCircleMove]
// scheduled that. Otherwise they remove any state files that were fetched from peers in preparation
// for such a replacement.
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
		if r.Shard != ident.CircleShard && (!intent.KeepSpaceReplicas || slices.Contains(shared, r.Shard)) {
			steps = append(steps, b.convertToBranchSteps(r)...)
		}
	}
	if old := b.ReplicaHandle(ident.CircleShard, intent.OldReplicaID); replicadir.FileExists(old.StatePath) {
		steps = append(steps, b.convertToBranchSteps(old)...)
	}
	return append(append(steps, func() error { return b.installPeerCircleState(intent.NewReplicaID) }), cleanup...), err
}

// spacesInBothCircles is used when the circle from has been merged into another circle. It returns
// the spaces that existed in both circles before the merge, according to the circle state fetched
// from the other circle. For these spaces, the other circle's version is the one that continues.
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

// convertToBranchSteps returns the steps that apply a diverged replica's whole raft log to its
// state and set the state aside as a branch, a file whose changes are merged back later. Changes
// that only this state has are first saved to the journal of pending writes. Readers at this box
// see pending writes, so they still see these changes once another state has replaced this one.
func (b Recoverer) convertToBranchSteps(r *replicadir.Replica) []func() error {
	return []func() error{
		func() error { return b.catchUpStateForBranch(r) },
		func() error { return b.DiscardLog(r.Shard) },
		func() error {
			for _, p := range []string{b.ShardPath(r.Shard, statedir.SuffixHighestRetiredReplicaID), b.ShardPath(r.Shard, statedir.SuffixPendingEraIntent), r.StatePath + statedir.SuffixLogLost, r.StatePath + statedir.SuffixLogReset, r.StatePath + statedir.SuffixStateBackup} {
				if err := atomicfile.RemoveWithBackup(p); err != nil {
					return err
				}
			}
			return nil
		},
		func() error {
			b.Logger.Info("converting state to a branch", "shard", r.Shard, "replica", r.ID)
			if replicadir.FileExists(r.BranchPath()) && isEmptyState(r.StatePath) { // an earlier attempt, which was rolled back, already set the data aside, so do not overwrite it with an empty state
				return atomicfile.Remove(r.StatePath)
			}
			return atomicfile.Rename(r.StatePath, r.BranchPath())
		},
	}
}

// isEmptyState reports whether the state file at path is intact and has no applied entry.
func isEmptyState(path string) bool {
	state, err := kv.Open(path)
	if err != nil {
		return false
	}
	index, _ := state.AppliedPosition()
	return state.Close() == nil && index == 0
}

// catchUpStateForBranch applies the rest of the raft log to a diverged replica's state before that
// state is set aside to be merged back later. The log is about to be discarded. If the state is
// damaged, it is left as it is and reported later, and the writes in the log are saved to the
// journal of pending writes instead. In that case the method fails, and with it startup, only if
// those writes cannot be saved.
func (b Recoverer) catchUpStateForBranch(r *replicadir.Replica) error {
	err := loadOrUnquarantineState(r)
	if errors.Is(err, kv.ErrDamaged) {
		b.Logger.Error("state file damaged", "shard", r.Shard, "err", err)
		ws, err := b.writesInLog(r) // includes all writes since this replica diverged from the others, unless the log was compacted
		return errors.Join(err, b.JournalWrites(r.Shard, ws))
	}
	if err != nil {
		return err
	}
	if r.LogContinuesState() {
		err = r.ApplyLogTail()
	}
	err = errors.Join(err, r.StateStore.Flush())
	if err == nil && r.Shard != ident.CircleShard {
		b.journalBranchChanges(r)
	}
	return errors.Join(err, r.StateStore.Close())
}

// loadOrUnquarantineState opens the replica's state file. If that state is empty because no
// replacement for a damaged file has arrived from another house, it opens the most recently
// quarantined file instead.
func loadOrUnquarantineState(r *replicadir.Replica) error {
	quarantined := r.QuarantinedFiles()
	if err := r.OpenWithoutRepair(); err != nil || r.AppliedIndex() > 0 || len(quarantined) == 0 {
		return err
	}
	if err := errors.Join(r.StateStore.Close(), atomicfile.Rename(quarantined[0], r.StatePath)); err != nil {
		return err
	}
	return r.OpenWithoutRepair()
}

// journalBranchChanges compares the diverged replica r with the state that was fetched from a peer,
// and saves the changes that only r has to the journal of pending writes. The names of houses,
// which are only for display, come from the circle state that the box is adopting. If no state was
// fetched or the comparison fails, nothing is lost, because r's state is kept and compared again
// later.
func (b Recoverer) journalBranchChanges(r *replicadir.Replica) {
	if !replicadir.FileExists(b.ShardPath(r.Shard, statedir.SuffixPeerState)) {
		return
	}
	importer := b.newBranchMergeConfig(r.Shard, r.ID, func(fn func(circlestate.View) error) error {
		return viewStateFile(b.ShardPath(ident.CircleShard, statedir.SuffixPeerState), func(r kv.Reader) error { return fn(b.Applier.CircleStateMachine.View(r)) })
	})
	if err := b.journalChangesMissingAtPeer(r, importer); err != nil {
		b.Logger.Warn("cannot compare with peer state, postponing comparison", "shard", r.Shard, "err", err)
	}
}

// installPeerCircleState installs the circle state that was fetched from a peer as a new replica
// with the given ID. That replica has not yet voted or acknowledged any entry.
func (b Recoverer) installPeerCircleState(id ident.ReplicaID) error {
	fresh := b.ReplicaHandle(ident.CircleShard, id)
	if replicadir.FileExists(fresh.StatePath) { // an earlier, interrupted run already installed it
		return nil
	}
	return fresh.CreateFromStateFile(b.ShardPath(ident.CircleShard, statedir.SuffixPeerState))
}

// readMergeIntent returns the saved mergeIntent, which records that this box is replacing its
// diverged circle state with that of other boxes. ok is false if there is none or it cannot be
// carried out. It is safe to ignore the intent then: either the merge is already complete, or the
// box still has its own diverged circle state and will start the merge again.
func (b Recoverer) readMergeIntent() (intent mergeIntent, ok bool) {
	data, err := atomicfile.ReadWithBackup(b.Path(statedir.PendingMergeFile), maxMergeIntentSize)
	if errors.Is(err, fs.ErrNotExist) {
		return intent, false
	}
	if err == nil {
		err = wire.Unmarshal(data, &intent)
	}
	b.removeDamagedPeerStates()
	old := replicadir.FileExists(b.ReplicaHandle(ident.CircleShard, intent.OldReplicaID).StatePath) || replicadir.FileExists(b.ReplicaHandle(ident.CircleShard, intent.OldReplicaID).BranchPath())
	ok = err == nil && old && b.peerStateAssignsID(intent.NewReplicaID)
	if !ok {
		b.Logger.Warn("ignoring merge intent file", "err", err)
	}
	return intent, ok
}

// rollBackMerge undoes an interrupted attempt to replace this box's diverged circle state with a
// peer's. If the attempt renamed the box's own state to a branch file (a state kept for merging
// later) but did not install the peer's state, the method puts the box's own state back in place.
func (b Recoverer) rollBackMerge() error {
	if !replicadir.FileExists(b.Path(statedir.PendingMergeFile)) && !replicadir.FileExists(b.ShardPath(ident.CircleShard, statedir.SuffixPeerState)) {
		return nil
	}
	circle := b.Path(ident.CircleShard.String() + "-*")
	states, _ := statedir.Glob(circle + statedir.SuffixDB) // the glob patterns are valid
	branches, _ := statedir.Glob(circle + statedir.SuffixBranch)
	if len(states) > 0 || len(branches) != 1 {
		return nil
	}
	return atomicfile.Rename(branches[0], strings.TrimSuffix(branches[0], statedir.SuffixBranch)+statedir.SuffixDB)
}

// peerStateAssignsID reports whether a fetched circle state exists and assigns the replica ID id to
// this box.
func (b Recoverer) peerStateAssignsID(id ident.ReplicaID) (assigned bool) {
	if !replicadir.FileExists(b.ShardPath(ident.CircleShard, statedir.SuffixPeerState)) {
		return false
	}
	err := b.WithPeerState(ident.CircleShard, func(theirs *kv.Store) error {
		return theirs.View(func(r kv.Reader) error {
			p, _ := b.Applier.CircleStateMachine.View(r).Placement(ident.CircleShard)
			assigned = p.ReplicaIDOnBox(b.Box) == id
			return nil
		})
	})
	return err == nil && assigned
}

// removeDamagedPeerStates removes the state files that were fetched from peers and cannot be
// opened. The fetched state of a space serves only to find the changes that exist on this box
// alone. The box can rejoin the other boxes without it, because it can compare its own state with
// the space later.
func (b Recoverer) removeDamagedPeerStates() {
	files, _ := statedir.Glob(b.Path("*" + statedir.SuffixPeerState)) // the glob pattern is valid
	for _, path := range files {
		theirs, err := kv.Open(path)
		if err == nil {
			err = theirs.Close()
		}
		if err != nil {
			b.Logger.Warn("discarding fetched state", "err", errors.Join(err, atomicfile.Remove(path)))
		}
	}
}

// removePeerStates removes all state files that were fetched from peers. It is called once they are
// not needed.
func (b Recoverer) removePeerStates() error {
	files, err := statedir.Glob(b.Path("*" + statedir.SuffixPeerState + "*"))
	for _, f := range files {
		err = errors.Join(err, os.Remove(f))
	}
	return err
}

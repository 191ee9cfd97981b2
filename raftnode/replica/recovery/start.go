package recovery

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/replica/replicadir"
)

// Small files next to the replica states record unfinished operations (intents) and facts such as
// the loss of a raft log (markers). These files may be lost together with their backup copies, or
// may revert to an old version. The replica states are more reliable, so startup checks each such
// file against them before acting on it.

// startup holds the state of one call of [Recoverer.Start].
type startup struct {
	Recoverer
	diskState       DiskState
	onReplicaOpened func(*replicadir.Replica, replicadir.OpenResult)
	openedReplicas  map[ident.ShardID]ident.ReplicaID
}

// Start completes the operations that the previous run left unfinished. It then opens every replica
// and passes it to onReplicaOpened. The replica that holds the circle state comes first, and
// [replicadir.Folder.CircleInfo] must read from it from then on, because opening the other replicas
// may need the circle state. The queues of uncommitted writes (outboxes) must already be loaded
// from disk.
func (b Recoverer) Start(diskState DiskState, onOpen func(*replicadir.Replica, replicadir.OpenResult)) error {
	merge, err := b.MergeSteps()
	if err != nil {
		return err
	}
	s := startup{b, diskState, onOpen, map[ident.ShardID]ident.ReplicaID{}}
	return replicadir.RunSteps(append(merge,
		s.removePartialBootstrap, s.markIfUsedReplicaIDsLost, s.removeSupersededReplicas,
		func() error { return atomicfile.SyncDir(b.Dir) }, // make earlier runs' renames durable before relying on them
		s.openReplicas, s.openMissingSpaceReplicas, s.removeSupersededBackups))
}

// openReplicas removes leftover snapshot files and opens every replica that has a state file.
func (b startup) openReplicas() error {
	snapshots, _ := statedir.Glob(b.Path("*" + statedir.SuffixDB + statedir.SuffixSnapshot + "*")) // the glob pattern is valid
	for _, path := range snapshots {
		os.Remove(path)
	}
	states, err := b.FindReplicas(statedir.SuffixDB)
	if err == nil {
		err = b.openMissingCircleReplica()
	}
	for i := 0; err == nil && i < len(states); i++ {
		err = b.openReplica(states[i].Shard, states[i].ID)
	}
	return err
}

// openReplica opens a replica and passes it to onReplicaOpened. If the small files that record an unfinished
// change of replica ID or the highest used replica ID are lost, it reconstructs that information
// from the replica's state.
func (b startup) openReplica(shard ident.ShardID, id ident.ReplicaID) error {
	if b.openedReplicas[shard] != 0 {
		return fmt.Errorf("two replicas of shard %s", shard)
	}
	id, err := b.resumeEraTransition(shard, id)
	if err != nil {
		return err
	}
	r, result, err := b.OpenLazy(shard, id)
	if err != nil {
		return err
	}
	if intent, ok := b.inferEraIntent(r); ok {
		if err := replicadir.RunSteps(b.BeginEraSteps(r, intent)); err != nil {
			return err
		}
		return b.openReplica(shard, intent.NewReplicaID)
	}
	b.openedReplicas[shard] = id
	b.onReplicaOpened(r, result)
	b.RepairHighestUsedReplicaID(r)
	return b.MarkReplicaIDUsed(shard, id)
}

// openMissingCircleReplica opens the replica of the circle shard if its state file is missing and
// other files reveal its replica ID.
func (b startup) openMissingCircleReplica() error {
	states, err := b.FindReplicas(statedir.SuffixDB)
	if err != nil || slices.ContainsFunc(states, func(f *replicadir.Replica) bool { return f.Shard == ident.CircleShard }) {
		return err
	}
	id := b.HighestUsedReplicaID(ident.CircleShard)
	backups, _ := b.FindReplicas(statedir.SuffixDB + statedir.SuffixStateBackup) // the directory was readable a moment ago
	for _, f := range backups {
		if f.Shard == ident.CircleShard {
			id = max(id, f.ID)
		}
	}
	if term, _ := b.RaftLog.ShardStorage(ident.CircleShard).Term(1); id == 0 && term == 1 { // only the circle's first replica has the first entry
		id = 1
	}
	// mutant: treat a missing circle state file as never created
	if id == 0 {
		return nil
	}
	return b.openMissingReplica(ident.CircleShard, id)
}

// openMissingSpaceReplicas opens the replicas of spaces whose state files are missing, if they are
// placed on this box and the raft log has entries for them. Spaces without log entries are left for
// later, because their replicas may have been removed on purpose.
func (b startup) openMissingSpaceReplicas() error {
	for _, shard := range b.RaftLog.Shards() {
		var p circlestate.Placement
		circlestate.Inspect(b.CircleInfo, func(v circlestate.View) {
			p, _ = v.Placement(shard)
		})
		id := p.ReplicaIDOnBox(b.Folder.Box)
		last, _ := b.RaftLog.ShardStorage(shard).LastIndex()
		used := b.HighestUsedReplicaID(shard)
		if b.openedReplicas[shard] != 0 || id == 0 || last == 0 || used != 0 && used != id || replicadir.FileExists(b.ReplicaHandle(shard, id).BranchPath()) {
			continue
		}
		if err := b.openMissingReplica(shard, id); err != nil {
			return err
		}
	}
	return nil
}

func (b startup) openMissingReplica(shard ident.ShardID, id ident.ReplicaID) error {
	if err := errors.Join(atomicfile.RemoveWithBackup(b.ShardPath(shard, statedir.SuffixPendingEraIntent)), b.MarkReplicaIDUsed(shard, id)); err != nil { // cancel any pending forced restart as sole voter, because it cannot be done without the state file
		return err
	}
	return b.openReplica(shard, id)
}

// removePartialBootstrap removes the files left by an interrupted attempt to create a circle, so
// that the attempt can be repeated. It removes the state file last, so that after another
// interruption the disk is still classified as [DiskPartialBootstrap] and the cleanup runs again.
func (b startup) removePartialBootstrap() error {
	if b.diskState != DiskPartialBootstrap {
		return nil
	}
	state := b.ReplicaHandle(ident.CircleShard, FirstReplicaID).StatePath
	dir := filepath.Dir(state)
	names, err := listShardFiles(dir)
	if err == nil {
		err = b.DiscardLog(ident.CircleShard)
	}
	for _, name := range names {
		if err == nil && name != filepath.Base(state) {
			err = atomicfile.Remove(filepath.Join(dir, name))
		}
	}
	if err != nil {
		return err
	}
	return atomicfile.Remove(state)
}

// markIfUsedReplicaIDsLost writes a marker file if the box has lost its record of the replica IDs that it
// has used, which it needs to avoid voting twice under one ID. The loss shows as a missing circle
// state file together with a missing record. The method must therefore run before the circle state
// is restored.
func (b startup) markIfUsedReplicaIDsLost() error {
	states, err := b.FindReplicas(statedir.SuffixDB)
	if err != nil || b.diskState != DiskHasCircle || len(states) > 0 && states[0].Shard == ident.CircleShard || b.HighestUsedReplicaID(ident.CircleShard) > 0 {
		return err
	}
	return atomicfile.Replace(b.Path(statedir.ReplicaIDsLostFile), []byte("this box does not know which numbers it has used\n"))
}

// removeSupersededReplicas removes the state file of each replica for which the box has a newer
// replica of the same shard, with a higher ID. Such files remain if the power failed before they
// were removed.
func (b startup) removeSupersededReplicas() error {
	states, err := b.FindReplicas(statedir.SuffixDB)
	last := map[ident.ShardID]ident.ReplicaID{}
	for _, s := range states {
		last[s.Shard] = max(last[s.Shard], s.ID)
	}
	for _, s := range states {
		if s.ID < last[s.Shard] {
			b.Logger.Info("found state of a superseded replica", "shard", s.Shard, "replica", s.ID)
			err = errors.Join(err, s.RemoveFiles())
		}
	}
	return err
}

// removeSupersededBackups removes the backup copies of replicas that have been replaced by another
// replica, and the redo logs of replicas that are gone.
func (b startup) removeSupersededBackups() error {
	backups, err := b.FindReplicas(statedir.SuffixDB + statedir.SuffixStateBackup)
	for _, f := range backups {
		if id := b.openedReplicas[f.Shard]; id != 0 && id != f.ID {
			err = errors.Join(err, atomicfile.Remove(f.StatePath+statedir.SuffixStateBackup))
		}
	}
	logs, _ := b.FindReplicas(statedir.SuffixDB + statedir.SuffixRedoLog) // the directory was readable a moment ago
	for _, f := range logs {
		if b.openedReplicas[f.Shard] != f.ID {
			err = errors.Join(err, atomicfile.Remove(f.StatePath+statedir.SuffixRedoLog))
		}
	}
	return err
}

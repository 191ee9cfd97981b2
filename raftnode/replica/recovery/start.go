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

// A note beside the states may be lost with its spare, or be back from another day. So a
// start holds each against the states, which know better, before it acts on it.

// startup is one on its way.
type startup struct {
	Recoverer
	diskState DiskState
	onOpen    func(*replicadir.Replica, replicadir.OpenResult)
	opened    map[ident.ShardID]ident.ReplicaID
}

// Start finishes what the last run left half done, and gives every replica to hold, open. That of
// the circle's shard comes first, and Folder.Circle must read it from then on. The outboxes are loaded before.
func (b Recoverer) Start(diskState DiskState, onOpen func(*replicadir.Replica, replicadir.OpenResult)) error {
	merge, err := b.MergeSteps()
	if err != nil {
		return err
	}
	s := startup{b, diskState, onOpen, map[ident.ShardID]ident.ReplicaID{}}
	return replicadir.RunSteps(append(merge,
		s.removePartialBootstrap, s.markUsedIDsLost, s.removeSupersededReplicas,
		func() error { return atomicfile.SyncDir(b.Dir) }, // what an earlier run did to them is on the disk before anything builds on it
		s.openReplicas, s.openMissingSpaceReplicas, s.removeSupersededBackups))
}

func (b startup) openReplicas() error {
	snapshots, _ := statedir.Glob(b.Path("*" + statedir.SuffixDB + statedir.SuffixSnapshot + "*")) // the pattern is right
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

// openReplica opens a replica, and makes up for notes that it lacks.
func (b startup) openReplica(shard ident.ShardID, id ident.ReplicaID) error {
	if b.opened[shard] != 0 {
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
		if err := replicadir.RunSteps(b.EraSteps(r, intent)); err != nil {
			return err
		}
		return b.openReplica(shard, intent.NewID)
	}
	b.opened[shard] = id
	b.onOpen(r, result)
	b.RepairUsedID(r)
	return b.MarkIDUsed(shard, id)
}

// openMissingCircleReplica opens the replica of the circle's shard whose state file is gone, where other files tell its number.
func (b startup) openMissingCircleReplica() error {
	states, err := b.FindReplicas(statedir.SuffixDB)
	if err != nil || slices.ContainsFunc(states, func(f *replicadir.Replica) bool { return f.Shard == ident.CircleShard }) {
		return err
	}
	id := b.HighestUsedID(ident.CircleShard)
	backups, _ := b.FindReplicas(statedir.SuffixDB + statedir.SuffixStateBackup) // it was read a moment ago
	for _, f := range backups {
		if f.Shard == ident.CircleShard {
			id = max(id, f.ID)
		}
	}
	if term, _ := b.Log.ShardStorage(ident.CircleShard).Term(1); id == 0 && term == 1 { // only the founder has the first entry
		id = 1
	}
	// mutant: a missing state was never there
	if id == 0 {
		return nil
	}
	return b.openMissingReplica(ident.CircleShard, id)
}

// openMissingSpaceReplicas does so for the spaces that are placed here, and of which the log has something. Those of
// which it has nothing are left for later: they may have been given up.
func (b startup) openMissingSpaceReplicas() error {
	for _, shard := range b.Log.Shards() {
		var p circlestate.Placement
		_ = b.Circle.ViewCircleState(func(v circlestate.View) error { // without a circle there is none
			p, _ = v.Placement(shard)
			return nil
		})
		id := p.ReplicaIDAt(b.Folder.Box)
		last, _ := b.Log.ShardStorage(shard).LastIndex()
		used := b.HighestUsedID(shard)
		if b.opened[shard] != 0 || id == 0 || last == 0 || used != 0 && used != id || replicadir.FileExists(b.Replica(shard, id).BranchPath()) {
			continue
		}
		if err := b.openMissingReplica(shard, id); err != nil {
			return err
		}
	}
	return nil
}

func (b startup) openMissingReplica(shard ident.ShardID, id ident.ReplicaID) error {
	if err := errors.Join(atomicfile.RemoveWithBackup(b.ShardPath(shard, statedir.SuffixPendingEra)), b.MarkIDUsed(shard, id)); err != nil { // without a state no era begins
		return err
	}
	return b.openReplica(shard, id)
}

// removePartialBootstrap removes what is left of a founding that was cut short, so that it can be done again. Until the
// last step the disk says DiskPartialBootstrap.
func (b startup) removePartialBootstrap() error {
	if b.diskState != DiskPartialBootstrap {
		return nil
	}
	state := b.Replica(ident.CircleShard, FirstReplicaID).Path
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

// markUsedIDsLost notes that a box has lost the numbers which it has used, before the circle's shard is here again and hides it.
func (b startup) markUsedIDsLost() error {
	states, err := b.FindReplicas(statedir.SuffixDB)
	if err != nil || b.diskState != DiskHasCircle || len(states) > 0 && states[0].Shard == ident.CircleShard || b.HighestUsedID(ident.CircleShard) > 0 {
		return err
	}
	return atomicfile.Replace(b.Path(statedir.ReplicaIDsLostFile), []byte("this box does not know which numbers it has used\n"))
}

// removeSupersededReplicas removes the states of replicas that were given up, and that another one has followed already: the
// power went before they were gone.
func (b startup) removeSupersededReplicas() error {
	states, err := b.FindReplicas(statedir.SuffixDB)
	last := map[ident.ShardID]ident.ReplicaID{}
	for _, s := range states {
		last[s.Shard] = max(last[s.Shard], s.ID)
	}
	for _, s := range states {
		if s.ID < last[s.Shard] {
			b.Logger.Info("replica given up earlier", "shard", s.Shard, "replica", s.ID)
			err = errors.Join(err, s.RemoveFiles())
		}
	}
	return err
}

// removeSupersededBackups removes the copies of replicas that another has followed.
func (b startup) removeSupersededBackups() error {
	backups, err := b.FindReplicas(statedir.SuffixDB + statedir.SuffixStateBackup)
	for _, f := range backups {
		if id := b.opened[f.Shard]; id != 0 && id != f.ID {
			err = errors.Join(err, atomicfile.Remove(f.Path+statedir.SuffixStateBackup))
		}
	}
	return err
}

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

// start is one on its way.
type start struct {
	Box
	remains Remains
	hold    func(*replicadir.Replica, replicadir.Condition)
	held    map[ident.ShardID]ident.ReplicaID
}

// Start finishes what the last run left half done, and gives every replica to hold, open. That of
// the circle's shard comes first, and Folder.Circle must read it from then on. The outboxes are loaded before.
func (b Box) Start(remains Remains, hold func(*replicadir.Replica, replicadir.Condition)) error {
	merge, err := b.MergeSteps()
	if err != nil {
		return err
	}
	s := start{b, remains, hold, map[ident.ShardID]ident.ReplicaID{}}
	return replicadir.InOrder(append(merge,
		s.dropUnfounded, s.noteNumberless, s.dropGivenUp,
		func() error { return atomicfile.SyncNames(b.Dir) }, // what an earlier run did to them is on the disk before anything builds on it
		s.openStates, s.openMissingSpaces, s.dropOldSeconds))
}

func (b start) openStates() error {
	copies, _ := statedir.Glob(b.Path("*" + statedir.DotDB + statedir.DotSnapshot + "*")) // the pattern is right
	for _, path := range copies {
		os.Remove(path)
	}
	states, err := b.Find(statedir.DotDB)
	if err == nil {
		err = b.openMissingCircle()
	}
	for i := 0; err == nil && i < len(states); i++ {
		err = b.openOne(states[i].Shard, states[i].ID)
	}
	return err
}

// openOne opens a replica, and makes up for notes that it lacks.
func (b start) openOne(shard ident.ShardID, id ident.ReplicaID) error {
	if b.held[shard] != 0 {
		return fmt.Errorf("two replicas of shard %s", shard)
	}
	id, err := b.resumeEra(shard, id)
	if err != nil {
		return err
	}
	r, found, err := b.Resume(shard, id)
	if err != nil {
		return err
	}
	if note, ok := b.unnotedEra(r); ok {
		if err := replicadir.InOrder(b.EraSteps(r, note)); err != nil {
			return err
		}
		return b.openOne(shard, note.New)
	}
	b.held[shard] = id
	b.hold(r, found)
	b.CheckUsed(r)
	return b.Use(shard, id)
}

// openMissingCircle opens the replica of the circle's shard whose state file is gone, where other files tell its number.
func (b start) openMissingCircle() error {
	states, err := b.Find(statedir.DotDB)
	if err != nil || slices.ContainsFunc(states, func(f *replicadir.Replica) bool { return f.Shard == ident.CircleShard }) {
		return err
	}
	id := b.Used(ident.CircleShard)
	seconds, _ := b.Find(statedir.DotDB + statedir.DotSecond) // it was read a moment ago
	for _, f := range seconds {
		if f.Shard == ident.CircleShard {
			id = max(id, f.ID)
		}
	}
	if term, _ := b.Log.Shard(ident.CircleShard).Term(1); id == 0 && term == 1 { // only the founder has the first entry
		id = 1
	}
	// mutant: a missing state was never there
	if id == 0 {
		return nil
	}
	return b.openMissing(ident.CircleShard, id)
}

// openMissingSpaces does so for the spaces that are placed here, and of which the log has something. Those of
// which it has nothing are left for later: they may have been given up.
func (b start) openMissingSpaces() error {
	for _, shard := range b.Log.Shards() {
		var p circlestate.Placement
		_ = b.Circle.Directory(func(v circlestate.View) error { // without a circle there is none
			p, _ = v.Placement(shard)
			return nil
		})
		id := p.NumberAt(b.Folder.Box)
		last, _ := b.Log.Shard(shard).LastIndex()
		used := b.Used(shard)
		if b.held[shard] != 0 || id == 0 || last == 0 || used != 0 && used != id || replicadir.Exists(b.Replica(shard, id).BranchPath()) {
			continue
		}
		if err := b.openMissing(shard, id); err != nil {
			return err
		}
	}
	return nil
}

func (b start) openMissing(shard ident.ShardID, id ident.ReplicaID) error {
	if err := errors.Join(atomicfile.Drop(b.ShardPath(shard, statedir.DotEra)), b.Use(shard, id)); err != nil { // without a state no era begins
		return err
	}
	return b.openOne(shard, id)
}

// dropUnfounded removes what is left of a founding that was cut short, so that it can be done again. Until the
// last step the disk says OfFounding.
func (b start) dropUnfounded() error {
	if b.remains != OfFounding {
		return nil
	}
	state := b.Replica(ident.CircleShard, Founder).Path
	dir := filepath.Dir(state)
	names, err := filesOfShards(dir)
	if err == nil {
		err = b.ForgetLog(ident.CircleShard)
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

// noteNumberless notes that a box has lost the numbers which it has used, before the circle's shard is here again and hides it.
func (b start) noteNumberless() error {
	states, err := b.Find(statedir.DotDB)
	if err != nil || b.remains != OfCircle || len(states) > 0 && states[0].Shard == ident.CircleShard || b.Used(ident.CircleShard) > 0 {
		return err
	}
	return atomicfile.Replace(b.Path(statedir.Numberless), []byte("this box does not know which numbers it has used\n"))
}

// dropGivenUp removes the states of replicas that were given up, and that another one has followed already: the
// power went before they were gone.
func (b start) dropGivenUp() error {
	states, err := b.Find(statedir.DotDB)
	last := map[ident.ShardID]ident.ReplicaID{}
	for _, s := range states {
		last[s.Shard] = max(last[s.Shard], s.ID)
	}
	for _, s := range states {
		if s.ID < last[s.Shard] {
			b.Logger.Info("replica given up earlier", "shard", s.Shard, "replica", s.ID)
			err = errors.Join(err, s.Remove())
		}
	}
	return err
}

// dropOldSeconds removes the copies of replicas that another has followed.
func (b start) dropOldSeconds() error {
	seconds, err := b.Find(statedir.DotDB + statedir.DotSecond)
	for _, f := range seconds {
		if id := b.held[f.Shard]; id != 0 && id != f.ID {
			err = errors.Join(err, atomicfile.Remove(f.Path+statedir.DotSecond))
		}
	}
	return err
}

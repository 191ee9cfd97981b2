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

// mergeNote is the note that this box merges. It stands from before anything was moved
// until everything is.
type mergeNote struct {
	Old ident.ReplicaID `cbor:"1,keyasint"` // of the circle's shard, on the branch
	New ident.ReplicaID `cbor:"2,keyasint"` // at those who go on
	// Move: the replicas of spaces stay as they are, and follow the placements of the other records.
	Move bool `cbor:"3,keyasint,omitempty"`
	// From is the circle that is left, where the other one has taken it in. The twins of that marriage become branches.
	From ident.CircleID `cbor:"4,keyasint,omitempty"`
}

const maxMergeNote = 1 << 10 // bytes

// NoteMerge has the next Start merge: all states become branches, and the peer copy of the directory
// follows the replica old, under the number id.
func (b Box) NoteMerge(old, id ident.ReplicaID) error {
	return atomicfile.Keep(b.Path(statedir.Way), wire.MustMarshal(mergeNote{Old: old, New: id}))
}

// NoteMove is NoteMerge for a box that changes its circle: the directory alone becomes a branch, and the
// twins of its marriage from a circle; empty: there was none.
func (b Box) NoteMove(old, id ident.ReplicaID, from ident.CircleID) error {
	return atomicfile.Keep(b.Path(statedir.Way), wire.MustMarshal(mergeNote{Old: old, New: id, Move: true, From: from}))
}

// MergeSteps are the first of Start: they merge where a note says so, and else clear away what was fetched for it.
func (b Box) MergeSteps() (steps []func() error, _ error) {
	b.Send = func(ident.ShardID, []*outbox.Write) {}
	last := []func() error{func() error { return atomicfile.Drop(b.Path(statedir.Way)) }, b.dropPeerCopies}
	note, ok := b.readMergeNote()
	if !ok {
		return append([]func() error{b.turnBack}, last...), nil
	}
	twins, err := b.twins(note.From)
	if err != nil {
		return nil, err
	}
	states, err := b.Find(statedir.DotDB)
	for _, r := range states {
		if r.Shard != ident.CircleShard && (!note.Move || slices.Contains(twins, r.Shard)) {
			steps = append(steps, b.retireSteps(r)...)
		}
	}
	if old := b.Replica(ident.CircleShard, note.Old); replicadir.Exists(old.Path) {
		steps = append(steps, b.retireSteps(old)...)
	}
	return append(append(steps, func() error { return b.takePeerCopy(note.New) }), last...), err
}

// twins returns the spaces that go on as the other circle has them, by its fetched records.
func (b Box) twins(from ident.CircleID) (twins []ident.ShardID, err error) {
	if from == "" {
		return nil, nil
	}
	err = b.WithPeerCopy(ident.CircleShard, func(theirs *kv.Store) error {
		return theirs.View(func(r kv.Reader) error {
			v := b.Applier.Directory.View(r)
			m, _ := v.MarriageOf(from, b.Box)
			twins = m.Twins
			return v.Err()
		})
	})
	return twins, err
}

// retireSteps make a state, with all that its log has, a branch. What only it has goes
// into the journal first, so that readers here see it from the start.
func (b Box) retireSteps(r *replicadir.Replica) []func() error {
	return []func() error{
		func() error { return b.finishState(r) },
		func() error { return b.ForgetLog(r.Shard) },
		func() error {
			for _, p := range []string{b.ShardPath(r.Shard, statedir.DotUsed), b.ShardPath(r.Shard, statedir.DotEra), r.Path + statedir.DotLost, r.Path + statedir.DotReset, r.Path + statedir.DotSecond} {
				if err := atomicfile.Drop(p); err != nil {
					return err
				}
			}
			return nil
		},
		func() error {
			b.Logger.Info("branch put aside", "shard", r.Shard, "replica", r.ID)
			if replicadir.Exists(r.BranchPath()) && neverBegan(r.Path) { // the box turned back, and the branch has all
				return atomicfile.Remove(r.Path)
			}
			return atomicfile.Rename(r.Path, r.BranchPath())
		},
	}
}

// neverBegan reports whether a state is whole and has no entry.
func neverBegan(path string) bool {
	state, err := kv.Open(path)
	if err != nil {
		return false
	}
	index, _ := state.Applied()
	return state.Close() == nil && index == 0
}

// finishState brings a state to the end of its log. One that is damaged stays as it is, and is told of later.
// Only where the journal cannot take what its log has does the start fail, since that log is about to go.
func (b Box) finishState(r *replicadir.Replica) error {
	err := loadLast(r)
	if errors.Is(err, kv.ErrDamaged) {
		b.Logger.Error("state file damaged", "shard", r.Shard, "err", err)
		ws, err := b.logged(r) // all since the sides parted, unless the log was cut
		return errors.Join(err, b.Keep(r.Shard, ws))
	}
	if err != nil {
		return err
	}
	if r.LogGoesOn() {
		err = r.ApplyTail()
	}
	err = errors.Join(err, r.State.Flush())
	if err == nil && r.Shard != ident.CircleShard {
		b.journalBranch(r)
	}
	return errors.Join(err, r.State.Close())
}

// loadLast opens the state file; that which was kept aside as damaged, while none has come from another house.
func loadLast(r *replicadir.Replica) error {
	aside := r.Damaged()
	if err := r.Load(); err != nil || r.Applied() > 0 || len(aside) == 0 {
		return err
	}
	if err := errors.Join(r.State.Close(), atomicfile.Rename(aside[0], r.Path)); err != nil {
		return err
	}
	return r.Load()
}

// journalBranch keeps as writes what a state has and its peer copy has not, with the houses named as those do who go on.
// Without that the branch is compared later.
func (b Box) journalBranch(r *replicadir.Replica) {
	if !replicadir.Exists(b.ShardPath(r.Shard, statedir.DotTheirs)) {
		return
	}
	by := b.importer(r.ID, func(fn func(circlestate.View) error) error {
		return peek(b.ShardPath(ident.CircleShard, statedir.DotTheirs), func(r kv.Reader) error { return fn(b.Applier.Directory.View(r)) })
	})
	if err := b.keepDifferences(r, by); err != nil {
		b.Logger.Warn("to be compared later", "shard", r.Shard, "err", err)
	}
}

// takePeerCopy puts the fetched records of the circle in place, as a replica that has
// promised nothing yet.
func (b Box) takePeerCopy(id ident.ReplicaID) error {
	fresh := b.Replica(ident.CircleShard, id)
	if replicadir.Exists(fresh.Path) { // up to the note, all was done
		return nil
	}
	return fresh.Adopt(b.ShardPath(ident.CircleShard, statedir.DotTheirs))
}

// readMergeNote returns the note that this box merges, if one stands and can be followed. Else it is done
// already, or the box is still on its branch, and will merge again.
func (b Box) readMergeNote() (w mergeNote, ok bool) {
	data, err := atomicfile.Kept(b.Path(statedir.Way), maxMergeNote)
	if errors.Is(err, fs.ErrNotExist) {
		return w, false
	}
	if err == nil {
		err = wire.Unmarshal(data, &w)
	}
	b.dropDamagedCopies()
	old := replicadir.Exists(b.Replica(ident.CircleShard, w.Old).Path) || replicadir.Exists(b.Replica(ident.CircleShard, w.Old).BranchPath())
	ok = err == nil && old && b.copyCounts(w.New)
	if !ok {
		b.Logger.Warn("note of a merge is not followed", "err", err)
	}
	return w, ok
}

// turnBack takes the box's own records of the circle up again, if a merge had retired them and put no others in their place.
func (b Box) turnBack() error {
	if !replicadir.Exists(b.Path(statedir.Way)) && !replicadir.Exists(b.ShardPath(ident.CircleShard, statedir.DotTheirs)) {
		return nil
	}
	circle := b.Path(ident.CircleShard.String() + "-*")
	states, _ := statedir.Glob(circle + statedir.DotDB) // the patterns are good ones
	branches, _ := statedir.Glob(circle + statedir.DotBranch)
	if len(states) > 0 || len(branches) != 1 {
		return nil
	}
	return atomicfile.Rename(branches[0], strings.TrimSuffix(branches[0], statedir.DotBranch)+statedir.DotDB)
}

// copyCounts reports whether fetched records of the circle are here that count this box under a number.
func (b Box) copyCounts(id ident.ReplicaID) (counted bool) {
	if !replicadir.Exists(b.ShardPath(ident.CircleShard, statedir.DotTheirs)) {
		return false
	}
	err := b.WithPeerCopy(ident.CircleShard, func(theirs *kv.Store) error {
		return theirs.View(func(r kv.Reader) error {
			p, _ := b.Applier.Directory.View(r).Placement(ident.CircleShard)
			counted = p.NumberAt(b.Box) == id
			return nil
		})
	})
	return err == nil && counted
}

// dropDamagedCopies removes fetched states that do not open. A space without one is compared later.
func (b Box) dropDamagedCopies() {
	files, _ := statedir.Glob(b.Path("*" + statedir.DotTheirs)) // the pattern is a good one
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

// dropPeerCopies removes copies that were fetched and are of no use any more.
func (b Box) dropPeerCopies() error {
	files, err := statedir.Glob(b.Path("*" + statedir.DotTheirs + "*"))
	for _, f := range files {
		err = errors.Join(err, os.Remove(f))
	}
	return err
}

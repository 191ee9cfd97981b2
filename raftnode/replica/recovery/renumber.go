package recovery

import (
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/replica/replicadir"
)

// Place is the number, the term and the state with which a replica goes on that has no log.
type Place struct {
	ID    ident.ReplicaID // its old number, or a new one
	Term  uint64          // up to which it takes part in nothing; zero: that of its state
	State string          // a file that takes the place of its state; empty: the state stays
	Alone bool            // nobody else had more: a part of what the log said may be lost
}

// RenumberSteps put a replica whose log is lost into its place.
func (b Box) RenumberSteps(r *replicadir.Replica, p Place) (steps []func() error) {
	if p.State != "" {
		steps = append(steps, func() error { return r.State.Replace(p.State) })
	}
	return append(steps, r.Renumber(p.ID, p.Term)...)
}

// PartedSteps make a branch of a replica whose state has parted, and go on with the peer copy. A power cut before
// the note leaves the replica as it was, one after it without its log.
func (b Box) PartedSteps(rep *replicadir.Replica, p Place) []func() error {
	return append([]func() error{func() error { return b.branchOff(rep) }, rep.NoteLost}, b.RenumberSteps(rep, p)...)
}

// branchOff makes a branch of all that a replica has. That gets a number of its own: the replica may part again
// before it is home. What only it has is in the journal first, so that readers here never miss it.
func (b Box) branchOff(rep *replicadir.Replica) error {
	// mutant: give way without a branch
	id := NewNumber(rep.ID)
	path, half := b.Replica(rep.Shard, id).BranchPath(), b.ShardPath(rep.Shard, statedir.DotTheirs)+statedir.DotMine // a start removes the half
	if err := b.Finish(rep, id); err != nil {
		return err
	}
	if _, err := rep.State.Copy(half); err != nil {
		return err
	}
	if err := atomicfile.Rename(half, path); err != nil {
		return err
	}
	return b.Branched(path)
}

// RejoinSteps are for a box without which its circle went on. Its directory becomes a branch, and the peer copy
// follows it, under a new number. After a power cut between two steps, the box asks to be let in once more.
func (b Box) RejoinSteps(rep *replicadir.Replica, id ident.ReplicaID) []func() error {
	p := Place{ID: id, State: b.ShardPath(rep.Shard, statedir.DotTheirs)}
	return append([]func() error{
		func() error { return b.keepRecords(rep) },
		rep.NoteLost, // their records and the log here are no pair: after a power cut in between, the log counts no more
	}, b.RenumberSteps(rep, p)...)
}

// keepRecords makes what the circle's records here have a branch, before others take their place. After a power cut
// in between, both are there, and the branch stays as it is: what is beside it may be the others' by then. What was
// decided alone stands in the log, too; other entries may never have been decided, and stay behind.
func (b Box) keepRecords(rep *replicadir.Replica) error {
	if replicadir.Exists(rep.BranchPath()) {
		return nil
	}
	if rep.VotesAlone() && rep.LogGoesOn() {
		if err := rep.ApplyTail(); err != nil {
			return err
		}
	}
	half := b.ShardPath(rep.Shard, statedir.DotTheirs) + statedir.DotMine // a start removes it
	if _, err := rep.State.Copy(half); err != nil {
		return err
	}
	return atomicfile.Rename(half, rep.BranchPath())
}

package recovery

import (
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/replica/replicadir"
)

// RestartPoint is the number, the term and the state with which a replica goes on that has no log.
type RestartPoint struct {
	ID                 ident.ReplicaID // its old number, or a new one
	Term               uint64          // up to which it takes part in nothing; zero: that of its state
	StatePath          string          // a file that takes the place of its state; empty: the state stays
	MayHaveLostEntries bool            // nobody else had more: a part of what the log said may be lost
}

// RestartSteps put a replica whose log is lost into its place.
func (b Recoverer) RestartSteps(r *replicadir.Replica, p RestartPoint) (steps []func() error) {
	if p.StatePath != "" {
		steps = append(steps, func() error { return r.State.Replace(p.StatePath) })
	}
	return append(steps, r.ChangeIDSteps(p.ID, p.Term)...)
}

// DivergedSteps make a branch of a replica whose state has parted, and go on with the peer copy. A power cut before
// the note leaves the replica as it was, one after it without its log.
func (b Recoverer) DivergedSteps(rep *replicadir.Replica, p RestartPoint) []func() error {
	return append([]func() error{func() error { return b.copyStateToBranch(rep) }, rep.MarkLogLost}, b.RestartSteps(rep, p)...)
}

// copyStateToBranch makes a branch of all that a replica has. That gets a number of its own: the replica may part again
// before it is home. What only it has is in the journal first, so that readers here never miss it.
func (b Recoverer) copyStateToBranch(rep *replicadir.Replica) error {
	// mutant: give way without a branch
	id := RandomReplicaID(rep.ID)
	path, tempPath := b.Replica(rep.Shard, id).BranchPath(), b.ShardPath(rep.Shard, statedir.SuffixPeerState)+statedir.SuffixPartialBranch // a start removes the half
	if err := b.PrepareBranch(rep, id); err != nil {
		return err
	}
	if _, err := rep.State.WriteSnapshot(tempPath); err != nil {
		return err
	}
	if err := atomicfile.Rename(tempPath, path); err != nil {
		return err
	}
	return b.OnBranchCreated(path)
}

// RejoinSteps are for a box without which its circle went on. Its directory becomes a branch, and the peer copy
// follows it, under a new number. After a power cut between two steps, the box asks to be let in once more.
func (b Recoverer) RejoinSteps(rep *replicadir.Replica, id ident.ReplicaID) []func() error {
	p := RestartPoint{ID: id, StatePath: b.ShardPath(rep.Shard, statedir.SuffixPeerState)}
	return append([]func() error{
		func() error { return b.saveCircleStateAsBranch(rep) },
		rep.MarkLogLost, // their records and the log here are no pair: after a power cut in between, the log counts no more
	}, b.RestartSteps(rep, p)...)
}

// saveCircleStateAsBranch makes what the circle's records here have a branch, before others take their place. After a power cut
// in between, both are there, and the branch stays as it is: what is beside it may be the others' by then. What was
// decided alone stands in the log, too; other entries may never have been decided, and stay behind.
func (b Recoverer) saveCircleStateAsBranch(rep *replicadir.Replica) error {
	if replicadir.FileExists(rep.BranchPath()) {
		return nil
	}
	if rep.IsSoleVoter() && rep.LogContinuesState() {
		if err := rep.ApplyLogTail(); err != nil {
			return err
		}
	}
	tempPath := b.ShardPath(rep.Shard, statedir.SuffixPeerState) + statedir.SuffixPartialBranch // a start removes it
	if _, err := rep.State.WriteSnapshot(tempPath); err != nil {
		return err
	}
	return atomicfile.Rename(tempPath, rep.BranchPath())
}

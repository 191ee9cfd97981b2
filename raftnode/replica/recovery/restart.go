package recovery

import (
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/replica/replicadir"
)

// LogLossRestartPoint is the replica ID, term and state with which a replica continues after its raft log
// is lost.
type LogLossRestartPoint struct {
	ID                 ident.ReplicaID // the old replica ID or a new one
	Term               uint64          // raft term up to which the replica must not participate; 0 means the term of its state
	StatePath          string          // file that replaces the state; empty keeps the state
	MayHaveLostEntries bool            // no other box had a longer log, so some entries may be lost
}

// RestartAfterLogLossSteps returns the steps that restart a replica whose raft log is lost from the point p.
func (b Recoverer) RestartAfterLogLossSteps(r *replicadir.Replica, p LogLossRestartPoint) (steps []func() error) {
	if p.StatePath != "" {
		steps = append(steps, func() error { return r.State.Replace(p.StatePath) })
	}
	return append(steps, r.ChangeIDSteps(p.ID, p.Term)...)
}

// DivergenceRecoverySteps returns the steps that save a copy of a diverged replica's state as a
// branch, to be merged back later, and then restart the replica from the peer's state that p names.
// A power cut before the steps mark the raft log as lost leaves the replica unchanged. After a
// later power cut, the replica starts as one that has lost its log.
func (b Recoverer) DivergenceRecoverySteps(rep *replicadir.Replica, p LogLossRestartPoint) []func() error {
	return append([]func() error{func() error { return b.copyStateToBranch(rep) }, rep.MarkLogLost}, b.RestartAfterLogLossSteps(rep, p)...)
}

// copyStateToBranch copies a diverged replica's state, with its whole raft log applied, to a new
// branch file whose changes are merged back later. The branch gets its own replica ID, because the
// replica may diverge again before that merge. Changes that only the branch has are saved to the
// journal first, so that readers at this box never miss them.
func (b Recoverer) copyStateToBranch(rep *replicadir.Replica) error {
	// mutant: discard diverged state without saving a branch
	id := RandomReplicaID(rep.ID)
	path, tempPath := b.Replica(rep.Shard, id).BranchPath(), b.ShardPath(rep.Shard, statedir.SuffixPeerState)+statedir.SuffixPartialBranch // startup removes tempPath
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

// RejoinSteps returns the steps for a box whose circle has continued without it. They save a copy
// of the box's circle state as a branch file, and replace that state with one fetched from a peer,
// under the new replica ID id. After a power cut between two steps, the box asks to be admitted
// again.
func (b Recoverer) RejoinSteps(rep *replicadir.Replica, id ident.ReplicaID) []func() error {
	p := LogLossRestartPoint{ID: id, StatePath: b.ShardPath(rep.Shard, statedir.SuffixPeerState)}
	return append([]func() error{
		func() error { return b.saveCircleStateAsBranch(rep) },
		rep.MarkLogLost, // the local log does not match the peer's state: ignore it after a power cut
	}, b.RestartAfterLogLossSteps(rep, p)...)
}

// saveCircleStateAsBranch saves a copy of the local circle state as a branch file before a peer's
// state replaces it. If a power cut interrupted an earlier attempt, the branch file may already
// exist. It is then left unchanged, because the local state may already be the peer's.
//
// If the replica is the only voter, its log entries count as committed and are applied first.
// Otherwise the unapplied entries may never have been committed, and they are left out.
func (b Recoverer) saveCircleStateAsBranch(rep *replicadir.Replica) error {
	if replicadir.FileExists(rep.BranchPath()) {
		return nil
	}
	if rep.IsSoleVoter() && rep.LogContinuesState() {
		if err := rep.ApplyLogTail(); err != nil {
			return err
		}
	}
	tempPath := b.ShardPath(rep.Shard, statedir.SuffixPeerState) + statedir.SuffixPartialBranch // startup removes this file
	if _, err := rep.State.WriteSnapshot(tempPath); err != nil {
		return err
	}
	return atomicfile.Rename(tempPath, rep.BranchPath())
}

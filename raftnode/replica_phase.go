package raftnode

import (
	"errors"
	"fmt"
	"slices"
)

// A replica is in one phase. While it has a group, that has one standing and one intake, each with any of the
// other. Nothing changes them but move, which holds every step against the tables here.

// replicaPhase is where a replica is in its life. One that is healed, or gets another number, ends, and is opened anew.
type replicaPhase string

const (
	phaseOpened  replicaPhase = ""          // its files are open; nothing drives it
	phaseNoState replicaPhase = "stateless" // its state is damaged: no group and no applier, until it has another (repair.go)
	phaseNoLog   replicaPhase = "logless"   // its votes are lost: no group and no applier, until it has a place (repair_log.go)
	phaseRunning replicaPhase = "running"   // it has a group, which takes part
	phaseStopped replicaPhase = "stopped"   // it has a group, which takes part in nothing; failure says why
	phaseEnding  replicaPhase = "ending"    // its group is gone; its applier does the last work
	phaseEnded   replicaPhase = "ended"     // the Node does not hold it any more
)

// Next lists where one step may lead.
func (p replicaPhase) Next() []replicaPhase {
	return map[replicaPhase][]replicaPhase{
		phaseOpened:  {phaseNoState, phaseNoLog, phaseRunning},
		phaseNoState: {phaseEnding},
		phaseNoLog:   {phaseEnding},
		phaseRunning: {phaseStopped, phaseEnding},
		phaseStopped: {phaseEnding},
		phaseEnding:  {phaseEnded},
	}[p]
}

// needsRepair reports whether a replica waits to be healed before raft may run.
func (p replicaPhase) needsRepair() bool { return p == phaseNoState || p == phaseNoLog }

// membershipStatus is how a group stands with the rest of its shard.
type membershipStatus string

const (
	statusPlaced         membershipStatus = ""         // it belongs there
	statusProposingEra   membershipStatus = "offering" // most voters left the circle: it asks to begin an era (eras_takeover.go)
	statusUnplaced       membershipStatus = "unplaced" // the placement does not name it any more (group_placement.go)
	statusRemoved        membershipStatus = "gone"     // and neither does the membership, as another replica said
	statusDiverged       membershipStatus = "parted"   // its state is not the leader's: it is silent until it has that one (eras_diverged.go)
	statusBecomingBranch membershipStatus = "outgoing" // the shard goes on without it: it becomes a branch (eras_branch.go)
)

// Next lists where one step may lead.
func (s membershipStatus) Next() []membershipStatus {
	return map[membershipStatus][]membershipStatus{
		statusPlaced:         {statusProposingEra, statusUnplaced, statusDiverged, statusBecomingBranch},
		statusProposingEra:   {statusPlaced, statusBecomingBranch},
		statusUnplaced:       {statusPlaced, statusProposingEra, statusRemoved, statusDiverged, statusBecomingBranch},
		statusDiverged:       {statusPlaced},
		statusBecomingBranch: {statusRemoved},
		statusRemoved:        {statusPlaced, statusBecomingBranch},
	}[s]
}

// snapshotPhase is how far a snapshot has come to a group (group_snapshot.go).
type snapshotPhase string

const (
	snapshotNone       snapshotPhase = ""
	snapshotFetching   snapshotPhase = "fetching"   // it is on its way
	snapshotInstalling snapshotPhase = "installing" // it is being put in place; what raft gives to the log waits
)

// Next lists where one step may lead.
func (i snapshotPhase) Next() []snapshotPhase {
	return map[snapshotPhase][]snapshotPhase{
		snapshotNone:       {snapshotFetching, snapshotInstalling},
		snapshotFetching:   {snapshotNone},
		snapshotInstalling: {snapshotNone},
	}[i]
}

// transition takes one step. It panics at one that the table does not have.
func transition[S interface {
	~string
	Next() []S
}](current *S, to S) {
	if *current != to && !slices.Contains((*current).Next(), to) {
		panic(fmt.Sprintf("raftnode: no way from %T %q to %q", to, *current, to))
	}
	*current = to
}

// currentPhase returns the phase of the replica.
func (r *replica) currentPhase() replicaPhase {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.phase
}

// setPhase moves the replica to a phase; on the loop, or before the Node holds it.
func (r *replica) setPhase(p replicaPhase) {
	r.mu.Lock()
	defer r.mu.Unlock()
	transition(&r.phase, p)
	r.activity.raise()
	switch p {
	case phaseNoState:
		r.failErr = ErrStateCorrupt
	case phaseNoLog:
		r.failErr = ErrLogLost
	case phaseEnded:
		r.end()
	}
}

// isLogLost reports whether the log is lost. That holds while the replica ends, too, which may take long on a full disk.
func (r *replica) isLogLost() bool { return errors.Is(r.failure(), ErrLogLost) }

package raftnode

import (
	"errors"
	"fmt"
	"slices"
)

// A replica is in one phase. While it has a group, that has one standing and one intake, each with any of the
// other. Nothing changes them but move, which holds every step against the tables here.

// phase is where a replica is in its life. One that is healed, or gets another number, ends, and is opened anew.
type phase string

const (
	opened    phase = ""          // its files are open; nothing drives it
	stateless phase = "stateless" // its state is damaged: no group and no applier, until it has another (healer.go)
	logless   phase = "logless"   // its votes are lost: no group and no applier, until it has a place (healer_log.go)
	running   phase = "running"   // it has a group, which takes part
	stopped   phase = "stopped"   // it has a group, which takes part in nothing; failure says why
	ending    phase = "ending"    // its group is gone; its applier does the last work
	ended     phase = "ended"     // the Node does not hold it any more
)

// Next lists where one step may lead.
func (p phase) Next() []phase {
	return map[phase][]phase{
		opened:    {stateless, logless, running},
		stateless: {ending},
		logless:   {ending},
		running:   {stopped, ending},
		stopped:   {ending},
		ending:    {ended},
	}[p]
}

// waits reports whether a replica waits to be healed before raft may run.
func (p phase) waits() bool { return p == stateless || p == logless }

// standing is how a group stands with the rest of its shard.
type standing string

const (
	placed   standing = ""         // it belongs there
	offering standing = "offering" // most voters left the circle: it asks to begin an era (eras_takeover.go)
	unplaced standing = "unplaced" // the placement does not name it any more (group_placed.go)
	gone     standing = "gone"     // and neither does the membership, as another replica said
	parted   standing = "parted"   // its state is not the leader's: it is silent until it has that one (eras_part.go)
	outgoing standing = "outgoing" // the shard goes on without it: it becomes a branch (eras_leave.go)
)

// Next lists where one step may lead.
func (s standing) Next() []standing {
	return map[standing][]standing{
		placed:   {offering, unplaced, parted, outgoing},
		offering: {placed, outgoing},
		unplaced: {placed, offering, gone, parted, outgoing},
		parted:   {placed},
		outgoing: {gone},
		gone:     {placed, outgoing},
	}[s]
}

// intake is how far a snapshot has come to a group (group_snapshot.go).
type intake string

const (
	noSnapshot intake = ""
	fetching   intake = "fetching"   // it is on its way
	installing intake = "installing" // it is being put in place; what raft gives to the log waits
)

// Next lists where one step may lead.
func (i intake) Next() []intake {
	return map[intake][]intake{
		noSnapshot: {fetching, installing},
		fetching:   {noSnapshot},
		installing: {noSnapshot},
	}[i]
}

// move takes one step. It panics at one that the table does not have.
func move[S interface {
	~string
	Next() []S
}](now *S, to S) {
	if *now != to && !slices.Contains((*now).Next(), to) {
		panic(fmt.Sprintf("raftnode: no way from %T %q to %q", to, *now, to))
	}
	*now = to
}

// in returns the phase of the replica.
func (r *replica) in() phase {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.phase
}

// enter moves the replica to a phase; on the loop, or before the Node holds it.
func (r *replica) enter(p phase) {
	r.mu.Lock()
	defer r.mu.Unlock()
	move(&r.phase, p)
	r.stir.raise()
	switch p {
	case stateless:
		r.failed = ErrStateDamaged
	case logless:
		r.failed = ErrLogLost
	case ended:
		r.end()
	}
}

// lacksLog reports whether the log is lost. That holds while the replica ends, too, which may take long on a full disk.
func (r *replica) lacksLog() bool { return errors.Is(r.failure(), ErrLogLost) }

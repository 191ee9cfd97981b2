package raftnode

import (
	"context"
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/replica/replicadir"
)

// ErrDecides says that this box decides for the circle, alone: the others, who went on without it, come home to it.
var ErrDecides = errors.New("this box decides for the circle")

// Rejoin is Node.Rejoin.
func (e *eras) Rejoin(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	e.peers.Add(boxes)
	if there, err := e.mayRejoin(id); there || err != nil {
		return err
	}
	if err := e.copies.fetch(ctx, ident.CircleShard, boxes, id); err != nil {
		return err
	}
	return await(ctx, e.mail, func(done func(error)) { e.rejoin(id, done) })
}

// mayRejoin tells whether the box has that place already, or why it cannot take it.
func (e *eras) mayRejoin(id ident.ReplicaID) (there bool, err error) {
	rep := e.replicas.get(ident.CircleShard)
	switch {
	case rep == nil:
		return false, ErrNoCircle
	case rep.ID == id: // its log was lost, and it found its place by itself
		return true, nil
	case id <= e.folder.Used(rep.Shard):
		return false, fmt.Errorf("replica %d: that number was used here", id)
	case rep.VotesAlone() && !rep.lacksLog():
		return false, ErrDecides
	}
	return false, nil
}

// rejoin moves the replica of the circle's shard to its new number; on the loop.
func (e *eras) rejoin(id ident.ReplicaID, then func(error)) {
	if there, err := e.mayRejoin(id); there || err != nil {
		then(err)
		return
	}
	rep := e.replicas.get(ident.CircleShard)
	if rep.in() == stateless {
		then(errors.New("the records of the circle are being healed"))
		return
	}
	steps := func() error { return replicadir.InOrder(e.recovery.RejoinSteps(rep.Replica, id)) }
	e.lifecycle.end(rep, exit{as: id, steps: steps, fatal: rep.in() != logless, then: func(err error) {
		if err == nil {
			e.log.Info("back in the circle", "replica", id)
			err = e.branches.open(rep.BranchPath())
		}
		then(err)
	}})
}

// ErrAnew ends Run when the box must be started again: what it has to do next, it does
// before anything else moves.
var ErrAnew = errors.New("the box begins anew")

// MergeInto is Node.MergeInto.
func (e *eras) MergeInto(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	old := e.replicas.get(ident.CircleShard)
	if old == nil {
		return ErrNoCircle
	}
	if old.failure() != nil {
		return fmt.Errorf("merge: %w", old.failure())
	}
	if err := e.copies.fetchForMerge(ctx, id, boxes); err != nil {
		return fmt.Errorf("merge: %w", err)
	}
	if err := e.recovery.NoteMerge(old.ID, id); err != nil {
		return fmt.Errorf("merge: %w", err)
	}
	e.log.Info("gives way", "replica", id)
	e.mail.put(func() { e.loop.stopWith(ErrAnew) })
	return nil
}

package raftnode

import (
	"context"
	"errors"
	"fmt"

	"redhen/provision/ident"
	"redhen/raftnode/disk"
)

// ErrDecides says that this box decides for the circle, alone: the others, who went on without it, come home to it.
var ErrDecides = errors.New("this box decides for the circle")

// Rejoin has this box take part in the circle's shard under a number that those gave
// it who went on without it, with their records. Its own may have what nobody else heard of: they are put aside as a
// branch (branch.go), and stay until all of that is home. Its spaces follow by themselves: what only this box has of
// them goes into the journals, and from there to the others. ErrDecides: nothing was changed, nor by any other error.
func (n *Node) Rejoin(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	n.peers.Add(boxes)
	if there, err := n.mayRejoin(id); there || err != nil {
		return err
	}
	if err := n.fetchCopy(ctx, ident.CircleShard, boxes, id); err != nil {
		return err
	}
	return await(ctx, n.mail, func(done func(error)) { n.rejoin(id, done) })
}

// mayRejoin tells whether the box has that place already, or why it cannot take it.
func (n *Node) mayRejoin(id ident.ReplicaID) (there bool, err error) {
	rep := n.replica(ident.CircleShard)
	switch {
	case rep == nil:
		return false, ErrNoCircle
	case rep.ID == id: // its log was lost, and it found its place by itself
		return true, nil
	case id <= n.folder.Used(rep.Shard):
		return false, fmt.Errorf("replica %d: that number was used here", id)
	case rep.VotesAlone() && !errors.Is(rep.failure(), ErrLogLost):
		return false, ErrDecides
	}
	return false, nil
}

// rejoin moves the replica of the circle's shard to its new number; on the loop.
func (n *Node) rejoin(id ident.ReplicaID, then func(error)) {
	if there, err := n.mayRejoin(id); there || err != nil {
		then(err)
		return
	}
	rep := n.replica(ident.CircleShard)
	if rep.in() == stateless {
		then(errors.New("the records of the circle are being healed"))
		return
	}
	steps := func() error { return disk.InOrder(n.recovery.RejoinSteps(rep.Replica, id)) }
	n.endReplica(rep, exit{as: id, steps: steps, fatal: rep.in() != logless, then: func(err error) {
		if err == nil {
			n.log.Info("back in the circle", "replica", id)
			err = n.openBranch(rep.BranchPath())
		}
		then(err)
	}})
}

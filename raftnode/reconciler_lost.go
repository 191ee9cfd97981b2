package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/replica/recovery"
)

// A space is lost when its boxes are gone, or when the notice period for its last copy has expired.
// It continues in a new era, either from a replica that comes back, or empty if its owner decides
// so. A replica that comes back after that belongs to an earlier era, and is merged back as a
// branch (eras_branch.go).

var (
	// ErrSpaceLost means that no box of the circle has a copy of a space.
	ErrSpaceLost = errors.New("no house has a copy")
	// ErrSpaceNotLost means that a space cannot be reset, because some box may have a copy.
	ErrSpaceNotLost = errors.New("the space is not lost")
	// ErrNoEligibleBox means that no reachable box may hold a space.
	ErrNoEligibleBox = errors.New("no box may hold the space")
)

// isSpaceLost reports whether no box of the circle is placed to hold a space.
func (c *circleReader) isSpaceLost(shard ident.ShardID) (lost bool) {
	_ = c.ViewCircleState(func(v circlestate.View) error { // without a circle, nothing is known
		lost = v.IsSpaceLost(shard)
		return nil
	})
	return lost
}

// errIfLost returns [ErrSpaceLost] if there is no copy to read from, and therefore none to write
// to.
func (s *Space) errIfLost() error {
	if s.localReplica() == nil && s.fallbackReplica() == nil && s.circle.isSpaceLost(s.id) {
		return ErrSpaceLost
	}
	return nil
}

// reconcileLostSpace handles the local replica of a lost space. It ends the replica if it is empty
// or its notice period has expired. Otherwise it lets the space continue from that replica. It runs
// on the Raft loop.
func (sw *replicaReconciler) reconcileLostSpace(shard ident.ShardID, loss *circlestate.LostSpace) {
	sw.resetSeenIndex(shard)
	rep, g := sw.replicas.get(shard), sw.loop.groups[shard]
	if rep == nil {
		return
	}
	// mutant: a copy that comes back is thrown away
	refused := slices.Contains(loss.RefusingBoxes, sw.cfg.Box)
	switch {
	case g == nil && refused:
		sw.removeReplica(shard)
	case g == nil:
	case refused, rep.AppliedIndex() == 0 && rep.failure() == nil:
		sw.lifecycle.removeFormerMember(g)
	default:
		g.revivesLostSpace = true
	}
}

// resetSeenIndex stops local readers from waiting for an index of a history that has ended.
func (sw *replicaReconciler) resetSeenIndex(shard ident.ShardID) {
	if s := sw.spaces.all()[shard]; s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.seenIndex, s.recentWrites = 0, nil
	}
}

// initialMembership returns the membership with which a replica creates its space. It returns nil
// if the replica gets its state from other boxes.
func (sw *replicaReconciler) initialMembership(shard ident.ShardID, p circlestate.Placement, first []placement.Replica, id ident.ReplicaID) *confstate.Membership {
	if p.LastResetEra == 0 || p.LastResetEra != p.Era || id != p.EraFirstReplica {
		return confstate.InitialMembership(first, id)
	}
	sw.resetSeenIndex(shard)
	return new(confstate.SingleVoter(id, sw.cfg.Box, p.Era))
}

// ResetLostSpace implements [Node.ResetLostSpace].
func (pl *placementPlanner) ResetLostSpace(ctx context.Context, space ident.ShardID) error {
	var s circlestate.Space
	var p circlestate.Placement
	err := pl.circle.ViewCircleState(func(v circlestate.View) error {
		s, _ = v.Space(space)
		switch p, _ = v.Placement(space); {
		case v.Level() < 2:
			return ErrOutdatedBox
		case p.LossRecord == nil:
			return ErrSpaceNotLost
		}
		return nil
	})
	if err != nil {
		return err
	}
	first, err := pl.InitialReplicas(space, s.Owner, s.Copies)
	if err != nil {
		return err
	}
	reset := circlestate.ResetLostSpace{Space: space, IfVersion: p.Version, Box: first[0].Box, Replica: recovery.RandomReplicaID(p.NextReplicaID)}
	switch out, err := pl.proposer.ProposeCommand(ctx, circlestate.Command{ResetLostSpace: &reset}); {
	case err != nil:
		return err
	case out.Code != circlestate.Done:
		return fmt.Errorf("%w: %s", ErrSpaceNotLost, out.Code)
	}
	return nil
}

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

// A space is lost when its boxes are gone, or the notice for its last copy is over. It goes on in a new era: from a replica
// that comes back, or empty, by its person's word. A replica that comes back after that is of an earlier era, and comes
// home as a branch (eras_branch.go).

var (
	// ErrSpaceLost says that no box of the circle has a copy of a space.
	ErrSpaceLost = errors.New("no house has a copy")
	// ErrSpaceNotLost says that a space does not begin anew, since some box may have a copy.
	ErrSpaceNotLost = errors.New("the space is not lost")
	// ErrNoEligibleBox says that no box in reach may hold a space.
	ErrNoEligibleBox = errors.New("no box may hold the space")
)

// isSpaceLost reports whether no box of the circle is meant to hold a space.
func (c *circleReader) isSpaceLost(shard ident.ShardID) (lost bool) {
	_ = c.ViewCircleState(func(v circlestate.View) error { // without a circle nothing is known
		lost = v.IsSpaceLost(shard)
		return nil
	})
	return lost
}

// errIfLost returns ErrSpaceLost where there is nothing to read from, and so nothing to write into.
func (s *Space) errIfLost() error {
	if s.localReplica() == nil && s.fallbackReplica() == nil && s.circle.isSpaceLost(s.id) {
		return ErrSpaceLost
	}
	return nil
}

// reconcileLostSpace ends a replica of a lost space that is empty or whose notice is over, and has any other go on; on the loop.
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

// resetSeenIndex has readers here wait no more for an index of a history that has ended.
func (sw *replicaReconciler) resetSeenIndex(shard ident.ShardID) {
	if s := sw.spaces.all()[shard]; s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.seenIndex, s.recentWrites = 0, nil
	}
}

// initialMembership returns the membership with which a replica begins its space, nil when it gets its state from others.
func (sw *replicaReconciler) initialMembership(shard ident.ShardID, p circlestate.Placement, first []placement.Replica, id ident.ReplicaID) *confstate.Membership {
	if p.LastResetEra == 0 || p.LastResetEra != p.Era || id != p.EraFirstReplica {
		return confstate.InitialMembership(first, id)
	}
	sw.resetSeenIndex(shard)
	return new(confstate.SingleVoter(id, sw.cfg.Box, p.Era))
}

// ResetLostSpace is Node.ResetLostSpace.
func (pl *placementPlanner) ResetLostSpace(ctx context.Context, space ident.ShardID) error {
	var s circlestate.Space
	var p circlestate.Placement
	err := pl.circle.ViewCircleState(func(v circlestate.View) error {
		s, _ = v.Space(space)
		switch p, _ = v.Placement(space); {
		case v.Level() < 2:
			return ErrOutdatedBox
		case p.Lost == nil:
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

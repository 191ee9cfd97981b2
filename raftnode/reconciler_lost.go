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

// A space is lost when the boxes that held it are gone, or when its last copy was evicted after the
// keeper's notice period. The space can restart with a new Raft membership (a new era), either from
// a replica that comes back, or empty if its owner decides so. A replica that comes back after the
// restart has a diverged history, and its changes are merged into the space (eras_branch.go).

var (
	// ErrSpaceLost means that no box of the circle has a copy of a space.
	ErrSpaceLost = errors.New("no house has a copy")
	// ErrSpaceNotLost means that a space cannot be reset, because some box may have a copy.
	ErrSpaceNotLost = errors.New("the space is not lost")
	// ErrNoEligibleBox means that no reachable box may hold a space.
	ErrNoEligibleBox = placement.ErrNoEligibleBox
)

// isSpaceLost reports whether the circle has recorded a space as lost, which means that no box is
// assigned a replica of it.
func (c *circleReader) isSpaceLost(shard ident.ShardID) bool {
	return circlestate.Read(c, func(v circlestate.View) bool {
		return v.IsSpaceLost(shard)
	})
}

// errIfLost returns [ErrSpaceLost] if there is no copy to read from, and therefore none to write
// to.
func (s *Space) errIfLost() error {
	if s.localReplica() == nil && s.fallbackReplica() == nil && s.core.circleReader.isSpaceLost(s.id) {
		return ErrSpaceLost
	}
	return nil
}

// reconcileLostSpace handles the local replica of a space that the circle has recorded as having no
// copies. It ends the replica if the replica is empty, or if this box has evicted the space and the
// notice period has expired. Otherwise it marks the replica as the one from which the space is to
// be revived. It runs on the Raft loop.
func (sw *replicaReconciler) reconcileLostSpace(shard ident.ShardID, loss *circlestate.LostSpace) {
	sw.resetSeenIndex(shard)
	rep, g := sw.replicas.get(shard), sw.loop.groups[shard]
	if rep == nil {
		return
	}
	// mutant: delete a returning replica of a lost space
	refused := slices.Contains(loss.RefusingBoxes, sw.cfg.Box)
	switch {
	case g == nil && refused:
		sw.removePurgedSpaceReplica(shard)
	case g == nil:
	case refused, rep.AppliedIndex() == 0 && rep.failure() == nil:
		sw.lifecycle.removeFormerMember(g)
	default:
		g.revivesLostSpace = true
	}
}

// resetSeenIndex forgets which log index and writes of a lost space this box has shown to readers.
// Reads would otherwise wait for an index that the restarted space may never reach.
func (sw *replicaReconciler) resetSeenIndex(shard ident.ShardID) {
	if s := sw.spaces.all()[shard]; s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.seenLogIndex, s.recentWrites = 0, nil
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
	err := pl.circleReader.ViewCircleState(func(v circlestate.View) error {
		s, _ = v.Space(space)
		switch p, _ = v.Placement(space); {
		case v.FormatLevel() < 2:
			return ErrOutdatedBox
		case p.LossRecord == nil:
			return ErrSpaceNotLost
		}
		return nil
	})
	if err != nil {
		return err
	}
	first, err := pl.InitialReplicas(space, s.OwnerID, s.DesiredCopyCount)
	if err != nil {
		return err
	}
	reset := circlestate.ResetLostSpace{Space: space, IfVersion: p.ModifiedAtIndex, Box: first[0].Box, NewReplicaID: recovery.RandomReplicaID(p.NextReplicaID)}
	switch out, err := pl.proposer.ProposeCommand(ctx, circlestate.Command{ResetLostSpace: &reset}); {
	case err != nil:
		return err
	case out.Code != circlestate.Done:
		return fmt.Errorf("%w: %s", ErrSpaceNotLost, out.Code)
	}
	return nil
}

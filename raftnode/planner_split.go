package raftnode

import (
	"context"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// When a circle splits, the leaving boxes lose access as soon as the split is committed, so the
// remaining boxes must already be able to commit without them. A split that has all its signatures
// therefore waits. The planner first takes away the leaving boxes' votes in the circle shard, and
// the leader commits the change to the roster (the list of the circle's boxes) once the Raft
// membership reflects that. The leaving boxes keep their copies of spaces, which continue in both
// circles.

// demoteSplittingBoxes returns a plan in which the boxes that are about to split off have no vote
// in the circle shard.
func demoteSplittingBoxes(v circlestate.View, boxes []placement.Box, spaces []placement.Space, plan []placement.Change) []placement.Change {
	splits := v.PendingBoxRemovals()
	if len(splits) == 0 {
		return plan
	}
	boxes = slices.Clone(boxes)
	for i, b := range boxes {
		boxes[i].IsRetiring = b.IsRetiring || isBoxStolenOrSplitOff(splits[0], b.ID)
	}
	circle := slices.DeleteFunc(slices.Clone(spaces), func(s placement.Space) bool { return s.ID != ident.CircleShard })
	rest := slices.DeleteFunc(plan, func(c placement.Change) bool { return c.Shard == ident.CircleShard })
	return append(placement.Plan(boxes, circle), rest...)
}

// isBoxStolenOrSplitOff reports whether a change to the roster (the list of the circle's boxes) removes the
// box, either as stolen or in a split of the circle.
func isBoxStolenOrSplitOff(change roster.Change, box ident.BoxID) bool {
	if theft, err := change.RemoveBody(); err == nil {
		return theft.RemovedBox == box
	}
	body, _ := change.SplitBody() // the circle state has already accepted this change
	return slices.ContainsFunc(body.LeavingBoxes, func(l roster.BoxRevision) bool { return l.Box == box })
}

// commitPendingSplit commits the first pending split of the circle that has all its signatures,
// provided that the boxes that stay and are online form a majority of the voters. pending is true
// if a split was waiting, in which case the caller should check again later.
func (pl *placementPlanner) commitPendingSplit(ctx context.Context) (pending bool, _ error) {
	var splits []roster.Change
	err := pl.circleReader.ViewCircleState(func(v circlestate.View) error {
		splits = v.PendingBoxRemovals()
		return nil
	})
	rep := pl.replicas.get(ident.CircleShard)
	if err != nil || len(splits) == 0 || rep == nil {
		return false, err
	}
	stays := func(b ident.BoxID) bool {
		return !isBoxStolenOrSplitOff(splits[0], b) && pl.peerTracker.IsMember(b) && pl.peerTracker.IsOnline(b)
	}
	// mutant: split the circle before the remaining boxes have a quorum
	if m := rep.Membership(); !m.IsMajority(m.FilterReplicasByBox(stays)) {
		return true, nil
	}
	// A leader that has left would go on to propose what the old circle needs, such as dropping this
	// box's replicas. Those proposals would be committed once it has started its own circle.
	if _, err := splits[0].SplitBody(); err == nil && isBoxStolenOrSplitOff(splits[0], pl.cfg.Box) {
		pl.proposer.loopQueue.put(func() {
			if g := pl.proposer.loop.groupOf(rep); g != nil && g.isLeader() {
				g.transferLeadership(slices.Sorted(slices.Values(g.membership.FilterReplicasByBox(stays))))
			}
		})
		return true, nil
	}
	out, err := pl.proposer.ProposeCommand(ctx, circlestate.Command{RosterChange: &circlestate.RosterChange{Change: splits[0]}})
	if err == nil {
		pl.log.Info("proposed circle split", "outcome", string(out.Code))
	}
	return true, err
}

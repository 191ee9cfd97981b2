package raftnode

import (
	"context"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

const (
	// imbalanceGracePeriod is how long the load on the boxes must have been uneven before the planner
	// moves the first replica to another box.
	imbalanceGracePeriod = 2 * time.Minute
	// rebalanceCheckInterval is the minimum time between two checks whether the planner may move
	// the next replica.
	rebalanceCheckInterval = 10 * time.Second
)

// rebalanceSchedule paces the replica moves that spread the load over the boxes. It is owned by the
// planner's goroutine.
type rebalanceSchedule struct {
	nextCheck            time.Time // no check before this time; zero while the load is even
	replicaMoveStartedAt time.Time // when the current replica move began; zero if there is none
}

// planNextRebalanceMove returns the placement changes for the next replica move, once all boxes
// but the silent ones answer and every copy has caught up. Copies therefore move one at a time. After a replica
// has moved, the planner pauses for as long as that move took.
func (pl *placementPlanner) planNextRebalanceMove(ctx context.Context, boxes []placement.Box, spaces []placement.Space) []placement.Change {
	b := &pl.rebalanceSchedule
	move, uneven := placement.Rebalance(boxes, spaces)
	switch {
	case !uneven || !pl.canRebalance():
		*b = rebalanceSchedule{}
		return nil
	case b.nextCheck.IsZero():
		b.nextCheck = time.Now().Add(imbalanceGracePeriod)
	}
	if time.Now().Before(b.nextCheck) {
		return nil
	}
	b.nextCheck = time.Now().Add(rebalanceCheckInterval)
	if slices.ContainsFunc(boxes, func(box placement.Box) bool {
		return box.IsActive && !box.IsSilent && (box.IsRetiring || !pl.peerTracker.IsOnline(box.ID))
	}) {
		return nil
	}
	answers, err := pl.evictionManager.statusCollector.CircleStatus(ctx)
	silent := pl.circleReader.silentBoxes()
	if err != nil || slices.ContainsFunc(spaces, func(s placement.Space) bool { return !isPlacementFullyReplicated(answers, s, silent) }) {
		return nil
	}
	if took := time.Since(b.replicaMoveStartedAt); !b.replicaMoveStartedAt.IsZero() && took > 2*rebalanceCheckInterval {
		b.nextCheck, b.replicaMoveStartedAt = time.Now().Add(min(took, time.Hour)), time.Time{}
		return nil
	}
	b.replicaMoveStartedAt = time.Now()
	return []placement.Change{move}
}

// canRebalance reports whether the planner may move replicas to even out the load. The circle must
// be at format level 2 or later, because only then do boxes report the sizes of spaces. In
// addition, no split, circle merge or removal of a box may be awaiting a decision. The report of a
// silent box is exempt, because it may never be confirmed.
func (pl *placementPlanner) canRebalance() bool {
	return circlestate.Read(pl.circleReader, func(v circlestate.View) bool {
		e, _ := v.PendingMerge()
		blocks := func(p circlestate.Petition) bool { return v.Absences()[p.ReportedBox()].State != circlestate.BoxSilent }
		return v.FormatLevel() >= 2 && !slices.ContainsFunc(v.Petitions(), blocks) && !e.IsActive()
	})
}

// isPlacementFullyReplicated reports whether the leader of space s, according to the box statuses
// in answers, has exactly the replicas that the placement assigns, and each of them has caught up.
// Replicas on silent boxes are exempt, and so is a space that has no leader because of them.
func isPlacementFullyReplicated(answers []Status, s placement.Space, silent []ident.BoxID) bool {
	lead := leaderShardStatus(answers, s.ID)
	if !lead.IsLeader {
		return slices.ContainsFunc(s.Replicas, func(r placement.Replica) bool { return slices.Contains(silent, r.Box) })
	}
	fits := func(m MemberStatus) bool {
		return (m.IsCaughtUp() || slices.Contains(silent, m.Box)) && slices.ContainsFunc(s.Replicas, func(r placement.Replica) bool {
			return r.ID == m.ReplicaID && m.IsVoter == (r.Role == placement.Voter)
		})
	}
	return s.ID == ident.CircleShard || len(lead.Members) == len(s.Replicas) && !slices.ContainsFunc(lead.Members, func(m MemberStatus) bool { return !fits(m) })
}

package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"log/slog"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/network/backlog"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/network/watermark"
)

// placementPlanner decides which boxes should hold the replicas of each shard. It is active only
// while this box leads the circle shard, the Raft group that stores the circle's configuration.
// Package placement has the rules.
type placementPlanner struct {
	cfg               *Config
	log               *slog.Logger
	peerTracker       *peer.Tracker
	watermarkTracker  *watermark.Tracker
	backlogs          *backlog.Table
	replicas          *replicaSet
	circleReader      *circleReader
	activitySignal    *activitySignal
	spawn             spawnFunc
	proposer          *entryProposer
	evictionManager   *evictionManager // handles spaces that a keeper has evicted from a box, and asks all boxes for their status
	rebalanceSchedule rebalanceSchedule
	absenceTracker    absenceTracker
	onlineSince       map[ident.BoxID]time.Time // since when the plans have seen each box online
}

// run recomputes the replica placements while this box leads the circle shard. It does so at every
// change of the circle state. After a failed attempt it waits for the next tick instead, because a
// rejected proposal itself counts as a change and would cause an immediate retry. It also plans
// every few seconds while a plan is unfinished or the box has activity, such as applied Raft
// entries or stored chunks.
func (pl *placementPlanner) run(ctx context.Context) {
	var activity <-chan struct{}
	for circleChanged := pl.circleReader.CircleChanged(); pl.activitySignal.wait(ctx, placementPlanInterval, activity, circleChanged); {
		activity = pl.activitySignal.nextActivity()
		pending, err := pl.planIfLeader(ctx)
		if circleChanged = pl.circleReader.CircleChanged(); err != nil {
			circleChanged = nil
		}
		if pending || err != nil {
			activity = nil
		}
	}
}

// planIfLeader computes the replica placements once, if this box leads the circle shard. pending is
// true if the caller must plan again later, because the plan depends on something that changes
// without a notification, such as which data other boxes hold.
func (pl *placementPlanner) planIfLeader(ctx context.Context) (pending bool, err error) {
	pl.observeAbsences()
	if rep := pl.replicas.get(ident.CircleShard); rep == nil || !rep.isLeader() {
		return false, nil // no need to poll: becoming leader applies a Raft entry, which triggers planning
	}
	absencesPending := pl.commitAbsences(ctx)
	attemptCtx, cancel := context.WithTimeout(ctx, commitAttemptTimeout)
	defer cancel()
	pending, err = pl.plan(attemptCtx)
	splitPending, splitErr := pl.commitPendingSplit(attemptCtx)
	if err = errors.Join(err, splitErr); err != nil && ctx.Err() == nil {
		pl.log.Debug("placement planning failed", "err", err)
	}
	return pending || splitPending || absencesPending, err
}

// plan computes which boxes should hold each shard and proposes the changes. It runs on the leader
// of the circle shard. pending is true if the caller should plan again soon.
func (pl *placementPlanner) plan(ctx context.Context) (pending bool, _ error) {
	var boxes []placement.Box
	var spaces []placement.Space
	versions := map[ident.ShardID]uint64{}
	err := pl.circleReader.ViewCircleState(func(v circlestate.View) error {
		boxes, spaces = buildPlannerInput(v, versions)
		pl.fillCapacitiesAndSpaceSizes(v, boxes, spaces)
		pl.annotateAbsences(v, boxes, spaces)
		return nil
	})
	if err != nil {
		return true, err
	}
	spaces, pending = pl.evictionManager.annotateSpaces(ctx, boxes, spaces)
	changes := placement.Plan(boxes, spaces)
	refused := pl.circleReader.ViewCircleState(func(v circlestate.View) error {
		changes = demoteSplittingBoxes(v, boxes, spaces, changes)
		return nil
	})
	if len(changes) == 0 && !pending && refused == nil {
		changes = pl.planNextRebalanceMove(ctx, boxes, spaces)
	}
	awaited := pl.boxesAwaitingCapacity(boxes)
	for _, c := range changes {
		if addsFilesTo(awaited, c, spaces) {
			continue
		}
		if len(c.Replicas) == 0 {
			pl.evictionManager.evictLastCopies(ctx, boxes, spaces, c.Shard, versions[c.Shard])
			continue
		}
		out, err := pl.proposer.ProposeCommand(ctx, circlestate.Command{SetPlacement: &circlestate.SetPlacement{
			Shard: c.Shard, IfVersion: versions[c.Shard], Replicas: c.Replicas, NextReplicaID: c.NextReplicaID,
		}})
		if err != nil {
			return true, err
		}
		pl.log.Info("proposed placement change", "shard", c.Shard, "why", c.Reason, "outcome", string(out.Code))
		if out.Code != circlestate.Done {
			refused = fmt.Errorf("placement of shard %s: %s", c.Shard, out.Code)
		}
	}
	return pending || len(changes) > 0, refused
}

// reassignClashingIDs proposes new IDs for the replicas in the placement p whose IDs belong to
// other boxes according to the shard's Raft membership m. This can happen after two parts of a
// circle ran independently and each gave the same ID to a different box. When they reunite, the
// placement may come from one part and the membership from the other. Only the shard's leader can
// detect a clash, and it calls this method again at every heartbeat.
func (pl *placementPlanner) reassignClashingIDs(shard ident.ShardID, p circlestate.Placement, m confstate.Membership) {
	set := circlestate.SetPlacement{Shard: shard, IfVersion: p.ModifiedAtIndex, Replicas: slices.Clone(p.Replicas), NextReplicaID: p.NextReplicaID}
	for id := range m.BoxByReplica {
		set.NextReplicaID = max(set.NextReplicaID, id+1)
	}
	for i, r := range set.Replicas {
		if m.HasReplicaIDConflict(r) {
			set.Replicas[i].ID = set.NextReplicaID
			set.NextReplicaID++
		}
	}
	pl.spawn(func(nodeCtx context.Context) {
		ctx, cancel := context.WithTimeout(nodeCtx, commitAttemptTimeout)
		defer cancel()
		if out, err := pl.proposer.ProposeCommand(ctx, circlestate.Command{SetPlacement: &set}); err == nil {
			pl.log.Info("proposed placement change", "shard", shard, "why", "a number at two boxes", "outcome", string(out.Code))
		}
	})
}

// InitialReplicas implements [Node.InitialReplicas].
func (pl *placementPlanner) InitialReplicas(space ident.ShardID, owner ident.AccountID, copies int) ([]placement.Replica, error) {
	var first []placement.Replica
	err := pl.circleReader.ViewCircleState(func(v circlestate.View) error {
		boxes, spaces := buildPlannerInput(v, map[ident.ShardID]uint64{})
		pl.fillCapacitiesAndSpaceSizes(v, boxes, spaces)
		pl.markOfflineBoxesInactive(boxes)
		first = placement.PlaceNewSpace(boxes, spaces, placement.Space{ID: space, OwnerAccountID: owner, DesiredReplicaCount: copies, NextReplicaID: 1})
		return nil
	})
	if err == nil && len(first) == 0 {
		err = ErrNoEligibleBox
	}
	return first, err
}

// markOfflineBoxesInactive marks the offline boxes as inactive, so that a new space does not start on an
// offline box while another box is online. The planner can add a replica on the offline box later.
func (pl *placementPlanner) markOfflineBoxesInactive(boxes []placement.Box) {
	for i := range boxes {
		if !pl.peerTracker.IsOnline(boxes[i].ID) {
			boxes[i].IsActive = false
		}
	}
}

func buildPlannerInput(v circlestate.View, versions map[ident.ShardID]uint64) ([]placement.Box, []placement.Space) {
	var boxes []placement.Box
	r, absences := v.Roster(), v.Absences()
	for _, b := range r.AllBoxes() {
		s, absence := v.BoxSettings(b.ID), absences[b.ID].State
		if b.IsUnclaimedGift {
			b.KeeperID = "" // the giver only looks after the box
		}
		boxes = append(boxes, placement.Box{
			ID: b.ID, HouseID: b.House, KeeperAccountID: b.KeeperID, IsActive: r.IsActive(b.ID), OthersQuota: s.CircleQuota, RefusedAccounts: s.RefusedAccounts,
			ReplacementBox: b.ReplacedBy, IsRetiring: s.IsRetiring,
			IsOffline: absence == circlestate.BoxOffline, IsSilent: absence == circlestate.BoxSilent, HasReturned: absence == circlestate.BoxReturned,
		})
	}
	var spaces []placement.Space
	for shard, p := range v.Placements() {
		s, _ := v.Space(shard)
		versions[shard] = p.ModifiedAtIndex
		spaces = append(spaces, placement.Space{
			ID: shard, OwnerAccountID: s.OwnerID, DesiredReplicaCount: s.DesiredCopyCount, Replicas: p.Replicas, NextReplicaID: p.NextReplicaID,
		})
	}
	return boxes, spaces
}

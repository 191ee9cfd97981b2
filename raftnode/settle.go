package raftnode

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// The reasons for which [Node.WaitSettled] can still be waiting when its context ends.
var (
	ErrCatchingUp       = errors.New("committed changes are not applied yet")
	ErrChunksPending    = errors.New("chunks are not fetched yet")
	ErrWritesPending    = errors.New("accepted writes are not committed yet")
	ErrPlacementPending = errors.New("replicas are not placed or promoted yet")
	ErrUpgradePending   = errors.New("the format upgrade is not finished yet")
)

const settlePollInterval = 100 * time.Millisecond

// settleChecker implements [Node.WaitSettled].
type settleChecker struct {
	core             *nodeCore
	loop             *raftLoop
	placementPlanner *placementPlanner
	statusReporter   *statusCollector
	spaces           *spaceRegistry
}

func (c settleChecker) wait(ctx context.Context, supportedLevel uint64) error {
	caughtUp, reason := map[ident.ShardID]bool{}, ErrCatchingUp
	if c.loop.readBarrier(ctx, ident.CircleShard) != nil {
		return reason
	}
	for {
		err := c.checkSettled(ctx, supportedLevel, caughtUp)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil || errors.Is(err, ErrCatchingUp) { // other checks fail falsely once ctx has ended
			reason = err
		}
		if !sleepCtx(ctx, settlePollInterval) {
			return reason
		}
	}
}

// checkSettled makes one attempt at [Node.WaitSettled]. It passes a read barrier for each local
// shard that is not in caughtUp yet, and adds the shard.
func (c settleChecker) checkSettled(ctx context.Context, supportedLevel uint64, caughtUp map[ident.ShardID]bool) error {
	box, placed := c.core.cfg.Box, map[ident.ShardID]circlestate.Placement{}
	var level uint64
	var isLevelPending, isPlanPending bool
	if c.core.circleReader.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return ErrCatchingUp
		}
		for shard, p := range v.Placements() {
			if p.ReplicaIDOnBox(box) != 0 {
				placed[shard] = p
			}
		}
		level, isLevelPending = v.FormatLevel(), v.BoxSettings(box).SupportedLevel < supportedLevel || v.CanRaiseLevel()
		isPlanPending = c.placementPlanner.wouldAddReplica(v)
		return nil
	}) != nil {
		return ErrCatchingUp
	}
	for shard := range placed {
		if !caughtUp[shard] && c.loop.readBarrier(ctx, shard) != nil {
			return ErrCatchingUp
		}
		caughtUp[shard] = true
	}
	st, err := c.statusReporter.Status(ctx)
	if err != nil {
		return ErrPlacementPending
	}
	if err := checkShardsSettled(st, placed); err != nil {
		return err
	}
	switch {
	case isPlanPending:
		return ErrPlacementPending
	case isLevelPending || level >= 2 && !c.areSpacesUpgraded(ctx, placed):
		return ErrUpgradePending
	}
	return nil
}

// checkShardsSettled compares the status of a box with the placements of its shards.
func checkShardsSettled(st Status, placed map[ident.ShardID]circlestate.Placement) error {
	complete := 0
	for _, sh := range st.Shards {
		p, isPlaced := placed[sh.Shard]
		switch {
		case sh.PendingWriteCount > 0:
			return ErrWritesPending
		case !isPlaced:
			continue
		case sh.FailureReason != "":
			return ErrCatchingUp
		case sh.HasMissingChunks:
			return ErrChunksPending
		}
		if !slices.ContainsFunc(p.Replicas, func(r placement.Replica) bool { return !sh.hasMember(r) }) {
			complete++
		}
	}
	if complete < len(placed) {
		return ErrPlacementPending
	}
	return nil
}

// hasMember reports whether r is in the shard's Raft group, and votes if it is meant to.
func (sh ShardStatus) hasMember(r placement.Replica) bool {
	return slices.ContainsFunc(sh.Members, func(m MemberStatus) bool {
		return m.ReplicaID == r.ID && (m.IsVoter || r.Role != placement.Voter)
	})
}

func (c settleChecker) areSpacesUpgraded(ctx context.Context, placed map[ident.ShardID]circlestate.Placement) bool {
	for shard := range placed {
		if shard == ident.CircleShard {
			continue
		}
		space := c.spaces.Space(shard)
		if state, err := space.FormatState(ctx); err != nil || !state.IsFullyUpgraded() || state.FormatLevel < space.formatLevel() {
			return false
		}
	}
	return true
}

// wouldAddReplica reports whether the next plan adds a replica, here or elsewhere, to a shard that
// this box will then hold. That is the case right after a box has been admitted.
func (pl *placementPlanner) wouldAddReplica(v circlestate.View) bool {
	boxes, spaces := buildPlannerInput(v, map[ident.ShardID]uint64{})
	pl.fillCapacitiesAndSpaceSizes(v, boxes, spaces)
	return slices.ContainsFunc(demoteSplittingBoxes(v, boxes, spaces, placement.Plan(boxes, spaces)), func(c placement.Change) bool {
		stored, _ := v.Placement(c.Shard)
		return slices.ContainsFunc(c.Replicas, func(r placement.Replica) bool { return r.Box == pl.cfg.Box }) &&
			slices.ContainsFunc(c.Replicas, func(r placement.Replica) bool { return stored.ReplicaIDOnBox(r.Box) == 0 })
	})
}

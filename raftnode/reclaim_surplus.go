package raftnode

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/maintenance/quota"
)

// Surplus copies give way when less than 1/surplusTriggerDivisor of the disk is free, until
// 1/surplusTargetDivisor is free. The planner brings a copy back only if the keeper's reserve, a
// tenth, stays free with it. The gaps keep copies from leaving and returning in turn.
const (
	surplusTriggerDivisor = 16
	surplusTargetDivisor  = 12
)

const (
	surplusRetryDelay     = 10 * time.Second // pause after an attempt that released nothing
	surplusRemovalTimeout = time.Minute      // how long an attempt waits for the released replicas to end
	surplusStatusQueries  = 3                // how often an attempt asks whether other copies are complete
)

// surplusReleaser removes other people's third and later copies from this box when its keeper needs
// the space. The box decides this itself, because only it knows its free space and its running
// uploads. [placement.ReleaseSurplus] has the rules.
type surplusReleaser struct {
	core      *nodeCore
	planner   *placementPlanner
	reclaimer *diskReclaimer
	status    *statusCollector

	lock     *semaphore.Weighted // held during an attempt; acquired before the reclaimer's locks
	failedAt atomic.Pointer[time.Time]
	estimate atomic.Pointer[surplusEstimate]
}

// surplusEstimate is a cached result of reclaimableBytes.
type surplusEstimate struct {
	bytes int64
	at    time.Time
}

// surplusInput is the planner's view of the circle, in which the boxes whose copies must not be
// relied on are marked as offline.
type surplusInput struct {
	boxes    []placement.Box
	spaces   []placement.Space
	versions map[ident.ShardID]uint64
}

func newSurplusReleaser(core *nodeCore, pl *placementPlanner, rm *diskReclaimer, st *statusCollector) *surplusReleaser {
	return &surplusReleaser{core: core, planner: pl, reclaimer: rm, status: st, lock: semaphore.NewWeighted(1)}
}

// run releases surplus copies before the keeper's files fill the disk, until ctx ends.
func (sr *surplusReleaser) run(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-sr.reclaimer.maintenance.chunksCounted:
	}
	sr.core.activitySignal.poll(ctx, placementPlanInterval, func() bool {
		t, capacity, free := sr.diskState()
		if free >= capacity/surplusTriggerDivisor || sr.core.quotaEnforcer.keeperSpaceBytes(t) == 0 {
			return false
		}
		leaving := sr.leavingBytes()
		sr.release(ctx, capacity/surplusTriggerDivisor-leaving, capacity/surplusTargetDivisor-leaving)
		return false
	})
}

// diskState returns the keeper's quota settings, the capacity of the disk and its free bytes.
func (sr *surplusReleaser) diskState() (t quota.Policy, capacity, free int64) {
	rs := sr.core.quotaEnforcer
	t, _ = rs.policyAndOwnerOf(0)
	capacity, _ = rs.ledger.DiskCapacity(t)
	return t, capacity, rs.ledger.FreeBytes()
}

// releaseForUpload makes room for the next n bytes of an upload to one of the keeper's spaces, and
// if possible for the rest bytes that are expected. It reports whether the upload should try again.
func (sr *surplusReleaser) releaseForUpload(ctx context.Context, space ident.ShardID, n, rest int64) bool {
	_, capacity, free := sr.diskState()
	return free < n && sr.isKeepersSpace(space) && sr.release(ctx, n, max(n, min(rest, reclaimStepBytes), capacity/surplusTargetDivisor))
}

func (sr *surplusReleaser) isKeepersSpace(space ident.ShardID) bool {
	t, owner := sr.core.quotaEnforcer.policyAndOwnerOf(space)
	return owner != "" && owner == t.KeeperAccountID
}

// wouldMakeRoom reports whether size more bytes of a space are expected to fit on this box once the
// surplus copies have given way.
func (sr *surplusReleaser) wouldMakeRoom(space ident.ShardID, size int64) bool {
	reclaimable := sr.reclaimableBytes(space)
	return reclaimable > 0 && size <= sr.core.quotaEnforcer.ledger.FreeBytes()+reclaimable
}

// reclaimableBytes estimates how much disk space the surplus copies would give up for a space. It
// asks no other box.
func (sr *surplusReleaser) reclaimableBytes(space ident.ShardID) int64 {
	if !sr.isKeepersSpace(space) || sr.hasFailedRecently() {
		return 0
	}
	e := sr.estimate.Load()
	if e == nil || time.Since(e.at) >= placementPlanInterval {
		in := sr.readInput()
		t, capacity, free := sr.diskState()
		others := max(0, capacity-free-sr.core.quotaEnforcer.keeperSpaceBytes(t)) // a copy may be incomplete here
		e = &surplusEstimate{min(others, placement.ExpectedSurplusBytes(in.boxes, in.spaces, sr.core.cfg.Box)), time.Now()}
		sr.estimate.Store(e)
	}
	return e.bytes
}

func (sr *surplusReleaser) hasFailedRecently() bool {
	at := sr.failedAt.Load()
	return at != nil && time.Since(*at) < surplusRetryDelay
}

// readInput returns the current placements. The result is empty if no copy may give way: the box
// has no reserve that would keep the copy from returning, or it may be about to leave the circle.
func (sr *surplusReleaser) readInput() (in surplusInput) {
	circlestate.Inspect(sr.core.circleReader, func(v circlestate.View) {
		if v.Roster() == nil || sr.core.cfg.KeeperDiskReserveDivisor == 0 {
			return
		}
		var petitions []roster.Change
		for _, p := range v.Petitions() {
			petitions = append(petitions, p.RosterChange)
		}
		mayLeave := func(box ident.BoxID) bool {
			return slices.ContainsFunc(petitions, func(c roster.Change) bool { return isBoxStolenOrSplitOff(c, box) })
		}
		if mayLeave(sr.core.cfg.Box) {
			return
		}
		in.versions = map[ident.ShardID]uint64{}
		in.boxes, in.spaces = buildPlannerInput(v, in.versions)
		sr.planner.fillCapacitiesAndSpaceSizes(v, in.boxes, in.spaces)
		for i, b := range in.boxes {
			in.boxes[i].IsOffline = mayLeave(b.ID) || !sr.core.peerTracker.IsOnline(b.ID)
		}
	})
	return in
}

// placedBytes returns the total size of the spaces that are placed on a box.
func (in surplusInput) placedBytes(box ident.BoxID) (sum int64) {
	for _, s := range in.spaces {
		if isPlacedOn(s, box) {
			sum += s.ReplicaSizeBytes
		}
	}
	return sum
}

func isPlacedOn(s placement.Space, box ident.BoxID) bool {
	return slices.ContainsFunc(s.Replicas, func(r placement.Replica) bool { return r.Box == box })
}

// leavingBytes returns the size of the replicas that are already moving away from this box.
func (sr *surplusReleaser) leavingBytes() (sum int64) {
	for _, s := range sr.readInput().spaces {
		if sr.core.replicas.get(s.ID) != nil && !isPlacedOn(s, sr.core.cfg.Box) {
			sum += s.ReplicaSizeBytes
		}
	}
	return sum
}

// release removes surplus copies until target bytes are free, unless needed bytes are free without
// that. It reports whether needed bytes are free or a copy was removed.
func (sr *surplusReleaser) release(ctx context.Context, needed, target int64) bool {
	if sr.lock.Acquire(ctx, 1) != nil {
		return false
	}
	defer sr.lock.Release(1)
	ledger := sr.core.quotaEnforcer.ledger
	isShort := func() bool { return ledger.FreeBytes() < needed }
	if in := sr.readInput(); !isShort() || sr.hasFailedRecently() || placement.ExpectedSurplusBytes(in.boxes, in.spaces, sr.core.cfg.Box) == 0 {
		return !isShort()
	}
	// Garbage goes first. If it cannot be collected, releasing a copy would free nothing either.
	if changes, _ := sr.planRelease(ctx, target); len(changes) > 0 && sr.reclaimer.clearGarbageWhile(ctx, isShort) == nil {
		if !isShort() {
			return true
		}
		if released := sr.commitRelease(ctx, target); len(released) > 0 {
			sr.awaitRemoval(ctx, released)
			_ = sr.reclaimer.clearGarbageWhile(ctx, func() bool { return ledger.FreeBytes() < target }) // the usage counter retries
			sr.estimate.Store(nil)
			return true
		}
	}
	sr.failedAt.Store(new(time.Now()))
	return false
}

// planRelease returns the changes that leave target bytes free, based on which copies the other
// boxes confirm to be complete at this moment.
func (sr *surplusReleaser) planRelease(ctx context.Context, target int64) (changes []placement.Change, in surplusInput) {
	for try := 0; try < surplusStatusQueries && len(changes) == 0 && (try == 0 || sleepCtx(ctx, boxHeartbeatInterval)); try++ {
		in = sr.readInput()
		answers, _ := sr.status.CircleStatus(ctx) // without answers, no copy counts as complete
		for i, s := range in.spaces {
			in.spaces[i].CaughtUpBoxes = placedBoxesWhere(answers, s, MemberStatus.IsCaughtUp)
		}
		changes = placement.ReleaseSurplus(in.boxes, in.spaces, sr.core.cfg.Box, target-sr.core.quotaEnforcer.ledger.FreeBytes())
	}
	return changes, in
}

// commitRelease removes surplus copies from the placements, and returns their spaces. It first
// tells the planner about the disk space that unfinished uploads occupy, or the planner would
// place the copies here again.
func (sr *surplusReleaser) commitRelease(ctx context.Context, target int64) (released []ident.ShardID) {
	rs := sr.core.quotaEnforcer
	t, capacity, free := sr.diskState()
	rs.keeperShare.uncommitted.Store(&uncommittedUsage{capacity - free - sr.readInput().placedBytes(sr.core.cfg.Box), rs.keeperSpaceBytes(t), time.Now()})
	sr.core.watermarkTracker.SetLocalCapacity(sr.reclaimer.capacityReport(t))
	sleepCtx(ctx, 2*boxHeartbeatInterval)
	changes, in := sr.planRelease(ctx, target)
	ctx, cancel := context.WithTimeout(ctx, commitAttemptTimeout)
	defer cancel()
	for _, c := range changes {
		// IfVersion keeps two full boxes from each relying on the other's copy.
		out, err := sr.planner.proposer.ProposeCommand(ctx, circlestate.Command{SetPlacement: &circlestate.SetPlacement{
			Shard: c.Shard, IfVersion: in.versions[c.Shard], Replicas: c.Replicas, NextReplicaID: c.NextReplicaID,
		}})
		if err == nil && out.Code == circlestate.Done {
			sr.core.log.Info("released a surplus copy for the keeper's files", "shard", c.Shard)
			released = append(released, c.Shard)
		}
	}
	return released
}

// awaitRemoval waits until the local replicas of the spaces have ended, or for a limited time.
func (sr *surplusReleaser) awaitRemoval(ctx context.Context, spaces []ident.ShardID) {
	ctx, cancel := context.WithTimeout(ctx, surplusRemovalTimeout)
	defer cancel()
	for slices.ContainsFunc(spaces, func(id ident.ShardID) bool { return sr.core.replicas.get(id) != nil }) && sleepCtx(ctx, boxHeartbeatInterval) {
	}
}

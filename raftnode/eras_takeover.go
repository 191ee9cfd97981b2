package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/replica/recovery"
)

// Errors with which [Node.TakeOver] refuses to continue the circle without the boxes that are said
// to be lost. Nothing was changed.
var (
	// ErrBoxStillOnline means that a box that should be declared lost is still online.
	ErrBoxStillOnline = circlestate.ErrBoxStillOnline
	// ErrQuorumRemains means that the remaining boxes still form a majority.
	ErrQuorumRemains = circlestate.ErrQuorumRemains
)

// TakeoverBlockedError means that another surviving box prevents [Node.TakeOver] from continuing the
// circle from this box. Either that box is unreachable, or (if IsAhead is set) it has more data
// than this box, so TakeOver must be called there.
type TakeoverBlockedError struct {
	Box     ident.BoxID
	IsAhead bool
}

// Error returns a message that names the box.
func (e *TakeoverBlockedError) Error() string {
	if e.IsAhead {
		return "box " + e.Box.Short() + " has more than this one"
	}
	return "box " + e.Box.Short() + " is not in reach"
}

// TakeOver implements [Node.TakeOver].
func (e *eraManager) TakeOver(ctx context.Context, lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error)) error {
	return e.beginCircleEra(ctx, func() (*raftGroup, error) { return e.checkTakeover(ctx, lost) }, sign)
}

// beginCircleEra restarts the circle shard with this box as its only voter, which begins a new era,
// and applies the roster change that sign returns. It first calls check, which returns the shard's
// Raft group, or an error if the restart is not allowed.
func (e *eraManager) beginCircleEra(ctx context.Context, check func() (*raftGroup, error), sign func(circlestate.View) (roster.Change, error)) error {
	for {
		g, err := check()
		if err != nil {
			return err
		}
		era, at, err := e.core.recoverer.DryRunTakeover(g.localReplica.Replica, sign)
		if err != nil {
			return err
		}
		err = callOnQueueAndAwaitDone(ctx, e.core.loopQueue, func(done func(error)) {
			if last, err := g.localReplica.RaftLog.LastIndex(); err != nil || last != at || e.raftLoop.groups[g.shard] != g || g.isLeader() {
				done(cmp.Or(err, errMembershipChanging))
				return
			}
			e.beginEra(g, era, done)
		})
		if !errors.Is(err, errMembershipChanging) {
			return err
		}
		if !sleepCtx(ctx, minRetryDelay) {
			return ctx.Err()
		}
	}
}

// checkTakeover verifies that the circle shard has lost most of its voters, and that this box has
// the longest log among the survivors.
func (e *eraManager) checkTakeover(ctx context.Context, lost []ident.BoxID) (*raftGroup, error) {
	type survivors struct {
		g      *raftGroup
		others []ident.BoxID
	}
	v, err := callOnQueue(ctx, e.core.loopQueue, func() (survivors, error) {
		g := e.raftLoop.groups[ident.CircleShard]
		if g == nil {
			return survivors{}, e.takeoverErrorDuringRepair(lost)
		}
		return survivors{g, g.survivingBoxes(lost)}, e.checkQuorumLost(g, lost)
	})
	if err != nil && (!errors.Is(err, ErrQuorumRemains) || e.survivorsCanElect(ctx, v.g.localReplica, v.others)) {
		return nil, err
	}
	return v.g, e.checkLongestLog(ctx, v.g.localReplica, v.others, false)
}

// takeoverErrorDuringRepair returns the error for a [Node.TakeOver] on a box whose own circle state awaits
// repair. If a box that is not in lost is online, the error tells the keeper to continue the circle
// from that box instead.
func (e *eraManager) takeoverErrorDuringRepair(lost []ident.BoxID) error {
	for _, box := range e.core.peerTracker.OtherMembers() {
		if e.raftLoop.heartbeatTracker.isOnline(box) && !slices.Contains(lost, box) {
			return &TakeoverBlockedError{box, true}
		}
	}
	return ErrNoCircle
}

// checkQuorumLost returns an error if one of the lost boxes is online, or if the remaining voters
// are a majority.
func (e *eraManager) checkQuorumLost(g *raftGroup, lost []ident.BoxID) error {
	for _, b := range lost {
		if e.raftLoop.heartbeatTracker.isOnline(b) {
			return fmt.Errorf("%w: %s", ErrBoxStillOnline, b.Short())
		}
	}
	if g.membership.IsMajority(g.membership.FilterReplicasByBox(func(b ident.BoxID) bool { return !slices.Contains(lost, b) })) {
		return ErrQuorumRemains
	}
	return nil
}

// survivingBoxes returns the other boxes that have a replica of the shard and are not in lost.
func (g *raftGroup) survivingBoxes(lost []ident.BoxID) []ident.BoxID {
	boxes := slices.Compact(slices.Sorted(maps.Values(g.membership.BoxByReplica)))
	return slices.DeleteFunc(boxes, func(b ident.BoxID) bool { return b == g.core.cfg.Box || slices.Contains(lost, b) })
}

// checkLongestLog returns an error unless every box in others answers that its log of the shard is
// no longer than the local one. If breakTies is set, this box must also have the lowest ID among
// the boxes with an equally long log.
func (e *eraManager) checkLongestLog(ctx context.Context, rep *replica, others []ident.BoxID, breakTies bool) error {
	mine := rep.LastLogPosition()
	for _, box := range others {
		r, err := e.stateTransfer.requestLogEnd(ctx, box, rep.Shard)
		switch {
		case err != nil:
			return &TakeoverBlockedError{Box: box}
		case !r.Available:
		case r.LogEnd.Compare(mine) > 0, breakTies && r.LogEnd == mine && box < e.core.cfg.Box:
			return &TakeoverBlockedError{box, true}
		}
	}
	return nil
}

// survivorsCanElect reports whether this box and the boxes in others can still elect a leader. It
// does not count replicas that cannot vote, for example because their disk has lost committed
// entries.
func (e *eraManager) survivorsCanElect(ctx context.Context, rep *replica, others []ident.BoxID) bool {
	canVote := map[ident.BoxID]bool{e.core.cfg.Box: !rep.isBehindWatermark()}
	for _, box := range others {
		r, err := e.stateTransfer.requestLogEnd(ctx, box, rep.Shard)
		canVote[box] = err != nil || r.Available
	}
	m := rep.Membership()
	return !rep.isPartitioned() || m.IsMajority(m.FilterReplicasByBox(func(b ident.BoxID) bool { return canVote[b] }))
}

// proposeErasForSpaces finds the local spaces that cannot continue, and proposes to restart each of
// them from this box's replica, which begins a new era. That applies to a space that lost most of
// its voters because their boxes left the circle, and to a space that the circle considers lost.
// This box must have the longest of the remaining logs. The method runs on the Raft loop.
func (e *eraManager) proposeErasForSpaces() {
	for shard, g := range e.raftLoop.groups {
		if shard != ident.CircleShard && g.isLeaderless() {
			e.findReplacedVoters(g)
		}
		g.forgetStaleLeader()
		if shard == ident.CircleShard || g.memberStatus != statusPlaced && g.memberStatus != statusUnplaced || g.localReplica.failure() != nil || !g.revivesLostSpace && !(g.isLeaderless() && g.hasLostQuorum()) {
			continue
		}
		transition(&g.memberStatus, statusProposingEra)
		voters := g.voterBoxesOfLostQuorum()
		others := slices.DeleteFunc(g.survivingBoxes(g.silentLearnerBoxes()), func(b ident.BoxID) bool { return !g.isMemberPresent(b) })
		e.core.spawn(func(ctx context.Context) {
			if err := e.proposeEra(ctx, g.localReplica, voters, others); err != nil && ctx.Err() == nil {
				e.core.log.Info("cannot begin a new era for space yet", "shard", shard, "err", err)
			}
			e.core.loopQueue.put(func() {
				if g.memberStatus == statusProposingEra {
					transition(&g.memberStatus, statusPlaced)
					e.core.hooks.onCircleChanged() // rechecks whether the circle state still assigns the replica to this box
				}
			})
		})
	}
}

// silentLearnerBoxes returns the silent boxes whose replicas do not vote. A new era does not wait
// for them to report the length of their logs. If one returns with more, it is merged as a branch.
func (g *raftGroup) silentLearnerBoxes() []ident.BoxID {
	return slices.DeleteFunc(g.core.circleReader.silentBoxes(), func(b ident.BoxID) bool {
		return g.membership.IsIncomingOrOutgoingVoter(g.membership.ReplicaOnBox(b))
	})
}

// isLeaderless reports whether the group has had no leader for a long time. A learner is not told
// that its leader is gone, so a leader whose box is offline also counts as no leader.
func (g *raftGroup) isLeaderless() bool {
	return g.localReplica.timeWithoutLeader() >= partitionTimeout || g.leaderID != 0 && !g.loop.heartbeatTracker.isOnline(g.leaderBox())
}

// forgetStaleLeader makes a learner forget its leader once most voters have left the circle. The
// shard must then be restarted from the surviving replica with the longest log, and a replica
// proposes that only if it has no leader. Raft does not tell a learner that its leader has stepped
// down, so a learner with the longest log would otherwise block the restart. If the leader is still
// active, the learner hears from it again immediately.
func (g *raftGroup) forgetStaleLeader() {
	if g.shard == ident.CircleShard || g.leaderID == 0 || g.membership.IsIncomingOrOutgoingVoter(g.id) || !g.hasLostQuorum() {
		return
	}
	g.wake()
	if err := g.rawNode.ForgetLeader(); err != nil {
		g.core.log.Debug("cannot forget raft leader", "shard", g.shard, "err", err)
	}
}

// hasLostQuorum reports whether the voters that are still in the circle are no longer a majority.
func (g *raftGroup) hasLostQuorum() bool {
	return len(g.membership.Voters()) > 0 && !g.membership.IsMajority(g.membership.FilterReplicasByBox(g.isMemberPresent))
}

// voterBoxesOfLostQuorum returns the boxes of the voters of a group that has lost its quorum. A Raft joint
// configuration has an old and a new set of voters, and the method then uses the set that lost its
// majority.
func (g *raftGroup) voterBoxesOfLostQuorum() []ident.BoxID {
	ids := g.membership.Voters()
	remaining := slices.DeleteFunc(slices.Clone(ids), func(id ident.ReplicaID) bool { return !g.isMemberPresent(g.boxOf(id)) })
	if g.membership.IsJoint() && confstate.IsMajorityOf(ids, remaining) {
		ids = g.membership.OutgoingVoters()
	}
	var boxes []ident.BoxID
	for _, id := range ids {
		box := g.boxOf(id)
		if g.replacedVoters[id] {
			box = "" // an empty ID tells [circlestate.BeginEra] that this voter is gone
		}
		boxes = append(boxes, box)
	}
	return boxes
}

func (e *eraManager) proposeEra(ctx context.Context, rep *replica, voters, others []ident.BoxID) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	if err := e.checkLongestLog(ctx, rep, others, true); err != nil {
		return err
	}
	var p circlestate.Placement
	err := e.core.circleReader.ViewCircleState(func(v circlestate.View) error {
		p, _ = v.Placement(rep.Shard)
		return nil
	})
	if err != nil {
		return err
	}
	out, err := e.proposer.ProposeCommand(ctx, circlestate.Command{BeginEra: &circlestate.BeginEra{
		Shard: rep.Shard, IfVersion: p.ModifiedAtIndex, SoleVoterBox: e.core.cfg.Box, NewReplicaID: recovery.RandomReplicaID(p.NextReplicaID), OldVoterBoxes: voters,
	}})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("era refused: %s", out.Code)
	}
	return err
}

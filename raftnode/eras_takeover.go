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

// Why a takeover is not begun. Nothing was changed.
var (
	// ErrBoxStillOnline says that a box to be given up can be heard.
	ErrBoxStillOnline = errors.New("that box can be heard")
	// ErrQuorumRemains says that the boxes that are left can decide together.
	ErrQuorumRemains = errors.New("enough boxes are left")
)

// SurvivorError says that another box that is left must be looked at first: it is
// not in reach, or (Ahead) it has more than this one, and must begin the takeover.
type SurvivorError struct {
	Box     ident.BoxID
	IsAhead bool
}

// Error names the box.
func (e *SurvivorError) Error() string {
	if e.IsAhead {
		return "box " + e.Box.Short() + " has more than this one"
	}
	return "box " + e.Box.Short() + " is not in reach"
}

// TakeOver is Node.TakeOver.
func (e *eraManager) TakeOver(ctx context.Context, lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error)) error {
	return e.beginCircleEra(ctx, func() (*raftGroup, error) { return e.checkTakeover(ctx, lost) }, sign)
}

// beginCircleEra begins an era of the circle's shard with the change that sign returns, if may gives its group.
func (e *eraManager) beginCircleEra(ctx context.Context, check func() (*raftGroup, error), sign func(circlestate.View) (roster.Change, error)) error {
	for {
		g, err := check()
		if err != nil {
			return err
		}
		era, at, err := e.recovery.DryRunTakeover(g.rep.Replica, sign)
		if err != nil {
			return err
		}
		err = callOnAndAwait(ctx, e.loopQueue, func(done func(error)) {
			if last, err := g.rep.Log.LastIndex(); err != nil || last != at || e.loop.groups[g.shard] != g || g.isLeader() {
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

// checkTakeover judges whether the circle's shard has lost most of its voters, and
// whether of what is left this box has most.
func (e *eraManager) checkTakeover(ctx context.Context, lost []ident.BoxID) (*raftGroup, error) {
	type survivors struct {
		g      *raftGroup
		others []ident.BoxID
	}
	v, err := callOn(ctx, e.loopQueue, func() (survivors, error) {
		g := e.loop.groups[ident.CircleShard]
		if g == nil {
			return survivors{}, e.noGroupError(lost)
		}
		return survivors{g, g.survivingBoxes(lost)}, e.checkQuorumLost(g, lost)
	})
	if err != nil && (!errors.Is(err, ErrQuorumRemains) || e.survivorsCanElect(ctx, v.g.rep, v.others)) {
		return nil, err
	}
	return v.g, e.checkLongestLog(ctx, v.g.rep, v.others, false)
}

// noGroupError sends the keeper of a box whose records wait to be healed to another one that is heard.
func (e *eraManager) noGroupError(lost []ident.BoxID) error {
	for _, box := range e.peers.OtherMembers() {
		if e.loop.heartbeats.isOnline(box) && !slices.Contains(lost, box) {
			return &SurvivorError{box, true}
		}
	}
	return ErrNoCircle
}

func (e *eraManager) checkQuorumLost(g *raftGroup, lost []ident.BoxID) error {
	for _, b := range lost {
		if e.loop.heartbeats.isOnline(b) {
			return fmt.Errorf("%w: %s", ErrBoxStillOnline, b.Short())
		}
	}
	if g.membership.IsMajority(g.membership.FilterReplicasByBox(func(b ident.BoxID) bool { return !slices.Contains(lost, b) })) {
		return ErrQuorumRemains
	}
	return nil
}

// survivingBoxes returns the other boxes with a replica of the shard that are not lost.
func (g *raftGroup) survivingBoxes(lost []ident.BoxID) []ident.BoxID {
	boxes := slices.Compact(slices.Sorted(maps.Values(g.membership.BoxByReplica)))
	return slices.DeleteFunc(boxes, func(b ident.BoxID) bool { return b == g.cfg.Box || slices.Contains(lost, b) })
}

// checkLongestLog returns an error unless every other box answers that its log of the shard
// has no more than the one here; with first, of those that have as much this box must
// be the first by ID.
func (e *eraManager) checkLongestLog(ctx context.Context, rep *replica, others []ident.BoxID, breakTies bool) error {
	mine := rep.LastLogPosition()
	for _, box := range others {
		r, err := e.stateTransfer.requestLogEnd(ctx, box, rep.Shard)
		switch {
		case err != nil:
			return &SurvivorError{Box: box}
		case !r.Available:
		case r.LogEnd.Compare(mine) > 0, breakTies && r.LogEnd == mine && box < e.cfg.Box:
			return &SurvivorError{box, true}
		}
	}
	return nil
}

// survivorsCanElect reports whether this box and the others that are left are a majority without those that cannot vote.
func (e *eraManager) survivorsCanElect(ctx context.Context, rep *replica, others []ident.BoxID) bool {
	canVote := map[ident.BoxID]bool{e.cfg.Box: !rep.isBehindWatermark()}
	for _, box := range others {
		r, err := e.stateTransfer.requestLogEnd(ctx, box, rep.Shard)
		canVote[box] = err != nil || r.Available
	}
	m := rep.Members()
	return !rep.isPartitioned() || m.IsMajority(m.FilterReplicasByBox(func(b ident.BoxID) bool { return canVote[b] }))
}

// proposeErasForSpaces has this box go on with the spaces here that lost most of their voters
// to boxes that left the circle, or are taken for lost, where it has most of what is left; on the loop.
func (e *eraManager) proposeErasForSpaces() {
	for shard, g := range e.loop.groups {
		if shard != ident.CircleShard && g.isLeaderless() {
			e.findReplacedVoters(g)
		}
		g.forgetStaleLeader()
		if shard == ident.CircleShard || g.memberStatus != statusPlaced && g.memberStatus != statusUnplaced || g.rep.failure() != nil || !g.revivesLostSpace && !(g.isLeaderless() && g.hasLostQuorum()) {
			continue
		}
		transition(&g.memberStatus, statusProposingEra)
		voters := g.voterBoxes()
		others := slices.DeleteFunc(g.survivingBoxes(nil), func(b ident.BoxID) bool { return !g.isMemberPresent(b) })
		e.spawn(func(ctx context.Context) {
			if err := e.proposeEra(ctx, g.rep, voters, others); err != nil && ctx.Err() == nil {
				e.log.Info("space cannot go on yet", "shard", shard, "err", err)
			}
			e.loopQueue.put(func() {
				if g.memberStatus == statusProposingEra {
					transition(&g.memberStatus, statusPlaced)
					e.hooks.onCircleChanged() // which says whether it is
				}
			})
		})
	}
}

// isLeaderless reports whether nobody has led the group for long. A replica without a vote is not told that its
// leader is gone, but does not hear its box either.
func (g *raftGroup) isLeaderless() bool {
	return g.rep.timeWithoutLeader() >= partitionTimeout || g.leaderID != 0 && !g.loop.heartbeats.isOnline(g.leaderBox())
}

// forgetStaleLeader has a replica without a vote forget its leader once most voters are out of the circle. Nobody tells it when
// that one steps down, and it may have the longest log, for which all others wait. A leader that goes on is heard again at once.
func (g *raftGroup) forgetStaleLeader() {
	if g.shard == ident.CircleShard || g.leaderID == 0 || g.membership.IsIncomingOrOutgoingVoter(g.id) || !g.hasLostQuorum() {
		return
	}
	g.wake()
	if err := g.rawNode.ForgetLeader(); err != nil {
		g.log.Debug("leader not forgotten", "shard", g.shard, "err", err)
	}
}

// hasLostQuorum reports whether those voters that are in the circle are no majority.
func (g *raftGroup) hasLostQuorum() bool {
	return len(g.membership.Voters()) > 0 && !g.membership.IsMajority(g.membership.FilterReplicasByBox(g.isMemberPresent))
}

// voterBoxes returns the boxes of the voters: of the half that is lost, while the
// membership is joint.
func (g *raftGroup) voterBoxes() []ident.BoxID {
	ids := g.membership.Voters()
	remaining := slices.DeleteFunc(slices.Clone(ids), func(id ident.ReplicaID) bool { return !g.isMemberPresent(g.boxOf(id)) })
	if g.membership.IsJoint() && confstate.IsMajorityOf(ids, remaining) {
		ids = g.membership.OutgoingVoters()
	}
	var boxes []ident.BoxID
	for _, id := range ids {
		box := g.boxOf(id)
		if g.replacedVoters[id] {
			box = "" // see directory.BeginEra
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
	err := e.circle.ViewCircleState(func(v circlestate.View) error {
		p, _ = v.Placement(rep.Shard)
		return nil
	})
	if err != nil {
		return err
	}
	out, err := e.proposer.ProposeCommand(ctx, circlestate.Command{BeginEra: &circlestate.BeginEra{
		Shard: rep.Shard, IfVersion: p.Version, Box: e.cfg.Box, Replica: recovery.RandomReplicaID(p.NextReplicaID), Voters: voters,
	}})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("era refused: %s", out.Code)
	}
	return err
}

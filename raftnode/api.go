package raftnode

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"redhen/board/clock"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/maintenance/scrub"
	"redhen/raftnode/network/watermark"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/storage/kv"
)

// The circle.

// Bootstrap begins a circle of this one box with the founding command, whose ID, By
// and Time are set here. It fails when the box is in a circle already.
func (n *Node) Bootstrap(ctx context.Context, found circlestate.CreateCircle) error {
	first := confstate.SingleVoter(recovery.FirstReplicaID, n.cfg.Box, 0)
	if err := n.lifecycle.createAndWait(ctx, ident.CircleShard, recovery.FirstReplicaID, &first); err != nil && !n.isBootstrapIncomplete() {
		return err
	}
	out, err := n.proposer.ProposeCommand(ctx, circlestate.Command{CreateCircle: &found})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("found circle: %s", out.Code)
	}
	return err
}

// isBootstrapIncomplete reports whether the founder's replica runs here and has no circle yet: whoever began it went away.
func (n *Node) isBootstrapIncomplete() (incomplete bool) {
	rep := n.replicas.get(ident.CircleShard)
	if n.cfg.CircleRemains == recovery.DiskHasCircle || rep == nil || rep.ID != recovery.FirstReplicaID || !rep.IsSoleVoter() {
		return false
	}
	err := n.circle.ViewCircleState(func(v circlestate.View) error {
		incomplete = v.Roster() == nil
		return nil
	})
	return incomplete && err == nil
}

// Join makes this box a replica of the circle shard under the ID that its
// admission gave it. The state comes from the others.
func (n *Node) Join(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	n.peers.AddMembers(boxes)
	n.loopQueue.put(func() { n.lifecycle.removeIfNeverInitialized(ident.CircleShard, id) })
	return n.lifecycle.createAndWait(ctx, ident.CircleShard, id, nil)
}

// ViewCircleState calls fn with what this box knows of the circle. It returns
// ErrNoCircle on a box that has not joined.
func (n *Node) ViewCircleState(fn func(circlestate.View) error) error {
	return n.circle.ViewCircleState(fn)
}

// WaitApplied waits until this box knows again of the circle all that its log has when it is
// called. After a power cut the state is seconds behind the log, and comes back once the
// log is known to be committed; until then an account may be unknown that was made before.
// It returns ctx's error, as for a box whose friends alone know what is committed; a box in
// no circle recalls nothing.
func (n *Node) WaitApplied(ctx context.Context) error {
	return n.circle.WaitApplied(ctx)
}

// Barrier returns when Directory shows all that the circle had decided when it was called. It needs a majority of the
// houses, and tries until ctx ends.
func (n *Node) Barrier(ctx context.Context) error { return n.loop.barrier(ctx, ident.CircleShard) }

// Activity returns a channel that is closed when anything happens next in a shard here, or to the chunks.
func (n *Node) Activity() <-chan struct{} { return n.activity.next() }

// CircleChanged returns a channel that is closed when the circle shard changes next.
func (n *Node) CircleChanged() <-chan struct{} {
	return n.circle.CircleChanged()
}

// Level returns the level of formats that the circle has agreed to, as far as this box knows.
func (n *Node) Level() uint64 {
	return n.circle.Level()
}

// ProposeCommand has the circle decide something. Its ID, By and Time are set here when
// they are zero. The outcome is in this box's own state when it returns. ErrOutdatedBox:
// the command needs a higher level than the circle has, and was not proposed.
// Where ctx has no deadline, ErrPartitioned or ErrCommitTimeout comes after half a minute.
func (n *Node) ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	return n.proposer.ProposeCommand(ctx, c)
}

// InitialReplicas returns the replicas that a new space should begin with, or ErrNoEligibleBox.
func (n *Node) InitialReplicas(space ident.ShardID, owner ident.AccountID, copies int) ([]placement.Replica, error) {
	return n.planner.InitialReplicas(space, owner, copies)
}

// AgreedTime returns the time for what one box dates and another judges, such as a session: that of
// this box, unless its friends know better (see clock.MajorityTime). It jumps, and measures nothing.
func (n *Node) AgreedTime() time.Time {
	return clock.MajorityTime(n.now().Round(0), n.peers.PeerClocks())
}

// PeerClocks returns what the clocks of the other boxes in reach show now, by their beats.
func (n *Node) PeerClocks() []time.Time { return n.peers.OnlinePeerClocks() }

// Files.

// Space returns the space of an ID, also while this box knows nothing of it yet.
func (n *Node) Space(id ident.ShardID) *Space {
	return n.spaces.Space(id)
}

// UserQuotas returns the room of each person; of nobody below level 2.
func (n *Node) UserQuotas() map[ident.AccountID]UserQuota { return n.quotas.UserQuotas() }

// CapacityShortfalls returns the boxes that would get a copy of a space if they had room; none below level 2.
func (n *Node) CapacityShortfalls() []placement.CapacityShortage {
	return n.planner.CapacityShortfalls()
}

// FreeBytesByBox returns for how many more bytes the disk of this box has room, and that of each other one that says so in time.
func (n *Node) FreeBytesByBox(ctx context.Context) map[ident.BoxID]int64 {
	free := n.reclaimer.queryFreeSpace(ctx, n.peers.OtherMembers(), freeSpaceRequest{})
	free[n.cfg.Box] = n.cfg.Chunks.AvailableBytes()
	return free
}

// How things stand.

// Status returns what this box knows of itself.
func (n *Node) Status(ctx context.Context) (Status, error) {
	return n.reporter.Status(ctx)
}

// CircleStatus asks every box that is in reach for its status; the first is this
// box's own. Boxes that do not answer in time are missing.
func (n *Node) CircleStatus(ctx context.Context) ([]Status, error) {
	return n.reporter.CircleStatus(ctx)
}

// Partitioned reports whether no majority of the circle's houses has been in reach for
// partitionTimeout, as far as this box can know, or the circle counts its replica no more: whoever was
// let in again hears the others, but not of its new place. So is one whose log is lost.
func (n *Node) Partitioned() bool {
	return n.circle.Partitioned()
}

// HasQuorumWithout reports whether a majority of the circle's houses has been heard by
// this box lately, itself among them, one box left out: that one asks, and may have
// gone on by itself. Unlike Apart it counts nobody who may yet be heard.
func (n *Node) HasQuorumWithout(box ident.BoxID) bool {
	rep := n.replicas.get(ident.CircleShard)
	return rep != nil && rep.failure() == nil && rep.Members().IsMajority(rep.onlineMembersExcept(box))
}

// DiskRollbacks returns what the disk of this box has forgotten, by shard, as far as the other boxes
// have told since the start. A replica stays in the list when it has caught up, and leaves it
// when it gets another number, to which nothing was promised.
func (n *Node) DiskRollbacks() (list []watermark.Rollback) {
	for shard, rep := range n.replicas.all() {
		if f, ok := n.watermarks.RollbackOf(shard, rep.ID); ok {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b watermark.Rollback) int { return cmp.Compare(a.Shard, b.Shard) })
	return list
}

// BrokenFiles returns the paths of the files whose newest version is known to lack bytes, by space. Where the
// circle has another box, those stay that it told of before that one came. The caller must not change them.
func (n *Node) BrokenFiles() map[ident.ShardID][]string {
	alone, all := n.peers.HasNoPeers(), map[ident.ShardID][]string{}
	for shard, rep := range n.replicas.all() {
		if shard == ident.CircleShard || rep.failure() != nil {
			continue
		}
		if paths := rep.missing.brokenFiles(alone); alone || len(paths) > 0 {
			all[shard] = paths
		}
	}
	return all
}

// QuarantinedJournals returns the damaged journals that are kept aside here. While there is one, no garbage is removed.
func (n *Node) QuarantinedJournals() []QuarantinedJournal {
	return n.health.QuarantinedJournals()
}

// StateHash returns the hash of a shard's state here, and the index of the last
// entry in it: replicas that have applied the same entries have the same hash.
func (n *Node) StateHash(shard ident.ShardID) (index uint64, hash [32]byte, err error) {
	rep := n.replicas.get(shard)
	if rep == nil {
		return 0, hash, ErrSpaceNotFound
	}
	err = rep.State.ViewWithIndex(func(r kv.Reader, applied uint64) error {
		index, hash = applied, kv.HashState(r)
		return nil
	})
	return index, hash, err
}

// After a loss.

// TakeOver has the circle go on from this box without boxes that are lost, so many
// that nothing can be decided with them. sign is given the directory as it will be
// just before, and returns the roster's takeover. When it returns, this box decides
// alone, until others are let in; the spaces go on by themselves.
func (n *Node) TakeOver(ctx context.Context, lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error)) error {
	return n.eras.TakeOver(ctx, lost, sign)
}

// Rejoin has this box take part in the circle's shard under a number that those gave
// it who went on without it, with their records. Its own may have what nobody else heard of: they become a
// branch (branches.go), and stay until all of that is home. Its spaces follow by themselves: what only this box has of
// them goes into the journals, and from there to the others. ErrSoleVoter: nothing was changed, nor by any other error.
func (n *Node) Rejoin(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	return n.eras.Rejoin(ctx, id, boxes)
}

// MergeInto has this box leave its branch of the circle for the one of others, who have
// admitted it under a number in the circle's shard. When it returns, Run ends with
// ErrRestartRequired, and the next start goes on from there. Before that, nothing is changed.
func (n *Node) MergeInto(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	return n.eras.MergeInto(ctx, id, boxes)
}

// Refound has a box that is out of its circle go on as one of its own, with all that is here. sign is given the
// directory as it will be just before, and returns the roster's refounding. When it returns, this box decides
// alone, until those that go along have come (MoveToCircle); the spaces go on by themselves.
func (n *Node) Refound(ctx context.Context, sign func(circlestate.View) (roster.Change, error)) error {
	return n.eras.Refound(ctx, sign)
}

// MoveToCircle has this box leave its circle for another one, whose boxes count it under a number in the circle's shard. It keeps
// its spaces, which follow the placements there; its own records of the circle become a branch. When it returns, Run ends with
// ErrRestartRequired, and the next start goes on from there. Before that, nothing is changed.
func (n *Node) MoveToCircle(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	return n.eras.MoveToCircle(ctx, id, boxes)
}

// ResetLostSpace has a lost space go on empty. What a box brings of it later comes home. ErrSpaceNotLost, ErrNoEligibleBox
// and ErrOutdatedBox say that nothing was changed.
func (n *Node) ResetLostSpace(ctx context.Context, space ident.ShardID) error {
	return n.planner.ResetLostSpace(ctx, space)
}

// AllowPeersFrom has this box talk with the members of a roster that goes on from its own, until its own has heard of them; nil ends that.
func (n *Node) AllowPeersFrom(ahead *roster.State) {
	n.peers.SetNewerRoster(ahead)
	n.hooks.onCircleChanged()
}

// DiscardQuarantinedJournals removes the damaged journals that are kept aside. What could be read of them is in whole
// journals before, or settled; the rest is lost with them.
func (n *Node) DiscardQuarantinedJournals() error {
	for _, d := range n.health.QuarantinedJournals() {
		if err := n.recovery.JournalOwnWrites(d.Space); err != nil {
			return fmt.Errorf("give up damaged journal: %w", err)
		}
		if err := n.spaces.deleteQuarantined(d); err != nil {
			return fmt.Errorf("give up damaged journal: %w", err)
		}
	}
	return nil
}

// Upkeep.

// Scrub reads everything again at once, from the beginning, and returns what came
// of it; tell, unless nil, hears every second where it is. When ctx ends, it goes on slowly.
// States that rest are written meanwhile.
func (n *Node) Scrub(ctx context.Context, onProgress func(scrub.Status)) (scrub.PassStats, error) {
	n.loop.loopQueue.put(n.loop.flushAllNow)
	return n.maintenance.scrubber.ScrubNow(ctx, onProgress)
}

// CollectGarbage looks for garbage at once, and returns why it could not.
func (n *Node) CollectGarbage(ctx context.Context) error { return n.maintenance.collector.Sweep(ctx) }

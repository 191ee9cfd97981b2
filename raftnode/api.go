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

// Circle state and membership.

// Bootstrap creates a new circle that consists of this box, by committing the founding command. It
// sets the command's ID, By and Time. It fails if the box is already in a circle.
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

// isBootstrapIncomplete reports whether the founder's replica is running here but the circle has
// not been created yet. That happens if an earlier caller of [Node.Bootstrap] went away.
func (n *Node) isBootstrapIncomplete() (incomplete bool) {
	rep := n.replicas.get(ident.CircleShard)
	if n.cfg.CircleTracesOnDisk == recovery.DiskHasCircle || rep == nil || rep.ID != recovery.FirstReplicaID || !rep.IsSoleVoter() {
		return false
	}
	err := n.circle.ViewCircleState(func(v circlestate.View) error {
		incomplete = v.Roster() == nil
		return nil
	})
	return incomplete && err == nil
}

// Join creates this box's replica of the circle shard, with the replica ID that it was given on
// admission. The replica gets its state from the other boxes.
func (n *Node) Join(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	n.peers.AddMembers(boxes)
	n.loopQueue.put(func() { n.lifecycle.removeIfNeverInitialized(ident.CircleShard, id) })
	return n.lifecycle.createAndWait(ctx, ident.CircleShard, id, nil)
}

// ViewCircleState calls fn with this box's view of the circle state. It returns [ErrNoCircle] if
// the box has not joined a circle.
func (n *Node) ViewCircleState(fn func(circlestate.View) error) error {
	return n.circle.ViewCircleState(fn)
}

// WaitApplied waits until the local circle state has applied every entry that is in its log at the
// time of the call. After a power cut, the state is a few seconds behind the log, and it catches up
// once the log is known to be committed. Until then, an account that was created earlier may be
// unknown.
//
// WaitApplied returns the error of ctx if ctx ends first, for example when only the other boxes
// know what is committed. It returns immediately on a box that is in no circle.
func (n *Node) WaitApplied(ctx context.Context) error {
	return n.circle.WaitApplied(ctx)
}

// Barrier waits until [Node.ViewCircleState] shows everything that the circle had committed at the
// time of the call. It needs a majority of the houses, and retries until ctx ends.
func (n *Node) Barrier(ctx context.Context) error { return n.loop.barrier(ctx, ident.CircleShard) }

// Activity returns a channel that is closed at the next activity in any local shard or in the chunk
// store.
func (n *Node) Activity() <-chan struct{} { return n.activity.next() }

// CircleChanged returns a channel that is closed at the next change of the circle shard.
func (n *Node) CircleChanged() <-chan struct{} {
	return n.circle.CircleChanged()
}

// Level returns the format level that the circle has agreed on, as far as this box knows.
func (n *Node) Level() uint64 {
	return n.circle.Level()
}

// ProposeCommand proposes a command to the circle shard and waits for its outcome. It sets the
// command's ID, By and Time if they are zero. When it returns, the outcome is in the local state.
//
// It returns [ErrOutdatedBox], without proposing the command, if the command needs a higher format
// level than the circle has. If ctx has no deadline, it returns [ErrPartitioned] or
// [ErrCommitTimeout] after 30 seconds.
func (n *Node) ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	return n.proposer.ProposeCommand(ctx, c)
}

// InitialReplicas returns the replicas that a new space should start with, or [ErrNoEligibleBox].
func (n *Node) InitialReplicas(space ident.ShardID, owner ident.AccountID, copies int) ([]placement.Replica, error) {
	return n.planner.InitialReplicas(space, owner, copies)
}

// AgreedTime returns the time to use for timestamps that one box sets and another checks, such as
// those of a session. It is the local time, unless the clocks of the other boxes overrule it (see
// [clock.MajorityTime]). The result can jump, so it must not be used to measure durations.
func (n *Node) AgreedTime() time.Time {
	return clock.MajorityTime(n.now().Round(0), n.peers.PeerClocks())
}

// PeerClocks returns the current time on the clock of each other reachable box, as derived from its
// heartbeats.
func (n *Node) PeerClocks() []time.Time { return n.peers.OnlinePeerClocks() }

// Files.

// Space returns the space with the given ID, even if this box knows nothing about that space yet.
func (n *Node) Space(id ident.ShardID) *Space {
	return n.spaces.Space(id)
}

// UserQuotas returns the storage quota of each user. The result is empty below format level 2.
func (n *Node) UserQuotas() map[ident.AccountID]UserQuota { return n.quotas.UserQuotas() }

// CapacityShortfalls returns the boxes that would get a copy of a space if they had enough free
// space. The result is empty below format level 2.
func (n *Node) CapacityShortfalls() []placement.CapacityShortage {
	return n.planner.CapacityShortfalls()
}

// FreeBytesByBox returns the free disk space in bytes of this box, and of every other box that
// answers in time.
func (n *Node) FreeBytesByBox(ctx context.Context) map[ident.BoxID]int64 {
	free := n.reclaimer.queryFreeSpace(ctx, n.peers.OtherMembers(), freeSpaceRequest{})
	free[n.cfg.Box] = n.cfg.Chunks.AvailableBytes()
	return free
}

// Status.

// Status returns the status of this box.
func (n *Node) Status(ctx context.Context) (Status, error) {
	return n.reporter.Status(ctx)
}

// CircleStatus asks every reachable box for its status. The first element is the status of this
// box. Boxes that do not answer in time are omitted.
func (n *Node) CircleStatus(ctx context.Context) ([]Status, error) {
	return n.reporter.CircleStatus(ctx)
}

// Partitioned reports whether this box is cut off from the circle. That is the case if, as far as
// the box can know, no majority of the circle's houses has been reachable for [partitionTimeout].
// It is also the case if the membership no longer includes the local replica: a readmitted box
// hears the other boxes, but does not learn of its new replica ID. Finally, a box whose Raft log is
// lost counts as partitioned.
func (n *Node) Partitioned() bool {
	return n.circle.Partitioned()
}

// HasQuorumWithout reports whether this box has recently heard from a majority of the circle's
// houses, counting itself but not the given box. The excluded box is the one that is asking, and it
// may have continued on its own. Unlike [Node.Partitioned], this method does not count boxes that
// have not been heard yet but still might be.
func (n *Node) HasQuorumWithout(box ident.BoxID) bool {
	rep := n.replicas.get(ident.CircleShard)
	return rep != nil && rep.failure() == nil && rep.Membership().IsMajority(rep.onlineMembersExcept(box))
}

// DiskRollbacks returns, sorted by shard, the committed entries that the local disk has lost, as
// far as the other boxes have reported since startup. A replica stays in the list after it has
// caught up. It leaves the list when it gets a new replica ID, because no promises were made under
// that ID.
func (n *Node) DiskRollbacks() (list []watermark.DetectedRollback) {
	for shard, rep := range n.replicas.all() {
		if f, ok := n.watermarks.RollbackOf(shard, rep.ID); ok {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b watermark.DetectedRollback) int { return cmp.Compare(a.Shard, b.Shard) })
	return list
}

// BrokenFiles returns, by space, the paths of the files whose newest version is known to have
// missing chunks. If the circle has another box, the result keeps only the files that were reported
// before that box joined. The caller must not modify the slices.
func (n *Node) BrokenFiles() map[ident.ShardID][]string {
	alone, all := n.peers.HasNoPeers(), map[ident.ShardID][]string{}
	for shard, rep := range n.replicas.all() {
		if shard == ident.CircleShard || rep.failure() != nil {
			continue
		}
		if paths := rep.missingChunks.brokenFiles(alone); alone || len(paths) > 0 {
			all[shard] = paths
		}
	}
	return all
}

// QuarantinedJournals returns the corrupt journals that are quarantined on this box. Garbage
// collection removes nothing while there is one.
func (n *Node) QuarantinedJournals() []QuarantinedJournal {
	return n.health.QuarantinedJournals()
}

// StateHash returns the hash of a shard's local state and the index of the last entry applied to
// it. Replicas that have applied the same entries have the same hash.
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

// Recovery after a loss.

// TakeOver continues the circle from this box after so many boxes were lost that nothing can be
// committed any more. The function sign receives the circle state as it will be just before the
// takeover, and returns the roster's takeover change. When TakeOver returns, this box is the only
// voter until other boxes are admitted. The spaces recover automatically.
func (n *Node) TakeOver(ctx context.Context, lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error)) error {
	return n.eras.TakeOver(ctx, lost, sign)
}

// Rejoin rejoins the circle shard after the other boxes have continued without this box. The box
// takes the replica ID that they assigned to it, and adopts their circle state. Its own circle
// state may contain changes that no other box has seen, so that state becomes a branch
// (branches.go) and is kept until all of it is merged back. The spaces follow automatically: data
// that only this box has goes into the journals, and from there to the other boxes.
//
// If Rejoin returns [ErrSoleVoter] or any other error, nothing was changed.
func (n *Node) Rejoin(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	return n.eras.Rejoin(ctx, id, boxes)
}

// MergeInto abandons this box's branch of the circle for the branch of the given boxes, which have
// admitted it to the circle shard with the given replica ID. When MergeInto returns, [Node.Run]
// ends with [ErrRestartRequired], and the next startup completes the merge. Nothing is changed
// before then.
func (n *Node) MergeInto(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	return n.eras.MergeInto(ctx, id, boxes)
}

// Refound turns a box that is no longer in its circle into a circle of its own, with all local
// data. The function sign receives the circle state as it will be just before the change, and
// returns the roster's refounding change. When Refound returns, this box is the only voter until
// the boxes that leave with it have joined (see [Node.MoveToCircle]). The spaces recover
// automatically.
func (n *Node) Refound(ctx context.Context, sign func(circlestate.View) (roster.Change, error)) error {
	return n.eras.Refound(ctx, sign)
}

// MoveToCircle moves this box to another circle, whose boxes have given it a replica ID in their
// circle shard. The box keeps its spaces, which then follow the placements of the new circle. Its
// old circle state becomes a branch. When MoveToCircle returns, [Node.Run] ends with
// [ErrRestartRequired], and the next startup completes the move. Nothing is changed before then.
func (n *Node) MoveToCircle(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	return n.eras.MoveToCircle(ctx, id, boxes)
}

// ResetLostSpace restarts a lost space as an empty one. If a box later brings a copy of the space,
// that copy is merged back. The errors [ErrSpaceNotLost], [ErrNoEligibleBox] and [ErrOutdatedBox]
// mean that nothing was changed.
func (n *Node) ResetLostSpace(ctx context.Context, space ident.ShardID) error {
	return n.planner.ResetLostSpace(ctx, space)
}

// AllowPeersFrom lets this box communicate with the members of a roster that extends its own, until
// its own roster includes them. Passing nil cancels that.
func (n *Node) AllowPeersFrom(ahead *roster.State) {
	n.peers.SetNewerRoster(ahead)
	n.hooks.onCircleChanged()
}

// DiscardQuarantinedJournals deletes the quarantined journals. Their readable writes are already in
// intact journals or resolved. The unreadable writes are lost with the files.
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

// Maintenance.

// Scrub verifies all stored data immediately, starting from the beginning, and returns the result.
// If onProgress is not nil, it is called every second. If ctx ends, the scrub continues at its slow
// background pace. States whose flush was deferred are written in the meantime.
func (n *Node) Scrub(ctx context.Context, onProgress func(scrub.Status)) (scrub.PassStats, error) {
	n.loop.loopQueue.put(n.loop.flushAllNow)
	return n.maintenance.scrubber.ScrubNow(ctx, onProgress)
}

// CollectGarbage runs a garbage collection sweep immediately. The error says why the sweep was not
// possible.
func (n *Node) CollectGarbage(ctx context.Context) error { return n.maintenance.collector.Sweep(ctx) }

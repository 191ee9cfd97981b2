package raftnode

import (
	"context"
	"fmt"
	"slices"
	"time"

	"redhen/board/clock"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/maintenance/scrub"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// Circle state and membership.

// Bootstrap creates a new circle that consists only of this box, by committing the command found as
// the circle's first command. It fills in the command's ID, proposer and time. It fails if the box
// is already in a circle.
func (n *Node) Bootstrap(ctx context.Context, found circlestate.CreateCircle) error {
	first := confstate.SingleVoter(recovery.FirstReplicaID, n.core.cfg.Box, 0)
	if err := n.replicaLifecycle.createAndWait(ctx, ident.CircleShard, recovery.FirstReplicaID, &first); err != nil && !n.isBootstrapIncomplete() {
		return err
	}
	out, err := n.proposer.ProposeCommand(ctx, circlestate.Command{CreateCircle: &found})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("found circle: %s", out.Code)
	}
	return err
}

// isBootstrapIncomplete reports whether [Node.Bootstrap] has started the first replica of the
// circle shard on this box, but has not committed the command that creates the circle. That happens
// if an earlier caller of Bootstrap gave up in between.
func (n *Node) isBootstrapIncomplete() (incomplete bool) {
	rep := n.core.replicas.get(ident.CircleShard)
	if n.core.cfg.CircleTracesOnDisk == recovery.DiskHasCircle || rep == nil || rep.ID != recovery.FirstReplicaID || !rep.IsSoleVoter() {
		return false
	}
	err := n.core.circleReader.ViewCircleState(func(v circlestate.View) error {
		incomplete = v.Roster() == nil
		return nil
	})
	return incomplete && err == nil
}

// Join creates this box's replica of the circle shard, the Raft group that stores the circle's
// configuration. id is the replica ID that this box was given when it was admitted. boxes lists the
// boxes that are already in the circle, from which the replica gets its state.
func (n *Node) Join(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	n.core.peerTracker.AddMembers(boxes)
	n.core.loopQueue.put(func() { n.replicaLifecycle.removeIfNeverInitialized(ident.CircleShard, id) })
	return n.replicaLifecycle.createAndWait(ctx, ident.CircleShard, id, nil)
}

// ViewCircleState calls fn with this box's view of the circle state. It returns [ErrNoCircle] if
// the box has not joined a circle. While the state is being reopened after a repair, it waits for up
// to five seconds and then returns [kv.ErrClosed]. See [circlestate.Viewer] for accessors.
func (n *Node) ViewCircleState(fn func(circlestate.View) error) error {
	return n.core.circleReader.viewWhenOpen(fn)
}

// WaitCircleStateApplied waits until the local circle state has applied every entry that is in its Raft log at
// the time of the call. After a power cut, the state is a few seconds behind the log, and it
// catches up only once the remaining entries are known to be committed. A read before then may, for
// example, miss an account that was created before the power cut.
//
// WaitCircleStateApplied returns the error of ctx if ctx ends first, for example when only the other boxes
// know what is committed. It returns immediately on a box that is in no circle.
func (n *Node) WaitCircleStateApplied(ctx context.Context) error {
	return n.core.circleReader.WaitCircleStateApplied(ctx)
}

// WaitCaughtUp returns immediately unless this box has just started, regained a majority, or resumed
// from a pause such as a suspension. It then waits until local reads show what the other houses have
// committed meanwhile, but no longer than six seconds after that event. It does not wait for a shard
// that is partitioned.
func (n *Node) WaitCaughtUp(ctx context.Context) { n.core.catchUpTracker.wait(ctx, n.core) }

// IsBehind reports whether the shard's leader has confirmed that local reads lack writes which this
// box missed, and the box is still fetching them. It is false once the shard is partitioned and
// nothing has arrived for 15 seconds.
func (n *Node) IsBehind(shard ident.ShardID) bool { return n.core.catchUpTracker.isBehind(shard) }

// IsAnyShardBehind reports whether [Node.IsBehind] is true for the circle state or for any space.
func (n *Node) IsAnyShardBehind() bool {
	return slices.ContainsFunc(n.core.catchUpTracker.attempts(), (*replicaCatchUp).isBehind)
}

// ReadBarrier waits until [Node.ViewCircleState] shows everything that the circle had committed at the
// time of the call. It needs a majority of the houses, and retries until ctx ends.
func (n *Node) ReadBarrier(ctx context.Context) error {
	return n.loop.readBarrier(ctx, ident.CircleShard)
}

// WaitSettled waits until all of this holds for the circle state and for each space that is placed
// on this box:
//
//   - The box has applied everything that was committed before the call, and has its chunks.
//   - The writes that the box has accepted are committed.
//   - No replica is waiting to be placed or promoted.
//   - The box has reported supportedLevel as its format level, and no format upgrade is under way.
//
// If ctx ends first, it returns the reason for which it was waiting.
func (n *Node) WaitSettled(ctx context.Context, supportedLevel uint64) error {
	return settleChecker{n.core, n.loop, n.placementPlanner, n.statusReporter, n.spaces}.wait(ctx, supportedLevel)
}

// NextActivity returns a channel that is closed at the next activity in any local shard or in the chunk
// store.
func (n *Node) NextActivity() <-chan struct{} { return n.core.activitySignal.nextActivity() }

// CircleChanged returns a channel that is closed at the next change of the circle shard.
func (n *Node) CircleChanged() <-chan struct{} {
	return n.core.circleReader.CircleChanged()
}

// CircleFormatLevel returns the circle's format level as far as this box knows. The format level is the version
// of the storage and wire formats that all boxes of the circle can read.
func (n *Node) CircleFormatLevel() uint64 {
	return n.core.circleReader.CircleFormatLevel()
}

// ProposeCommand proposes a command to the circle shard and waits for its outcome. It fills in the
// command's ID, proposer and time if they are zero. When it returns, the outcome is in the local
// state.
//
// It returns [ErrOutdatedBox], without proposing the command, if the command needs a higher format
// level (data format version) than the circle has agreed on. If ctx has no deadline, it returns
// [ErrPartitioned] or [ErrCommitTimeout] after 30 seconds.
func (n *Node) ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	outcome, err := n.proposer.ProposeCommand(ctx, c)
	if err == nil {
		n.proposer.syncCircleCommitIndex(ctx)
	}
	return outcome, err
}

// InitialReplicas returns the replicas that a new space should start with, or [ErrNoEligibleBox].
func (n *Node) InitialReplicas(space ident.ShardID, owner ident.AccountID, copies int) ([]placement.Replica, error) {
	return n.placementPlanner.InitialReplicas(space, owner, copies)
}

// AgreedTime returns the time to use for timestamps that one box sets and another checks, such as
// those of a session. It is the local time, unless the clocks of the other boxes overrule it (see
// [clock.MajorityTime]). The result can jump, so it must not be used to measure durations.
func (n *Node) AgreedTime() time.Time { return n.core.agreedTime() }

func (c *nodeCore) agreedTime() time.Time {
	return clock.MajorityTime(c.now().Round(0), c.peerTracker.PeerClocks())
}

// PeerClocks returns the current time on the clock of each other reachable box, as derived from its
// heartbeats.
func (n *Node) PeerClocks() []time.Time { return n.core.peerTracker.OnlinePeerClocks() }

// IsPeerOnline reports whether this box has recently heard from another box.
func (n *Node) IsPeerOnline(box ident.BoxID) bool { return n.core.peerTracker.IsOnline(box) }

// Files.

// Space returns the space with the given ID, even if this box knows nothing about that space yet.
func (n *Node) Space(id ident.ShardID) *Space {
	return n.spaces.Space(id)
}

// UserQuotas returns the storage quota of each user. The result is empty until the circle has
// upgraded its data formats to level 2.
func (n *Node) UserQuotas() map[ident.AccountID]UserQuota { return n.core.quotaEnforcer.UserQuotas() }

// KeeperShare returns the percentage of this box's disk that is set aside for its keeper's own
// files, or zero if none is.
func (n *Node) KeeperShare() int { return int(n.core.quotaEnforcer.keeperShare.percent.Load()) }

// SetKeeperShare sets aside a percentage of the disk, from 0 to [MaxKeeperShare], for the keeper.
// The setting is stored on this box only, so it needs neither a circle nor other houses.
func (n *Node) SetKeeperShare(percent int) error { return n.core.quotaEnforcer.setKeeperShare(percent) }

// NewHouseLoad returns how many bytes a box in a new house should be able to store for the circle.
func (n *Node) NewHouseLoad() int64 { return n.placementPlanner.newHouseLoad() }

// CapacityShortfalls returns the boxes that would get a copy of a space if they had enough free
// disk space. The result is empty until the circle has upgraded its data formats to level 2.
func (n *Node) CapacityShortfalls() []placement.CapacityShortage {
	return n.placementPlanner.CapacityShortfalls()
}

// RetainedBytesByOwner returns the size of the trash and the old versions in the spaces that this
// box stores, by the owner of the space. The figures may be a minute old.
func (n *Node) RetainedBytesByOwner() map[ident.AccountID]int64 {
	return n.diskReclaimer.retainedBytesByOwner()
}

// FreeBytesByBox returns the free disk space in bytes of this box, and of every other box that
// answers in time.
func (n *Node) FreeBytesByBox(ctx context.Context) map[ident.BoxID]int64 {
	free := n.diskReclaimer.queryFreeSpace(ctx, n.core.peerTracker.OtherMembers(), freeSpaceRequest{})
	free[n.core.cfg.Box] = n.core.cfg.ChunkStore.AvailableBytes()
	return free
}

// Status.

// Status returns the status of this box.
func (n *Node) Status(ctx context.Context) (Status, error) {
	return n.statusReporter.Status(ctx)
}

// CircleStatus asks every reachable box for its status. The first element is the status of this
// box. Boxes that do not answer in time are omitted.
func (n *Node) CircleStatus(ctx context.Context) ([]Status, error) {
	return n.statusReporter.CircleStatus(ctx)
}

// DismissLostBacklogs accepts that the writes to the given spaces that were waiting at offline or
// removed boxes are lost. They leave [Status.Backlogs] at all boxes, until such a box returns.
func (n *Node) DismissLostBacklogs(spaces []ident.ShardID) error {
	return n.backlogReporter.dismiss(func(box ident.BoxID) { n.core.backlogs.Dismiss(box, spaces) })
}

// DismissLostWritesOf is like [Node.DismissLostBacklogs] for one user's writes to the spaces of others.
// A backlog stays in [Status.Backlogs] until its space's owner and all its authors have dismissed it.
func (n *Node) DismissLostWritesOf(author ident.AccountID) error {
	return n.backlogReporter.dismiss(func(box ident.BoxID) { n.core.backlogs.DismissAuthor(box, author) })
}

// Partitioned reports whether this box is cut off from the circle. That is the case if, as far as
// the box can know, no majority of the circle's houses has been reachable for [partitionTimeout].
// It is also the case if the Raft membership of the circle shard does not include the local
// replica. A box that was removed and admitted again is in that situation: it receives heartbeats,
// but does not learn the new replica ID under which it could take part. Finally, a box whose Raft
// log is lost counts as partitioned.
func (n *Node) Partitioned() bool {
	return n.core.circleReader.Partitioned()
}

// HasQuorumWithout reports whether this box has recently heard from a majority of the circle's
// houses, counting itself but not the given box. It answers a query from that box, which is not
// counted because it may have split off and continued the circle on its own. Unlike
// [Node.Partitioned], this method counts only boxes from which a heartbeat has really arrived.
func (n *Node) HasQuorumWithout(box ident.BoxID) bool {
	rep := n.core.replicas.get(ident.CircleShard)
	return rep != nil && rep.failure() == nil && rep.Membership().IsMajority(rep.onlineMembersExcept(box))
}

// FilesWithMissingChunks returns, by space, the files whose newest version is known to have
// missing chunks. Those are the files with a chunk that the circle has recorded as lost, also in
// spaces without a replica on this box. A box that is alone in its circle needs no record, because no
// other box can supply the chunks, and keeps reporting those files once another box has joined. A
// space is absent if its files are unknown. The caller must not modify the slices.
func (n *Node) FilesWithMissingChunks() map[ident.ShardID][]catalog.SearchResult {
	return n.lostFileLister.list()
}

// LostFiles returns the part of [Node.FilesWithMissingChunks] that is in one space.
func (n *Node) LostFiles(space ident.ShardID) []catalog.SearchResult {
	files, _ := n.lostFileLister.listSpace(space)
	return files
}

// QuarantinedJournals returns the corrupt journals (files of uncommitted writes) that this box has
// set aside. Garbage collection removes nothing while there is one, because the chunks that such a
// journal needs are unknown.
func (n *Node) QuarantinedJournals() []QuarantinedJournal {
	return n.core.healthTracker.QuarantinedJournals()
}

// StateHash returns the hash of a shard's local state and the index of the last entry applied to
// it. Replicas that have applied the same entries have the same hash.
func (n *Node) StateHash(shard ident.ShardID) (index uint64, hash [32]byte, err error) {
	rep := n.core.replicas.get(shard)
	if rep == nil {
		return 0, hash, ErrSpaceNotFound
	}
	err = rep.StateStore.ViewWithIndex(func(r kv.Reader, applied uint64) error {
		index, hash = applied, kv.HashState(r)
		return nil
	})
	return index, hash, err
}

// Backups.

// ViewStateCopy calls fn with a private copy of a shard's state, which is fetched from another box if
// necessary. fn may take hours. The copy includes this box's uncommitted writes, and a
// [confstate.CopyPosition]. Without a copy, the error is [ErrNoState], or [ErrPartitioned] if no box
// that is online can supply the state.
func (n *Node) ViewStateCopy(ctx context.Context, shard ident.ShardID, fn func(kv.Reader) error) error {
	return n.spaces.viewStateCopy(ctx, n.stateTransfer, shard, fn)
}

// ViewState is like [Node.ViewStateCopy], but reads a local replica in place and then writes nothing
// to disk. fn must neither call the node nor wait for the network or another disk, because the replica
// cannot be closed or replaced, and its file cannot reuse pages, until fn returns.
func (n *Node) ViewState(ctx context.Context, shard ident.ShardID, fn func(kv.Reader) error) error {
	return n.spaces.viewState(ctx, n.stateTransfer, shard, fn)
}

// ReadChunk returns a chunk of a space, which the caller owns. A chunk from another box is not stored.
// The error is [chunk.ErrMissing] if no box that is online has it. Other errors may be temporary.
func (n *Node) ReadChunk(ctx context.Context, space ident.ShardID, h chunk.Hash) ([]byte, error) {
	return n.Space(space).readChunk(ctx, h)
}

// SetArchive sets the last source of chunks. It must precede [Node.Run].
func (n *Node) SetArchive(a Archive) { n.core.archive.local = a }

// RetryArchive tells the node that its archive may have become reachable, or have gained chunks.
func (n *Node) RetryArchive() {
	for _, rep := range n.core.replicas.all() {
		rep.missingChunks.retryArchive()
	}
	n.lossResolver.retryArchive()
}

// ArchiveBacklog returns what this box still expects from its archive. It does not read the disk.
func (n *Node) ArchiveBacklog() ArchiveBacklog { return n.core.archiveBacklog() }

// Recovery after a loss.

// TakeOver makes this box the only Raft voter of the circle, after so many boxes were lost that
// nothing can be committed any more. The box stays the only voter until other boxes are admitted.
// The callback sign receives the circle state as it will be just before this change. It must return
// a signed change to the roster (the list of the circle's boxes) that declares the boxes in lost to
// be lost. The spaces recover automatically.
func (n *Node) TakeOver(ctx context.Context, lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error)) error {
	return n.eraManager.TakeOver(ctx, lost, sign)
}

// Rejoin returns this box to the circle after the other boxes have continued without it. The box
// takes the replica ID id that they assigned to it in the circle shard, and adopts the circle state
// of the given boxes. Its own circle state may contain changes that no other box has seen, so that
// state is set aside as a branch (branches.go) until all those changes have been merged back. The
// spaces follow automatically: data that only this box has is queued as new writes and sent to the
// other boxes.
//
// If Rejoin returns [ErrSoleVoter] or any other error, nothing was changed.
func (n *Node) Rejoin(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	return n.eraManager.Rejoin(ctx, id, boxes)
}

// MergeInto is used when two groups of boxes have continued the same circle separately. It abandons
// this box's history of the circle for that of the given boxes, which have admitted it to the
// circle shard with the replica ID id. When MergeInto returns, [Node.Run] ends with
// [ErrRestartRequired], and the next startup completes the merge. Nothing is changed before then.
func (n *Node) MergeInto(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	return n.eraManager.MergeInto(ctx, id, boxes)
}

// Refound turns a box that has left its circle into a circle of its own, with all local data. The
// callback sign receives the circle state as it will be just before the change, and must return the
// signed roster change that creates the new circle. When Refound returns, this box is the only Raft
// voter until the boxes that leave with it have joined (see [Node.MoveToCircle]). The spaces
// recover automatically.
func (n *Node) Refound(ctx context.Context, sign func(circlestate.View) (roster.Change, error)) error {
	return n.eraManager.Refound(ctx, sign)
}

// MoveToCircle moves this box to another circle, whose boxes have given it the replica ID id in
// their circle shard. The box keeps its spaces, and the new circle decides which boxes hold them.
// The old circle state is set aside, so that what only it contains can be merged into the new one.
// When MoveToCircle returns, [Node.Run] ends with [ErrRestartRequired], and the next startup
// completes the move. Nothing is changed before then.
func (n *Node) MoveToCircle(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	return n.eraManager.MoveToCircle(ctx, id, boxes)
}

// ResetLostSpace recreates, without files, a space of which no box in the circle has a copy. If a
// box that still has a copy returns later, that copy is merged into the space. The errors
// [ErrSpaceNotLost], [ErrNoEligibleBox] and [ErrOutdatedBox] mean that nothing was changed.
func (n *Node) ResetLostSpace(ctx context.Context, space ident.ShardID) error {
	return n.placementPlanner.ResetLostSpace(ctx, space)
}

// AllowPeersFromNewerRoster lets this box communicate with the members of ahead, a newer version of the
// circle's roster (its list of boxes), until the local roster includes them too. Passing nil
// cancels that.
func (n *Node) AllowPeersFromNewerRoster(ahead *roster.State) {
	n.core.peerTracker.SetNewerRoster(ahead)
	n.core.hooks.onCircleChanged()
}

// DiscardQuarantinedJournals deletes the corrupt journals (files of uncommitted writes) that this
// box has set aside. The writes that could be read from them are already in intact journals, or
// have been committed or rejected. The unreadable writes are lost with the files.
func (n *Node) DiscardQuarantinedJournals() error {
	for _, d := range n.core.healthTracker.QuarantinedJournals() {
		if err := n.core.recoverer.JournalOwnWrites(d.Space); err != nil {
			return fmt.Errorf("discard corrupt journal: %w", err)
		}
		if err := n.spaces.deleteQuarantinedJournal(d); err != nil {
			return fmt.Errorf("discard corrupt journal: %w", err)
		}
	}
	return nil
}

// Maintenance.

// Scrub verifies all stored data immediately, starting from the beginning, and returns the result.
// If onProgress is not nil, it is called every second. If ctx ends, the scrub continues at its slow
// background pace. Scrub also makes every replica flush its state to disk.
func (n *Node) Scrub(ctx context.Context, onProgress func(scrub.Status)) (scrub.PassStats, error) {
	n.loop.core.loopQueue.put(n.loop.flushAllReplicasNow)
	return n.maintenanceRunner.scrubber.ScrubNow(ctx, onProgress)
}

// CollectGarbage runs a garbage collection sweep immediately. The error says why the sweep was not
// possible.
func (n *Node) CollectGarbage(ctx context.Context) error {
	return n.maintenanceRunner.garbageCollector.Sweep(ctx)
}

// FileAuthors returns [catalog.View.FileAuthors] for the local replica of a space, or false if this
// box has no readable replica. The result can be a little old for a large space that keeps changing.
// The caller must not modify it.
func (n *Node) FileAuthors(space ident.ShardID) ([]ident.AccountID, bool) {
	rep := n.core.replicas.get(space)
	if space == ident.CircleShard || rep == nil || rep.failure() != nil || rep.AppliedIndex() == 0 {
		return nil, false
	}
	return rep.fileAuthors.get(rep)
}

package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// branchMerger merges branches back into their shards. A branch is a replica state that was set
// aside because the other boxes continued with a different history. The merger compares the branch
// with the state of the other boxes, and proposes the difference as writes and commands until they
// have all of it.
type branchMerger struct {
	core          *nodeCore
	proposer      *entryProposer
	planner       *placementPlanner
	stateTransfer *stateTransfer
	spaceRegistry *spaceRegistry

	mu              sync.Mutex
	pendingBranches []*divergedBranch
}

const branchMergeInterval = 2 * time.Second

// divergedBranch is a replica state that was set aside because the shard continued with a different
// history. It is kept until the data that only it contains has been merged back into the shard.
type divergedBranch struct {
	shard                ident.ShardID
	replicaID            ident.ReplicaID
	path                 string
	stateStore           *kv.Store
	nextPeerStateFetchAt time.Time // earliest time to fetch another box's state to compare with, if this box has no replica
}

// hasProgramObjects reports whether the branch holds an image or data of a hosted service.
func (b *divergedBranch) hasProgramObjects() (has bool) {
	_ = b.stateStore.View(func(r kv.Reader) error { // the merge reports a branch that cannot be read
		has = catalog.View{Reader: r}.HasProgramObjects()
		return nil
	})
	return has
}

// openAll opens the branch files on disk, which hold diverged replica states that await merging. It
// reports those that were quarantined as corrupt to the health tracker.
func (bs *branchMerger) openAll() error {
	shards := bs.core.replicaDir.Dir
	quarantined, err := statedir.Glob(filepath.Join(shards, "*"+statedir.SuffixBranch+statedir.SuffixQuarantined+"*"))
	files, err2 := statedir.Glob(filepath.Join(shards, "*"+statedir.SuffixBranch))
	if err := errors.Join(err, err2); err != nil {
		return fmt.Errorf("open branches: %w", err)
	}
	for _, f := range quarantined {
		bs.recordQuarantined(f)
	}
	for _, f := range files {
		if err := bs.open(f); err != nil {
			return fmt.Errorf("open branches: %w", err)
		}
	}
	return nil
}

// open opens the branch (a diverged replica state) at path and queues it for merging back into its
// shard. A corrupt file is quarantined instead of deleted, because it may contain data that no
// other box has.
func (bs *branchMerger) open(path string) error {
	shard, id, ok := replicadir.ParseStateFileName(strings.TrimSuffix(filepath.Base(path), statedir.SuffixBranch) + statedir.SuffixDB)
	if !ok || slices.ContainsFunc(bs.unmergedBranches(), func(b *divergedBranch) bool { return b.path == path }) {
		return nil
	}
	state, err := kv.Open(path)
	if errors.Is(err, kv.ErrDamaged) {
		bs.core.log.Error("branch damaged", "shard", shard, "err", err)
		quarantined := statedir.QuarantinePath(path, bs.core.now())
		err := atomicfile.Rename(path, quarantined)
		if err == nil {
			bs.recordQuarantined(quarantined)
		}
		return err
	}
	if err != nil {
		return err
	}
	index, term := state.AppliedPosition()
	bs.core.healthTracker.recordBranchEnd(shard, entry.Position{Term: term, Index: index})
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.pendingBranches = append(bs.pendingBranches, &divergedBranch{shard: shard, replicaID: id, path: path, stateStore: state})
	bs.core.activitySignal.raise()
	return nil
}

// recordQuarantined tells the health tracker that the diverged replica state at path was set aside
// as corrupt.
func (bs *branchMerger) recordQuarantined(path string) {
	name, _, _ := strings.Cut(filepath.Base(path), statedir.SuffixBranch)
	if shard, _, ok := replicadir.ParseStateFileName(name + statedir.SuffixDB); ok {
		bs.core.healthTracker.addQuarantined(QuarantinedJournal{Space: shard, FileName: filepath.Base(path), inShardsDir: true})
	}
}

// unmergedBranches returns the branches (diverged replica states) whose data has not been merged back into their
// shards yet.
func (bs *branchMerger) unmergedBranches() []*divergedBranch {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	return append([]*divergedBranch(nil), bs.pendingBranches...)
}

// run periodically merges the data of the branches (diverged replica states) back into their
// shards, until ctx ends. It calls afterRound after each pass over the branches, so no merge writes
// to a journal while afterRound runs. afterRound reports whether it has work left.
func (bs *branchMerger) run(ctx context.Context, afterRound func(context.Context) bool) {
	bs.core.activitySignal.poll(ctx, branchMergeInterval, func() bool {
		for _, b := range bs.unmergedBranches() {
			done, err := bs.mergeStep(ctx, b)
			switch {
			case ctx.Err() != nil:
				return false
			case err != nil:
				bs.core.log.Info("cannot merge branch back yet", "shard", b.shard, "err", err)
			case done:
				bs.removeMerged(b)
			}
		}
		return afterRound(ctx) || len(bs.unmergedBranches()) > 0
	})
}

// mergeStep performs one step of merging the data of the diverged state b back into its shard. The
// result done is true when nothing is left to merge and none of the resulting writes is waiting to
// be committed.
func (bs *branchMerger) mergeStep(ctx context.Context, b *divergedBranch) (done bool, err error) {
	rep := bs.core.replicas.get(b.shard)
	if rep != nil && (rep.hasDiverged() || rep.currentPhase() == phaseEnding) { // b may be this replica's own state; comparing them would wrongly suggest that nothing is left to merge
		return false, errDiverged
	}
	if b.shard == ident.CircleShard {
		return bs.mergeCircleState(ctx, b)
	}
	switch {
	case bs.core.circleReader.isSpacePurged(b.shard):
		return true, nil
	case bs.core.circleReader.CircleFormatLevel() < circlestate.ProgramMinFormatLevel && b.hasProgramObjects():
		return false, ErrOutdatedBox
	case rep != nil && rep.failure() == nil && rep.AppliedIndex() > 0:
		return bs.core.recoverer.MergeBranchBatch(b.shard, b.replicaID, b.stateStore, rep.StateStore)
	case rep == nil && bs.core.circleReader.isSpaceLost(b.shard):
		return bs.restartLostSpace(ctx, b)
	case rep != nil || bs.core.circleReader.isPlacedHere(b.shard):
		return false, errNoReplica
	case bs.core.now().Before(b.nextPeerStateFetchAt) || len(bs.spaceRegistry.Space(b.shard).outbox.PendingIDs()) > 0:
		return false, nil
	}
	b.nextPeerStateFetchAt = bs.core.now().Add(snapshotMaxAge) // wait this long before the next fetch, because the other boxes would serve the same cached snapshot
	if err := bs.stateTransfer.fetchPeerState(ctx, b.shard, bs.core.circleReader.otherReplicaHolders(b.shard), 0); err != nil {
		return false, err
	}
	err = bs.core.recoverer.WithPeerState(b.shard, func(theirs *kv.Store) (err error) {
		done, err = bs.core.recoverer.MergeBranchBatch(b.shard, b.replicaID, b.stateStore, theirs)
		return err
	})
	return done, err
}

// restartLostSpace recreates a space that the circle has declared lost, but of which this box still
// has b, a diverged replica state that awaits merging. The space starts empty, and the next calls
// of mergeStep fill it from b. If b is empty, the result done is true and the space stays lost.
func (bs *branchMerger) restartLostSpace(ctx context.Context, b *divergedBranch) (done bool, err error) {
	if index, _ := b.stateStore.AppliedPosition(); index == 0 {
		return true, nil
	}
	var loss *circlestate.LostSpace
	err = bs.core.circleReader.ViewCircleState(func(v circlestate.View) error {
		p, _ := v.Placement(b.shard)
		loss = p.LossRecord
		return nil
	})
	if err != nil || loss == nil || slices.Contains(loss.RefusingBoxes, bs.core.cfg.Box) {
		return false, cmp.Or(err, ErrSpaceLost) // the loss is not recorded yet, or this box's keeper refused to store the space
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	// mutant: do not restore a lost space from a branch
	err = bs.planner.ResetLostSpace(ctx, b.shard)
	return false, err
}

// mergeCircleState proposes the users and spaces that exist only in b, a diverged copy of the
// circle state, to the current circle. It reports whether nothing was left to merge.
func (bs *branchMerger) mergeCircleState(ctx context.Context, b *divergedBranch) (bool, error) {
	if bs.core.circleReader.Partitioned() {
		return false, ErrPartitioned
	}
	var cs []circlestate.Command
	var needsUpgrade bool
	err := b.stateStore.View(func(r kv.Reader) error {
		return bs.core.circleReader.ViewCircleState(func(theirs circlestate.View) error {
			mine := bs.core.circleFSM.View(r)
			m, err := confstate.ReadMembership(r)
			cs = circlestate.BranchMergeCommands(mine, theirs, bs.core.cfg.Box, m.IsSoleVoter(b.replicaID))
			needsUpgrade = circlestate.BranchNeedsUpgrade(mine, theirs)
			return errors.Join(err, mine.Err())
		})
	})
	if err != nil {
		return false, err
	}
	for _, c := range cs {
		if err := bs.proposeMergeCommand(ctx, c); err != nil {
			return false, err
		}
	}
	if needsUpgrade && len(cs) == 0 {
		return false, ErrOutdatedBox
	}
	return len(cs) == 0, nil
}

// proposeMergeCommand proposes a command that carries a record from a diverged copy of the circle state
// over to the current one. If the command is rejected, the next merge pass computes it again from
// the circle state as it is by then.
func (bs *branchMerger) proposeMergeCommand(ctx context.Context, c circlestate.Command) error {
	for _, s := range []*circlestate.SpaceSpec{c.CreateSpace, spaceCreatedWithAccount(c.PutAccount)} {
		if s == nil {
			continue
		}
		first, err := bs.planner.InitialReplicas(s.Space.ID, s.Space.OwnerID, s.Space.DesiredCopyCount)
		if err != nil {
			first = []placement.Replica{{ID: 1, Box: bs.core.cfg.Box, Role: placement.Voter}}
		}
		if bs.core.replicas.get(s.Space.ID) != nil && !slices.ContainsFunc(s.Space.InitialReplicas, func(r placement.Replica) bool { return !bs.core.peerTracker.IsMember(r.Box) }) {
			first = s.Space.InitialReplicas // this box already has a replica of the space, so reuse the original replica IDs
		}
		s.Replicas = first
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	out, err := bs.proposer.ProposeCommand(ctx, c)
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("branch record rejected: %s", out.Code)
	}
	return err
}

func spaceCreatedWithAccount(p *circlestate.PutAccount) *circlestate.SpaceSpec {
	if p == nil {
		return nil
	}
	return p.Space
}

// removeMerged closes and deletes the diverged state b after all its data has been merged back into
// the shard.
func (bs *branchMerger) removeMerged(b *divergedBranch) {
	bs.mu.Lock()
	for i, o := range bs.pendingBranches {
		if o == b {
			bs.pendingBranches = append(bs.pendingBranches[:i:i], bs.pendingBranches[i+1:]...)
			break
		}
	}
	bs.mu.Unlock()
	if err := errors.Join(b.stateStore.Close(), atomicfile.Remove(b.path)); err != nil {
		bs.core.log.Warn("cannot close or remove branch", "shard", b.shard, "err", err)
		return
	}
	bs.core.log.Info("branch merged back", "shard", b.shard)
}

// visitNeededChunks calls visit for each chunk that is referred to by a branch, that is, by a
// diverged replica state that awaits merging.
func (bs *branchMerger) visitNeededChunks(ctx context.Context, visit func(chunk.Hash)) error {
	for _, b := range bs.unmergedBranches() {
		if b.shard == ident.CircleShard {
			continue
		}
		err := bs.core.contentStore.walkStateChunks(ctx, b.stateStore, visit)
		merged := errors.Is(err, kv.ErrClosed) && !slices.Contains(bs.unmergedBranches(), b) // ErrClosed can also mean a shutdown, so check that b was really merged and removed
		if err != nil && !merged {
			return err
		}
	}
	return nil
}

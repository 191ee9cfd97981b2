package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
)

// replica is one local replica as everything except Raft sees it: its state, its membership, and
// the applier, a goroutine that applies committed entries. All its methods are safe for concurrent
// use.
type replica struct {
	*replicadir.Replica
	core *nodeCore
	loop *raftLoop

	publishedRaftStatus atomic.Pointer[publishedStatus]
	applyQueue          *workQueue  // work for the applier
	flushFailed         atomic.Bool // the last flush failed
	lastSaveTime        time.Time   // time of the last flush or append to the redo log; owned by the applier
	flushCreditSince    time.Time   // see spendFlushCredit; owned by the applier
	missingChunks       *missingChunks
	fileAuthors         fileAuthorCache
	catalogInfo         catalogInfo
	retainedUsage       retainedUsageCache
	leaderCommit        atomic.Pointer[leaderCommit]
	lastUsedBytes       atomic.Pointer[versionedSize]
	uploads             uploadTally
	lastWrite           atomic.Pointer[lastWriteRef]
	replicaCtx          context.Context // canceled when the replica or the Node ends
	cancelReplicaCtx    context.CancelFunc

	// The following fields are set when the replica is opened.
	salvagedState      *replica // readable parts of a corrupt state, which serve local users until the repair; may be nil
	restoreErr         error    // why the corrupt state could not be restored from local files
	createsShard       bool     // the replica was created with its shard in this run, so it has missed nothing
	triedPooledRestore bool     // restoring the state from the damaged files of all boxes has been tried (repair_pool.go)

	pooledRestoreFiles []string // other boxes' files from which the reopened replica restores its state; set on the Raft loop

	lastBackupAttempt      atomic.Pointer[backupAttempt]
	salvagedLogWritesCache struct { // cached result of salvagedLogWrites
		sync.Once
		writes []catalog.Write
	}

	discards                discardCounter
	isStateFileTrimmed      atomic.Bool // nothing was deleted permanently since the state file was last trimmed
	hasPurgedSinceLastErase atomic.Bool // files were deleted permanently since runDeletedDataEraser last visited this replica
	trimFailed              atomic.Bool // the last attempt to trim the state file failed

	logSalvaged bool // the readable part of the lost log was recovered; owned by the repairer

	unappliedLogWritesCache struct { // cached result of unappliedLogWrites
		sync.Mutex
		logEnd  entry.Position
		applied uint64
		writes  []catalog.Write
	}

	mu                 sync.Mutex
	phase              replicaPhase
	failErr            error          // why this replica stopped; nil while it works
	foundClosedAt      time.Time      // when a read of the circle state first found the state closed
	changeCh           chan struct{}  // closed and replaced at every change
	cachedSnapshot     *localSnapshot // the last snapshot made here, while it is recent enough to reuse
	logEndSnapshot     *localSnapshot // snapshot with the whole log applied, for a replica whose log is lost
	snapshotInProgress bool           // a snapshot is being made
}

// publishedStatus is the status that a Raft group last published for other goroutines.
type publishedStatus struct {
	leaderID            ident.ReplicaID
	leaderBox           ident.BoxID
	isLeader            bool
	asleep              bool
	diverged            bool
	term                uint64
	appliedIndex        uint64
	matchIndexByReplica map[ident.ReplicaID]uint64 // match index of each replica; set on the leader
	lastIndex           uint64
	leaderlessSince     time.Time // since when no leader has been known; zero while one is

	leaderChanged <-chan struct{} // closed when the leader changes
}

// loadCatalogInfo caches the format level, the catalog time and the last write from the replica's
// state, after that state was opened or replaced by a snapshot.
func (r *replica) loadCatalogInfo() {
	_ = r.StateStore.View(func(rd kv.Reader) error { // corruption stops the replica through its own callback
		r.catalogInfo.update(catalog.View{Reader: rd}, r.core.now())
		if r.Shard != ident.CircleShard {
			r.loadLastWrite(rd)
		}
		return nil
	})
}

// onWriteApplied is called for each applied write, before any reader sees it.
func (r *replica) onWriteApplied(v catalog.View, index uint64, w *catalog.Write, res entry.Result, holders []ident.BoxID) {
	if res.IsCommitted() && !res.WriteOutcome.Status.IsRejected() && res.WriteOutcome.LogIndex == index {
		r.lastWrite.Store(&lastWriteRef{writerIDOf(w.ID), w.ID.Seq, index})
	}
	// A rejected file goes to the trash, so its chunks are needed too. A rejected object is not kept.
	if res.IsCommitted() && (w.Op.Kind != catalog.Objects || res.WriteOutcome.VersionID == w.ID) {
		r.missingChunks.enqueue(index, w.Op.Content, holders)
	}
	if r.catalogInfo.update(v, r.core.now()) {
		r.core.hooks.onFormatLevelUpgraded(r.Shard, v)
	}
	if w.Op.Kind == catalog.Objects && res.IsCommitted() && res.WriteOutcome.LogIndex == index {
		r.discards.count(v, w)
	}
	if res.IsCommitted() && res.WriteOutcome.LogIndex == index {
		r.uploads.record(w.Op)
	}
	if w.Op.IsPurge() {
		r.hasPurgedSinceLastErase.Store(true)
		r.onFilesPurged()
	}
}

// runApplier is the goroutine that applies the replica's committed entries. It executes the work in
// applyQueue until the replica ends. It then executes the work that is still queued, which closes
// and removes the replica's files.
func (r *replica) runApplier(nodeCtx context.Context) {
	for {
		select {
		case <-r.replicaCtx.Done():
			for _, f := range r.applyQueue.drain() {
				if nodeCtx.Err() == nil {
					f()
				}
			}
			return
		case <-r.applyQueue.ready:
			for _, f := range r.applyQueue.drain() {
				f()
			}
		}
	}
}

// fail stops this replica, but not the box. The replica takes no further part in Raft, and its
// status reports err.
func (r *replica) fail(err error) {
	r.mu.Lock()
	first := r.failErr == nil
	if first {
		r.failErr = err
	}
	if r.phase == phaseRunning {
		transition(&r.phase, phaseStopped)
	}
	r.mu.Unlock()
	if first {
		r.core.log.Error("shard stopped", "shard", r.Shard, "replica", r.ID, "err", err)
		r.notifyChanged()
	}
	if first && errors.Is(err, kv.ErrDamaged) {
		r.core.loopQueue.put(func() { r.core.hooks.onStateCorrupt(r) })
	}
}

func (r *replica) failure() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failErr
}

// notifyChanged wakes all goroutines that wait for a change of this replica.
func (r *replica) notifyChanged() {
	r.core.activitySignal.raise()
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.changeCh)
	r.changeCh = make(chan struct{})
}

// changeChan returns a channel that is closed at the next change of this replica.
func (r *replica) changeChan() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changeCh
}

// publishRaftStatus stores the group's current status for other goroutines to read.
func (r *replica) publishRaftStatus(g *raftGroup) {
	v := &publishedStatus{leaderID: g.leaderID, leaderBox: g.leaderBox(), isLeader: g.isLeader(), asleep: g.isAsleep, term: g.term, leaderlessSince: g.leaderlessSince}
	v.diverged, v.leaderChanged = g.memberStatus == statusDiverged, g.leaderChanged
	v.appliedIndex, _ = r.StateStore.AppliedPosition()
	v.lastIndex, _ = r.RaftLog.LastIndex()
	if v.isLeader {
		v.matchIndexByReplica = map[ident.ReplicaID]uint64{}
		for id, pr := range g.rawNode.Status().Progress {
			v.matchIndexByReplica[ident.ReplicaID(id)] = pr.Match
		}
	}
	r.publishedRaftStatus.Store(v)
}

// enqueueApply hands committed entries to the applier, in order.
func (r *replica) enqueueApply(m *pb.Message) {
	r.applyQueue.put(func() { r.applyEntries(m) })
}

func (r *replica) applyEntries(m *pb.Message) {
	if r.failure() != nil {
		return
	}
	var changes []*pb.ConfChangeV2
	var index uint64
	for _, e := range m.GetEntries() {
		cc, err := r.applyEntry(e)
		if err != nil {
			r.fail(fmt.Errorf("entry %d: %w", e.GetIndex(), err))
			return
		}
		if cc != nil {
			changes = append(changes, cc)
		}
		index = e.GetIndex()
	}
	if len(changes) > 0 {
		r.flushNow() // persist the membership change, so that the replica cannot lead with the old membership after a restart
	}
	r.core.loopQueue.put(func() {
		if g := r.loop.groupOf(r); g != nil {
			g.onApplied(changes, index, m.GetResponses())
		}
	})
	r.notifyChanged()
	if r.StateStore.Pending().UnsavedKeys > bulkWriteKeys {
		r.flushNow()
	}
}

// applyEntry applies a committed entry and notifies those who wait for it.
func (r *replica) applyEntry(e *pb.Entry) (*pb.ConfChangeV2, error) {
	cc, res, err := r.Apply(e)
	if err == nil && res.Key != "" {
		r.core.hooks.onApplied(r, res)
	}
	return cc, err
}

// flushNow makes the applied entries durable in the state, and then compacts the log.
func (r *replica) flushNow() {
	if r.failure() != nil || r.StateStore.DurableIndex() == r.AppliedIndex() && !r.flushFailed.Load() {
		return
	}
	if err := r.StateStore.Flush(); err != nil {
		r.flushFailed.Store(true)
		r.core.healthTracker.setError(r.Shard, err)
		return
	}
	r.lastSaveTime = time.Now()
	if r.flushFailed.Swap(false) { // there is free space again
		r.core.healthTracker.setError(r.Shard, nil)
	}
	if r.Shard == ident.CircleShard && r.isBackupDue() {
		r.writeStateBackup()
	}
	r.compactLog()
}

// compactLog discards the log entries that the durable state includes, except for a tail for
// lagging boxes.
//
// Invariant: the log is never compacted beyond the durable applied index, the index of the backup
// copy, or a snapshot that is being sent to another box.
func (r *replica) compactLog() {
	first, err := r.RaftLog.FirstIndex()
	durable := r.StateStore.DurableIndex()
	if err != nil || r.currentPhase() != phaseRunning || durable < first+r.core.cfg.LogCompactionThreshold+r.core.cfg.RetainedLogEntries {
		return
	}
	r.compactLogTo(durable - r.core.cfg.RetainedLogEntries)
}

// compactLogTo compacts the log up to a durable index, as far as the invariant of compactLog
// allows.
func (r *replica) compactLogTo(to uint64) {
	first, err := r.RaftLog.FirstIndex()
	if err != nil || r.currentPhase() != phaseRunning {
		return
	}
	// mutant: compact log entries that the state backup needs
	to = min(to, r.compactionLimitForBackup())
	r.mu.Lock()
	if r.cachedSnapshot != nil {
		to = min(to, r.cachedSnapshot.meta.GetIndex())
	}
	r.mu.Unlock()
	if to > first {
		r.core.cfg.RaftLog.Compact(r.Shard, to)
	}
}

// enqueueSnapshotInstall replaces the state with a received snapshot. It does so on the applier, so
// that no entry is applied in the meantime. onDone is called on the Raft loop.
func (r *replica) enqueueSnapshotInstall(snap *pb.Snapshot, onDone func(error)) {
	r.applyQueue.put(func() {
		err := r.installSnapshot(snap)
		r.core.loopQueue.put(func() { onDone(err) })
		r.notifyChanged()
	})
}

func (r *replica) installSnapshot(snap *pb.Snapshot) error {
	if raft.IsEmptySnap(snap) || snap.GetMetadata().GetIndex() <= r.AppliedIndex() {
		return nil
	}
	index := snap.GetMetadata().GetIndex()
	if err := r.InstallSnapshot(r.receivedSnapshotPath(index), index); err != nil {
		return err
	}
	r.loadCatalogInfo()
	r.onStateReplaced()
	return nil
}

// receivedSnapshotPath returns the path to which the snapshot with the given index is downloaded.
func (r *replica) receivedSnapshotPath(index uint64) string {
	return fmt.Sprintf("%s%s%d", r.StatePath, statedir.SuffixReceivedSnapshot, index)
}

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

// replica is one replica of this box as everybody but raft sees it: its state,
// its membership, and one goroutine that applies what raft committed. All its
// methods are safe for concurrent use.
type replica struct {
	*replicadir.Replica
	*nodeCore
	loop *raftLoop

	published   atomic.Pointer[publishedStatus]
	applyQueue  *workQueue // for the applier
	flushFailed bool       // the applier's: the last flush failed
	lastFlush   time.Time  // the applier's: when the last one was done
	missing     *missingChunks
	catalogInfo catalogInfo
	lastWrite   atomic.Pointer[lastWriteRef]
	replicaCtx  context.Context // ends with the replica, and with the Node
	end         context.CancelFunc

	// Set as it is opened.
	salvagedState      *replica // answers people here while the state is damaged; nil: nothing does
	restoreErr         error    // why what this box has of the state could not be used
	triedPooledRestore bool     // it was tried with the files of the other holders (repair_pool.go)

	pooledFiles []string // such files, for the replica that follows; set on the loop as this one ends

	lastBackup   atomic.Pointer[backupAttempt]
	salvagedTail struct { // what salvagedLogWrites returns
		sync.Once
		writes []catalog.Write
	}

	isTrimmed  atomic.Bool // nothing was removed for good since the state gave its room back
	hasPurged  atomic.Bool // something was deleted permanently since the last round of runEraser
	trimFailed atomic.Bool // it could not

	logSalvaged bool // the healer's: what can be read of the lost log was used

	visibleTail struct { // what undecided returned last
		sync.Mutex
		end     entry.Position
		applied uint64
		writes  []catalog.Write
	}

	mu                 sync.Mutex
	phase              replicaPhase
	failErr            error          // why this replica stopped; nil while it works
	changeCh           chan struct{}  // closed and renewed at every change
	snapshot           *localSnapshot // the last one made here, while it is fresh
	logEndSnapshot     *localSnapshot // with all that the log had, for a replica whose log is lost
	snapshotInProgress bool           // one is being made
}

// publishedStatus is what a group last said of itself.
type publishedStatus struct {
	leaderID        ident.ReplicaID
	leaderBox       ident.BoxID
	isLeader        bool
	asleep          bool
	diverged        bool
	term            uint64
	applied         uint64
	matchIndex      map[ident.ReplicaID]uint64 // matched index, at the leader
	lastIndex       uint64
	leaderlessSince time.Time // since when no leader is known; zero while one is

	leaderChanged <-chan struct{} // closed when lead is another
}

// loadCatalogInfo takes level, time and last write from a state that is new here.
func (r *replica) loadCatalogInfo() {
	_ = r.State.View(func(rd kv.Reader) error { // damage stops the replica by itself
		r.catalogInfo.update(catalog.View{Reader: rd}, r.now())
		if r.Shard != ident.CircleShard {
			r.loadLastWrite(rd)
		}
		return nil
	})
}

// onWriteApplied is told of each write that is applied, before any reader sees it.
func (r *replica) onWriteApplied(v catalog.View, index uint64, w *catalog.Write, res entry.Result, holders []ident.BoxID) {
	if res.IsCommitted() && !res.Write.Status.IsRejected() && res.Write.Index == index {
		r.lastWrite.Store(&lastWriteRef{writerIDOf(w.ID), w.ID.Seq, index})
	}
	if res.IsCommitted() { // the bytes of a refused one are kept, too
		r.missing.enqueue(index, w.Op.Content, holders)
	}
	if r.catalogInfo.update(v, r.now()) {
		r.hooks.onLevelUpgraded(r.Shard, v)
	}
	if w.Op.Kind == catalog.Purge {
		r.hasPurged.Store(true)
		r.onPurged()
	}
}

// runApplier applies what is put to work until the replica ends, and then what is left:
// its files are closed and removed by it.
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

// fail stops this replica, not the box: it takes part in nothing more and its
// status carries the reason.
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
		r.log.Error("shard stops", "shard", r.Shard, "replica", r.ID, "err", err)
		r.notifyChanged()
	}
	if first && errors.Is(err, kv.ErrDamaged) {
		r.loopQueue.put(func() { r.hooks.onStateCorrupt(r) })
	}
}

func (r *replica) failure() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failErr
}

// notifyChanged wakes everybody who waits for a change of this replica.
func (r *replica) notifyChanged() {
	r.activity.raise()
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.changeCh)
	r.changeCh = make(chan struct{})
}

func (r *replica) changes() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changeCh
}

// publishStatus stores what others may know of the group.
func (r *replica) publishStatus(g *raftGroup) {
	v := &publishedStatus{leaderID: g.leaderID, leaderBox: g.leaderBox(), isLeader: g.isLeader(), asleep: g.asleep, term: g.term, leaderlessSince: g.leaderlessSince}
	v.diverged, v.leaderChanged = g.memberStatus == statusDiverged, g.leaderChanged
	v.applied, _ = r.State.Applied()
	v.lastIndex, _ = r.Log.LastIndex()
	if v.isLeader {
		v.matchIndex = map[ident.ReplicaID]uint64{}
		for id, pr := range g.rawNode.Status().Progress {
			v.matchIndex[ident.ReplicaID(id)] = pr.Match
		}
	}
	r.published.Store(v)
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
		r.flushNow() // a restart must not lead again with the members of before
	}
	r.loopQueue.put(func() {
		if g := r.loop.groupOf(r); g != nil {
			g.onApplied(changes, index, m.GetResponses())
		}
	})
	r.notifyChanged()
	if r.State.PendingKeyCount() > flushBatchEntries*4 {
		r.flushNow()
	}
}

// applyEntry applies an entry that raft committed, and tells those who wait for it.
func (r *replica) applyEntry(e *pb.Entry) (*pb.ConfChangeV2, error) {
	cc, res, err := r.Apply(e)
	if err == nil && res.Key != "" {
		r.hooks.onApplied(r, res)
	}
	return cc, err
}

// scheduleFlush has flushNow done, unless that can wait.
func (r *replica) scheduleFlush() {
	r.applyQueue.put(func() {
		if !r.canDeferFlush() {
			r.flushNow()
		}
	})
}

// canDeferFlush spares the card: a flush writes much the same pages for one entry as for hundreds. What is applied is in
// the log, so the state is needed only if that rots, and then only where no other house has the entries.
func (r *replica) canDeferFlush() bool {
	return time.Since(r.lastFlush) < maxFlushDeferral && r.Shard != ident.CircleShard && !r.IsSoleVoter() && !r.isPartitioned() &&
		r.AppliedIndex() < r.State.DurableIndex()+r.cfg.CompactionThreshold
}

// flushNow makes what was applied durable, then lets the log be cut.
func (r *replica) flushNow() {
	if r.failure() != nil || r.State.DurableIndex() == r.AppliedIndex() {
		return
	}
	if err := r.State.Flush(); err != nil {
		r.flushFailed = true
		r.health.setError(r.Shard, err)
		return
	}
	r.lastFlush = time.Now()
	if r.flushFailed { // there is room again
		r.flushFailed = false
		r.health.setError(r.Shard, nil)
	}
	if r.Shard == ident.CircleShard && r.isBackupDue() {
		r.writeBackup()
	}
	r.compactLog()
}

// compactLog lets entries go that the durable state has, all but a tail for boxes
// that lag. Invariant: the log is never cut above the durable applied index, nor
// above the second copy, nor above a snapshot that is on its way to somebody.
func (r *replica) compactLog() {
	first, err := r.Log.FirstIndex()
	durable := r.State.DurableIndex()
	if err != nil || r.currentPhase() != phaseRunning || durable < first+r.cfg.CompactionThreshold+r.cfg.RetainedLogEntries {
		return
	}
	r.compactLogTo(durable - r.cfg.RetainedLogEntries)
}

// compactLogTo cuts the log up to a durable index, as far as the invariant of compactLog allows.
func (r *replica) compactLogTo(to uint64) {
	first, err := r.Log.FirstIndex()
	if err != nil || r.currentPhase() != phaseRunning {
		return
	}
	// mutant: cut the log above the second copy
	to = min(to, r.backupLogIndex())
	r.mu.Lock()
	if r.snapshot != nil {
		to = min(to, r.snapshot.meta.GetIndex())
	}
	r.mu.Unlock()
	if to > first {
		r.cfg.RaftLog.Compact(r.Shard, to)
	}
}

// enqueueSnapshotInstall puts a received snapshot in place of the state, on the applier's
// goroutine so that no entry is applied meanwhile; then is called on the loop.
func (r *replica) enqueueSnapshotInstall(snap *pb.Snapshot, onDone func(error)) {
	r.applyQueue.put(func() {
		err := r.installSnapshot(snap)
		r.loopQueue.put(func() { onDone(err) })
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

// receivedSnapshotPath is where the snapshot of an index lies while it arrives.
func (r *replica) receivedSnapshotPath(index uint64) string {
	return fmt.Sprintf("%s%s%d", r.Path, statedir.SuffixReceivedSnapshot, index)
}

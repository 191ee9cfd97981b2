package raftnode

import (
	"context"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/peer"
)

// raftLoop drives all Raft groups of the box in a single goroutine. Its fields and methods belong
// to that goroutine. The exceptions are receive and the methods that take a context, which go
// through the loop's work queue.
type raftLoop struct {
	core *nodeCore

	groups                 map[ident.ShardID]*raftGroup
	dirtyGroups            []*raftGroup           // groups with pending work
	failedReplicaCreations map[ident.ShardID]bool // shards whose replica could not be created, perhaps because the disk was full
	outgoingFrames         map[ident.BoxID]*frame // messages for each box, sent at the end of the current loop iteration
	outgoingFrameBytes     map[ident.BoxID]int
	heartbeatTracker       *heartbeatTracker
	prober                 *peer.Prober // may be used by any goroutine
	logWatchdog            logWatchdog
	departedBoxes          departedBoxes
	placements             placementCache
	fatalErr               error
	shouldQuit             bool
	readIndexSeq           atomic.Uint64 // makes each readIndex attempt unique
}

func newRaftLoop(b *nodeCore) *raftLoop {
	l := &raftLoop{
		core: b, groups: map[ident.ShardID]*raftGroup{}, failedReplicaCreations: map[ident.ShardID]bool{},
		outgoingFrames: map[ident.BoxID]*frame{}, outgoingFrameBytes: map[ident.BoxID]int{},
	}
	l.heartbeatTracker = &heartbeatTracker{
		cfg: &b.cfg, log: b.log, bootID: b.bootID, peers: b.peerTracker, watermarkTracker: b.watermarkTracker, interruptionCounter: &b.interruptionCounter,
		loop: l, keepaliveSender: newKeepaliveSender(b.cfg.Net, b.peerTracker), peerStates: map[ident.BoxID]*peerHeartbeatState{},
	}
	l.prober = &peer.Prober{Tracker: b.peerTracker, RPC: b.rpc, Spawn: b.spawn, OnSilent: l.handleSilentBox}
	return l
}

func (l *raftLoop) run(ctx context.Context) error {
	tick := time.NewTicker(l.core.cfg.TickInterval)
	defer tick.Stop()
	heartbeatTicker := time.NewTicker(boxHeartbeatInterval)
	defer heartbeatTicker.Stop()
	defer l.heartbeatTracker.keepaliveSender.stop()
	flush := time.NewTicker(stateFlushInterval)
	defer flush.Stop()
	done, deadline := ctx.Done(), (<-chan time.Time)(nil)
	for l.fatalErr == nil && !l.shouldQuit {
		select {
		case <-done:
			done, deadline = nil, time.After(leaderTransferTimeout)
			l.transferAllLeadership()
		case <-deadline:
			return nil
		case <-tick.C:
			l.tick()
			l.shouldQuit = done == nil && !l.hasLeadershipToTransfer()
		case <-heartbeatTicker.C:
			l.heartbeatTracker.sendHeartbeatsToAll()
			l.checkLogHealth()
			l.raiseLevelIfReady()
			l.reconcileMemberships()
			l.queryMembership()
			l.core.hooks.onHeartbeatTick()
		case <-flush.C:
			l.flushReplicasAndExpireSnapshots()
		case <-l.core.loopQueue.ready:
			for _, f := range l.core.loopQueue.drain() {
				f()
			}
		}
		l.processDirtyGroups()
	}
	return l.fatalErr
}

func (l *raftLoop) tick() {
	for _, g := range l.groups {
		g.tick()
		g.sleepIfIdle()
	}
	l.heartbeatTracker.detectOverdueBoxes()
}

// processDirtyGroups processes every group that has pending work, and then sends the resulting
// frames.
func (l *raftLoop) processDirtyGroups() {
	for len(l.dirtyGroups) > 0 {
		dirty := l.dirtyGroups
		l.dirtyGroups = nil
		for _, g := range dirty {
			if g.hasPendingWork {
				g.processReady()
			}
		}
	}
	for to := range l.outgoingFrames {
		l.sendFrame(to)
	}
}

// enqueueMessage adds a message of about size bytes to the next frame for a box.
func (l *raftLoop) enqueueMessage(to ident.BoxID, add func(*frame), size int) {
	f := l.outgoingFrames[to]
	if f == nil {
		f = &frame{}
		l.outgoingFrames[to] = f
	}
	add(f)
	l.outgoingFrameBytes[to] += size + 16
	if l.outgoingFrameBytes[to] > maxFrameBytes/2 {
		l.sendFrame(to)
	}
}

func (l *raftLoop) sendFrame(to ident.BoxID) {
	f := l.outgoingFrames[to]
	delete(l.outgoingFrames, to)
	delete(l.outgoingFrameBytes, to)
	if f != nil && !f.isEmpty() {
		l.core.cfg.Net.Send(to, encodeFrame(f))
	}
}

// receive accepts a frame from the network and queues it for the loop.
func (l *raftLoop) receive(from ident.BoxID, b []byte) {
	l.prober.RecordMessage(from)
	if isShortHeartbeat(b) {
		l.core.loopQueue.put(func() { l.heartbeatTracker.handleShortHeartbeat(from, b) })
		return
	}
	f, err := decodeFrame(b)
	if err != nil {
		l.core.log.Warn("frame refused", "box", from.Short(), "err", err)
		return
	}
	l.core.loopQueue.put(func() { l.handleFrame(from, f) })
}

func (l *raftLoop) handleFrame(from ident.BoxID, f frame) {
	// mutant: accept Raft frames from a stolen box
	if l.departedBoxes[from].isStolen {
		return
	}
	l.heartbeatTracker.recordFrame(from)
	if f.isEmpty() {
		l.heartbeatTracker.stateOf(from).peerSupportsShortHeartbeats = true
	}
	for _, rm := range f.RaftMessages {
		g := l.groups[rm.Shard]
		if g == nil {
			continue
		}
		if m, err := decodeRaftMessage(rm.EncodedMessage); err == nil {
			g.step(from, m)
		}
	}
	for _, s := range f.SleepMessages {
		if g := l.groups[s.Shard]; g != nil && g.boxOf(s.LeaderReplica) == from {
			g.handleSleep(s)
		}
	}
	for _, w := range f.WakeRequests {
		if g := l.groups[w.Shard]; g != nil {
			g.wake()
		}
	}
	for _, lost := range f.SnapshotFailures {
		if g := l.groups[lost.Shard]; g != nil && g.boxOf(lost.FromReplica) == from {
			g.handleSnapshotFailure(lost)
		}
	}
	for _, q := range f.ProgressRequests {
		if g := l.groups[q.Shard]; g != nil && g.id == q.ToReplica {
			g.handleExpectedChecksum(from, q.ExpectedChecksum)
			g.sendProgressReport(from, q.WantChecksum)
		}
	}
	for _, t := range f.ProgressReports {
		if g := l.groups[t.Shard]; g != nil && g.boxOf(t.FromReplica) == from {
			g.handleProgressReport(t)
		}
	}
	l.handleMembershipMessages(from, f)
	if f.Heartbeat != nil {
		l.heartbeatTracker.handleHeartbeat(from, *f.Heartbeat)
	}
}

// groupOf returns the group that drives rep, or nil if rep has none any more.
func (l *raftLoop) groupOf(rep *replica) *raftGroup {
	if g := l.groups[rep.Shard]; g != nil && g.localReplica == rep {
		return g
	}
	return nil
}

// stopNodeWithError makes [Node.Run] return err, because the box cannot continue.
func (l *raftLoop) stopNodeWithError(err error) {
	if l.fatalErr == nil {
		l.fatalErr = err
	}
}

// checkLogHealth hands leadership to other boxes while the local log is full or hangs, because they
// can still make progress.
func (l *raftLoop) checkLogHealth() {
	if l.core.cfg.RaftLog.IsDiskFull() || l.logWatchdog.isHung(l.core.now()) {
		l.transferAllLeadership()
	}
}

func (l *raftLoop) flushReplicasAndExpireSnapshots() {
	for _, g := range l.groups {
		if !g.isAsleep || g.localReplica.hasUnsavedEntries() || g.localReplica.flushFailed.Load() { // do not wake the appliers of idle shards
			g.localReplica.scheduleSave()
		}
		g.checkSnapshotsInFlight()
		g.localReplica.expireSnapshots(len(g.snapshotsInFlight) > 0)
	}
}

func (l *raftLoop) flushAllReplicasNow() {
	for _, g := range l.groups {
		g.localReplica.applyQueue.put(g.localReplica.flushNow)
	}
}

// transferAllLeadership transfers the leadership of all shards to other boxes.
func (l *raftLoop) transferAllLeadership() {
	for _, g := range l.groups {
		if to := g.bestLeaderSuccessor(); to != 0 {
			g.wake()
			g.rawNode.TransferLeader(uint64(to))
		}
	}
}

// hasLeadershipToTransfer reports whether this box leads a shard that another box could still take
// over.
func (l *raftLoop) hasLeadershipToTransfer() bool {
	for _, g := range l.groups {
		if g.isLeader() && g.bestLeaderSuccessor() != 0 {
			return true
		}
	}
	return false
}

package raftnode

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
)

// catchUpStallTimeout is how long a partitioned replica still counts as behind after the last entries
// have arrived. The missed entries can fill a slow line so that heartbeats are late, which looks
// like a partition.
const catchUpStallTimeout = 15 * time.Second

// catchUpTracker follows the local replicas that may have missed committed entries, because they
// have just started, were cut off from their majority, or were paused with the box. It stops
// following a replica once that has applied what its leader had committed. The zero value is ready
// for use, and all methods are safe for concurrent use.
type catchUpTracker struct {
	pauseMu    sync.Mutex // guards pauseEnded; acquired before mu
	pauseEnded time.Time  // the end of the last pause that was handled

	mu      sync.Mutex // guards byShard
	byShard map[ident.ShardID]*replicaCatchUp
}

// replicaCatchUp is one attempt of a replica to catch up with its leader.
type replicaCatchUp struct {
	rep         *replica
	deadline    time.Time     // requests wait no longer than this
	targetIndex atomic.Uint64 // the leader's commit index; zero until the leader has answered
	done        <-chan struct{}
	cancel      context.CancelFunc
}

// beginIfNeeded is like begin, but does nothing if rep cannot lack a committed entry. That is the
// case if it has applied its whole log, and the other replicas form no majority without it.
func (t *catchUpTracker) beginIfNeeded(rep *replica) {
	m := rep.Membership()
	others := m.FilterReplicasByBox(func(box ident.BoxID) bool { return box != rep.core.cfg.Box })
	if !m.IsVoter(rep.ID) || m.IsMajority(others) || rep.AppliedIndex() < rep.LastLogPosition().Index {
		t.begin(rep)
	}
}

// begin starts to follow rep. It replaces an earlier attempt, whose target may be outdated.
func (t *catchUpTracker) begin(rep *replica) {
	ctx, cancel := context.WithCancel(rep.replicaCtx)
	c := &replicaCatchUp{rep: rep, deadline: time.Now().Add(catchUpTimeout), done: ctx.Done(), cancel: cancel}
	t.mu.Lock()
	if earlier := t.byShard[rep.Shard]; earlier != nil {
		earlier.cancel()
	}
	if t.byShard == nil {
		t.byShard = map[ident.ShardID]*replicaCatchUp{}
	}
	t.byShard[rep.Shard] = c
	t.mu.Unlock()
	rep.core.spawn(func(context.Context) {
		defer t.end(c)
		c.run(ctx)
	})
}

func (t *catchUpTracker) end(c *replicaCatchUp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byShard[c.rep.Shard] == c {
		delete(t.byShard, c.rep.Shard)
	}
	c.cancel()
}

// beginAfterReturnOf follows the replicas that had no majority before the given box came online. It
// runs on the Raft loop.
func (t *catchUpTracker) beginAfterReturnOf(box ident.BoxID, l *raftLoop) {
	for _, g := range l.groups {
		rep := g.localReplica
		if rep.isPartitioned() || !rep.Membership().IsMajority(rep.onlineMembersExcept(box)) {
			t.beginIfNeeded(rep)
		}
	}
}

// beginAfterPause follows all replicas if the box has just resumed from a pause.
func (t *catchUpTracker) beginAfterPause(core *nodeCore) {
	_, ended, isRecent := core.peerTracker.RecentPause()
	if !isRecent {
		return
	}
	t.pauseMu.Lock() // other requests must not pass before all replicas are followed
	defer t.pauseMu.Unlock()
	if ended.Equal(t.pauseEnded) {
		return
	}
	t.pauseEnded = ended
	for _, rep := range core.replicas.all() {
		t.begin(rep)
	}
}

// attempts returns the attempts that are under way.
func (t *catchUpTracker) attempts() []*replicaCatchUp {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.byShard))
}

// wait implements [Node.WaitCaughtUp].
func (t *catchUpTracker) wait(ctx context.Context, core *nodeCore) {
	t.beginAfterPause(core)
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	select {
	case <-core.replicasStarted: // a replica is followed only once it has started
	case <-ctx.Done():
	}
	for ctx.Err() == nil {
		all := t.attempts()
		i := slices.IndexFunc(all, (*replicaCatchUp).delaysRequests)
		if i < 0 {
			return
		}
		select {
		case <-all[i].done:
		case <-time.After(minRetryDelay): // the replica may have become partitioned
		case <-ctx.Done():
		}
	}
}

// isBehind implements [Node.IsBehind].
func (t *catchUpTracker) isBehind(shard ident.ShardID) bool {
	t.mu.Lock()
	c := t.byShard[shard]
	t.mu.Unlock()
	return c != nil && c.isBehind()
}

// run returns once the replica has applied what its leader had committed, or has stopped.
func (c *replicaCatchUp) run(ctx context.Context) {
	for ctx.Err() == nil && c.rep.failure() == nil {
		leaderChanged := c.rep.leaderChangedChan()
		index, err := c.rep.loop.readIndex(ctx, c.rep)
		if err == nil {
			c.targetIndex.Store(index)
			if c.waitForTarget(ctx, leaderChanged) {
				return
			}
		} else if c.rep.timeWithoutLeader() > 0 { // a partition can last for weeks, so do not poll
			select {
			case <-leaderChanged:
			case <-ctx.Done():
			}
		}
	}
}

// waitForTarget reports whether the replica has reached targetIndex. It gives up when the leader
// changes, because the next leader may have a shorter log after a takeover.
func (c *replicaCatchUp) waitForTarget(ctx context.Context, leaderChanged <-chan struct{}) bool {
	for c.rep.failure() == nil {
		change := c.rep.changeChan()
		if c.rep.AppliedIndex() >= c.targetIndex.Load() {
			return true
		}
		select {
		case <-change:
		case <-leaderChanged:
			return false
		case <-ctx.Done():
			return false
		}
	}
	return false
}

// servesReads reports whether local readers use the replica. Other boxes answer the reads of a
// replica that has stopped or has no state yet.
func (c *replicaCatchUp) servesReads() bool {
	return c.rep.replicaCtx.Err() == nil && c.rep.failure() == nil && c.rep.AppliedIndex() > 0
}

func (c *replicaCatchUp) delaysRequests() bool {
	return time.Now().Before(c.deadline) && c.servesReads() && !c.rep.isPartitioned()
}

func (c *replicaCatchUp) isBehind() bool {
	last := c.rep.leaderCommit.Load()
	if last == nil {
		last = &leaderCommit{}
	}
	if c.rep.AppliedIndex() >= cmp.Or(c.targetIndex.Load(), last.index) || !c.servesReads() {
		return false
	}
	return !c.rep.isPartitioned() || time.Since(last.receivedAt) < catchUpStallTimeout
}

// leaderCommit is the commit index that the leader's last append or snapshot message revealed. On a
// slow line, the answer to a ReadIndex request waits behind the missed entries, so a replica would
// otherwise learn too late that it is behind.
type leaderCommit struct {
	index      uint64
	receivedAt time.Time
}

// recordLeaderCommit is called for every valid message from another box.
func (g *raftGroup) recordLeaderCommit(m *pb.Message) {
	switch {
	case m.GetTerm() < g.term:
	case m.GetType() == pb.MsgApp:
		g.localReplica.leaderCommit.Store(&leaderCommit{m.GetCommit(), time.Now()})
	case m.GetType() == pb.MsgSnap:
		g.localReplica.leaderCommit.Store(&leaderCommit{m.GetSnapshot().GetMetadata().GetIndex(), time.Now()})
	}
}

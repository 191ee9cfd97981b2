package raftnode

import (
	"context"
	"math"
	"time"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/replica/outbox"
)

// The code in this file acknowledges the uploads that [outbox.WithEarlyAck] marks without waiting
// for a slow uplink, and sends them in the background.

const (
	// On a fast link, a photo commits within three round trips and fastCommitTime. The uplink is the
	// limit once consecutive photos have together taken maxUplinkWait longer than that.
	fastCommitTime, maxUplinkWait = 250 * time.Millisecond, 750 * time.Millisecond
	// A box sends two large backlogged files at a time, or up to 16 small ones. Other writes thus
	// always find a free stream, and a free slot in their spaceWriteWindow.
	largeFileWeight, backlogSendWeight = chunksync.MaxBatchedChunkSize, 2 * largeFileWeight
)

// mayBacklog reports whether op may be acknowledged without waiting for the uplink. That needs a
// local replica, because reads at other boxes would have to carry the whole backlog.
func (s *Space) mayBacklog(ctx context.Context, op catalog.Op) bool {
	applies := outbox.EarlyAckFilter(ctx)
	return applies != nil && op.Kind == catalog.Put && applies(op.Name) && s.formatLevel() >= 2 && s.localReplica() != nil
}

// fastLinkCommitTime returns how long a photo may take to commit if the uplink is not the limit.
func (s *Space) fastLinkCommitTime() time.Duration {
	if voters := s.otherVoterBoxes(s.membership()); len(voters) > 0 {
		return fastCommitTime + 3*min(s.core.peerTracker.RTT(voters[0]), time.Second/2)
	}
	return earlyAckTimeout
}

// isUplinkBehind reports whether a backlogged file has waited longer than it would on a fast link.
func (s *Space) isUplinkBehind() bool {
	oldest := s.outbox.OldestBackloggedTime()
	return oldest != 0 && s.core.now().Sub(time.UnixMilli(oldest)).Abs() >= s.fastLinkCommitTime()
}

// awaitOrBacklog sends the write p, and waits for its commit unless the uplink is the limit.
func (s *Space) awaitOrBacklog(ctx context.Context, p *outbox.PendingWrite) (catalog.Outcome, int, error) {
	if isBlocked, _ := s.parked.blockage(); (p.Op.Kind == catalog.SetProps || isBlocked || s.isUplinkBehind() || s.isReplicaPartitioned()) && p.JoinBacklog() {
		defer p.Defer()
		return s.awaitResult(ctx, p, 0, false)
	}
	s.startSending(p)
	due, waited := time.Now().Add(s.fastLinkCommitTime()), time.Duration(s.uplinkWait.Load())
	timer := time.AfterFunc(time.Until(due)+maxUplinkWait-waited, func() { p.JoinBacklog() })
	defer func() {
		if late := time.Since(due); timer.Stop() && late > 0 {
			s.uplinkWait.Store(int64(waited + late))
		} else {
			s.uplinkWait.Store(0)
		}
	}()
	return s.awaitResult(ctx, p, 0, false)
}

// beginAttempt returns the context for one attempt to commit p. Backlogged content first waits for
// its turn, and then gives way to other writes. An attempt is canceled when its write becomes
// backlogged, so that the next one does the same.
func (s *Space) beginAttempt(ctx context.Context, p *outbox.PendingWrite) (_ context.Context, done func()) {
	ctx = withSentBytesCounter(ctx, p.AddSentBytes)
	if c := p.Op.Content; c == nil || len(c.Chunks) == 0 {
		return ctx, func() {}
	}
	if p.Backlogged().Err() == nil {
		ctx, cancel := context.WithCancel(ctx)
		stop := context.AfterFunc(p.Backlogged(), cancel)
		return ctx, func() { stop(); cancel() }
	}
	for s.isReplicaPartitioned() && sleepCtx(ctx, maxRetryDelay/4) { // leaves the turns to other spaces
	}
	weight := min(max(p.Op.Content.Size, largeFileWeight/8), largeFileWeight)
	// mutant: send all backlogged files at once
	if s.core.backlogSends.Acquire(ctx, weight) != nil {
		return ctx, func() {}
	}
	return chunksync.WithPriority(ctx, transport.PriorityBacklog), func() { s.core.backlogSends.Release(weight) }
}

// EarliestUnreplicated returns the earliest modification time, in Unix milliseconds, of the files
// that a box has acknowledged and not replicated. It returns math.MaxInt64 if there are none, and
// zero if another box has some, because that box reports no dates.
func (s *Space) EarliestUnreplicated() int64 {
	for _, r := range s.core.backlogs.Open() {
		for _, e := range r.Entries {
			if e.Space == s.id && !e.IsDismissed && r.Box != s.core.cfg.Box {
				return 0
			}
		}
	}
	earliest := int64(math.MaxInt64)
	for _, p := range s.outbox.PendingWrites() {
		if p.Op.Kind == catalog.Put && !p.IsForDeletedFile.Load() && p.IsJournaled() {
			earliest = min(earliest, p.Op.ModTime)
		}
	}
	return earliest
}

// LastDismissedBacklog returns when a box whose backlog was dismissed as lost last reported that
// backlog, in Unix milliseconds. It returns zero if there is no such box.
func (s *Space) LastDismissedBacklog() (reportedAt int64) {
	reports, _ := s.core.backlogs.All()
	for _, r := range reports {
		for _, e := range r.Entries {
			if e.Space == s.id && e.IsDismissed {
				reportedAt = max(reportedAt, r.Version)
			}
		}
	}
	return reportedAt
}

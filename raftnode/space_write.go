package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/network/chunksync"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// ErrNotEnoughHouses says that a write insisted on more houses than could be reached.
// It was not kept, or only as an unconfirmed write that may still arrive.
var ErrNotEnoughHouses = errors.New("needs one more house")

// ErrShuttingDown says that the box is being stopped: nothing was kept.
var ErrShuttingDown = outbox.ErrClosed

// Write has op happen in the space. It returns when the write is committed and
// visible here, or, when that takes longer than earlyAckTimeout or the space is apart,
// once the journal here holds it. On a disk without any room nothing is accepted
// (chunk.ErrDiskFull). kept is the number of houses that have it on
// disk; 1 means that it is kept here and on its way. With insist of 2 or more it
// returns ErrNotEnoughHouses instead of an answer from one house. ErrOutdatedBox refuses a kind
// of op that the circle does not read yet. Bytes that went past a full disk are not kept
// here: their write is committed, or ErrCommitTimeout.
func (s *Space) Write(ctx context.Context, author ident.AccountID, op catalog.Op, minCopies int) (out catalog.Outcome, copies int, err error) {
	if s.cfg.RaftLog.IsDiskFull() {
		return out, 0, fmt.Errorf("write: %w", chunk.ErrDiskFull)
	}
	if err := s.errIfLost(); err != nil {
		return out, 0, err
	}
	if minCopies > 1 && (s.isReplicaPartitioned() || s.membership().MinQuorumHouses(s.peers.HouseOf) < minCopies) {
		return out, 0, ErrNotEnoughHouses // before anything is kept
	}
	if err := s.checkQuotaForCopy(author, op.Content); err != nil {
		return out, 0, err
	}
	forwarded := minCopies < 2 && s.uploads.wasForwarded(op.Content)
	p, err := s.acceptWrite(author, op, minCopies > 1 || forwarded)
	if err != nil {
		return out, 0, err
	}
	s.uploads.markWritten(op.Content)
	s.startSending(p)
	// mutant: acknowledge before the second house
	return s.awaitResult(ctx, p, minCopies, forwarded)
}

// awaitResult waits for a write to settle, and keeps it here when that takes long. One whose bytes have passed this box
// by cannot be kept here: for that an election is worth waiting for.
func (s *Space) awaitResult(ctx context.Context, p *outbox.PendingWrite, minCopies int, forwarded bool) (catalog.Outcome, int, error) {
	timeout := time.NewTimer(earlyAckTimeout)
	defer timeout.Stop()
	ticker := time.NewTicker(earlyAckTimeout / 20)
	defer ticker.Stop()
	for waiting := forwarded || !s.isReplicaPartitioned(); waiting; {
		select {
		case <-p.Resolved():
			res := p.WaitForResult()
			if minCopies > res.Copies {
				return res.Write, res.Copies, ErrNotEnoughHouses
			}
			return res.Write, res.Copies, nil
		case <-timeout.C:
			waiting = false
		case <-ticker.C:
			waiting = forwarded || !s.isReplicaPartitioned()
		case <-ctx.Done():
			waiting = false
		case <-s.lifetime.Done():
			waiting = false
		}
	}
	err := p.Persist()
	out := catalog.Outcome{Status: catalog.Done, Version: p.ID}
	switch {
	case err != nil:
		return out, 0, fmt.Errorf("keep write: %w", err)
	case forwarded:
		return out, 0, ErrCommitTimeout
	case ctx.Err() != nil:
		return out, 1, ctx.Err()
	case minCopies > 1:
		return out, 1, ErrNotEnoughHouses
	}
	if out = s.tentativeOutcome(p, out); !out.Status.IsRejected() && !p.MarkAcked() {
		res := p.WaitForResult()
		return res.Write, res.Copies, nil
	}
	if !out.Status.IsRejected() && s.tentativeOutcome(p, out).Status.IsRejected() { // a rival came just before the promise
		s.overlay.reset()
	}
	s.notifyChanged()
	return out, 1, nil
}

// tentativeOutcome is the outcome as this house alone can know it: what the write does
// to the state here. It is no yes unless the journal has promised one.
func (s *Space) tentativeOutcome(p *outbox.PendingWrite, out catalog.Outcome) catalog.Outcome {
	if rep := s.servingReplica(); rep != nil {
		_ = s.withView(rep, func(v catalog.View) error { // the write is kept, whatever can be read now
			if local, ok := v.Outcome(p.ID); ok {
				out = local
			}
			return nil
		})
	}
	if refusal := p.PredictedRefusal(); refusal != 0 && !out.Status.IsRejected() {
		return catalog.Outcome{Status: refusal}
	}
	return out
}

// acceptWrite gives an operation its place in this box's order.
func (s *Space) acceptWrite(author ident.AccountID, op catalog.Op, needsCommit bool) (*outbox.PendingWrite, error) {
	level, now := s.level(), int64(0)
	if op.Kind.MinLevel() > level {
		return nil, ErrOutdatedBox
	}
	if rep := s.servingReplica(); rep != nil {
		now, op.SeenArrivals = rep.catalogClock().Time, s.seenArrivals(rep, op)
	}
	w := catalog.Write{Author: author, HouseName: s.circle.houseName(), Op: op, AcceptedAt: now}
	return s.outbox.Accept(w, level, s.currentEra(), needsCommit)
}

// startSending has writes of the outbox sent, each by itself.
func (s *Space) startSending(ps ...*outbox.PendingWrite) {
	for _, p := range ps {
		s.spawn(func(nodeCtx context.Context) { s.sendUntilResolved(nodeCtx, p) })
	}
}

// sendUntilResolved brings one write to the others until it is settled or the Node ends. What it builds on is settled before. A
// state that has not heard of that after a long time never will: disks were lost that had it, or lied. Then it waits for nothing.
func (s *Space) sendUntilResolved(nodeCtx context.Context, p *outbox.PendingWrite) {
	began := time.Now() // before the wait: else each of a chain would have its own minute
	if !p.WaitForDependencies(nodeCtx) {
		return
	}
	after, wait := p.DependsOn, minRetryDelay
	for nodeCtx.Err() == nil {
		if !s.sendWindow.acquire(nodeCtx) { // for one try: what cannot be sent keeps nothing else from it
			return
		}
		w := p.ForProposal(s.level(), s.isReplicaPartitioned())
		w.DependsOn = after
		res, err := s.proposeWrite(nodeCtx, w)
		s.sendWindow.release(err == nil && !res.NeedsRetry())
		if err == nil && !res.NeedsRetry() && (s.acceptOutcome(p, res.Write) && s.restoreIfRejected(nodeCtx, p, &res) || s.circle.isSpacePurged(s.id)) {
			s.finishWrite(nodeCtx, p, res)
			s.reportUnexpectedOutcome(p, res.Write)
			return
		}
		switch {
		case errors.Is(err, chunksync.ErrPeerDiskFull):
			s.reclaimOnVoters(nodeCtx, w)
		case err != nil && nodeCtx.Err() == nil:
			s.log.Debug("write waits", "shard", s.id, "write", w.ID, "err", err)
		case err == nil && res.Write.Status == catalog.DependencyPending && time.Since(began) > dependencyTimeout:
			s.log.Warn("what a write builds on was decided, and is lost", "shard", s.id, "write", w.ID)
			after = nil
		}
		sleepCtx(nodeCtx, wait)
		wait = min(2*wait, maxRetryDelay)
	}
}

// proposeWrite sends a write once: chunks first, then the write.
//
// A power cut may bring a write back that an earlier run saw settled, and of which
// all is garbage since: it is offered without its chunks, so that the state, which
// remembers it, can say so. To a state that does not, it is nothing without them.
func (s *Space) proposeWrite(ctx context.Context, w catalog.Write) (entry.Result, error) {
	if s.circle.isSpacePurged(s.id) {
		return entry.Result{Write: catalog.Outcome{Status: catalog.NotFound}}, nil
	}
	holders, err := s.replicateChunks(ctx, w.Op.Content)
	if errors.Is(err, chunk.ErrMissing) && !s.outbox.IsCurrentIncarnation(w.ID.Incarnation) {
		holders, err = nil, nil
	}
	if err != nil {
		return entry.Result{}, err
	}
	body, err := catalog.EncodeWrite(w)
	if err != nil {
		return entry.Result{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	return s.proposer.proposeAndWait(ctx, s.id, entry.WriteKey(w.ID), entry.Entry{Kind: entry.KindWrite, Body: body, ChunkHolders: holders})
}

// finishWrite forgets a write whose outcome raft decided. The log here, or a majority
// elsewhere, holds it durably.
//
// Invariant: before anybody is answered, the write is in the state here, or in the
// log here, or in the journal: a crash does not hide it from readers at this box.
func (s *Space) finishWrite(nodeCtx context.Context, p *outbox.PendingWrite, res entry.Result) {
	rep := s.localReplica()
	lags := rep != nil && (rep.AppliedIndex() < res.Write.Index || res.Write.Index > 0 && s.localStateLacks(p.ID))
	era := s.currentEra()
	if lags {
		if err := p.Persist(); err != nil {
			s.log.Warn("journal", "shard", s.id, "err", err)
		}
	}
	if rep == nil { // first: a reader that misses the write in the outbox finds it here
		s.mu.Lock()
		s.seenIndex = max(s.seenIndex, res.Write.Index)
		s.recentWrites = append(s.recentWrites[max(0, len(s.recentWrites)-maxRecentWrites+1):], p.Write)
		s.mu.Unlock()
		s.tokens.recordResolvedWrite(s.now(), p.ID, res.Write)
	}
	p.Resolve(res, lags)
	s.notifyChanged()
	switch {
	case !lags || !s.waitForLocalApply(nodeCtx, res.Write.Index):
	case s.currentEra() != era || s.localStateLacks(p.ID): // who decided it may be lost, before anybody here had it
		sleepCtx(nodeCtx, minRetryDelay)
		if again := p.Requeue(); again != nil { // by its ID it counts once wherever it is known
			s.startSending(again)
		}
	default:
		if s.localReplica() == nil {
			s.tokens.recordResolvedWrite(s.now(), p.ID, res.Write)
		}
		p.Drop()
	}
}

// localStateLacks reports whether there is a state here that has not decided a write.
func (s *Space) localStateLacks(id catalog.WriteID) (lacks bool) {
	if rep := s.localReplica(); rep != nil {
		_ = rep.State.View(func(r kv.Reader) error { // one that cannot be read is as good as none
			lacks = !catalog.View{Reader: r}.IsCommitted(id)
			return nil
		})
	}
	return lacks
}

// uncommittedBytes returns those of the writes of this box that a state here lacks, with one look at that: hundreds may wait.
func (s *Space) uncommittedBytes() (bytes int64) {
	if rep, ps := s.localReplica(), s.outbox.PendingWrites(); rep != nil {
		_ = rep.State.View(func(r kv.Reader) error { // one that cannot be read is as good as none
			for _, p := range ps {
				if p.Op.Content != nil && !(catalog.View{Reader: r}).IsCommitted(p.ID) {
					bytes += p.Op.Content.Size
				}
			}
			return nil
		})
	}
	return bytes
}

// waitForLocalApply waits until the state here has an index, in this replica or one that
// takes its place, or has been waited for long, or there is none any more; then readers ask others. False when
// the Node ends first.
func (s *Space) waitForLocalApply(nodeCtx context.Context, index uint64) bool {
	for nodeCtx.Err() == nil {
		rep := s.replicas.get(s.id)
		if rep == nil {
			s.mu.Lock()
			s.seenIndex = max(s.seenIndex, index)
			s.mu.Unlock()
			return true
		}
		waitCtx, cancel := context.WithTimeout(nodeCtx, proposeTimeout)
		err := rep.waitForIndex(waitCtx, index)
		if cancel(); err == nil || errors.Is(waitCtx.Err(), context.DeadlineExceeded) && s.localReplica() == rep { // the index may be a branch's
			return true
		}
		if s.replicas.get(s.id) != rep {
			continue
		}
		sleepCtx(nodeCtx, maxRetryDelay) // it stopped, and is healed
	}
	return false
}

// currentEra returns the era in which the state here is, without one that of which the circle knows.
func (s *Space) currentEra() uint64 {
	if rep := s.replicas.get(s.id); rep != nil && rep.AppliedIndex() > 0 {
		return rep.Members().Era
	}
	return s.circle.placedEra(s.id)
}

// proposeRecoveredWrites offers writes that nobody here has seen or waits for, as far as their bytes are here.
func (s *Space) proposeRecoveredWrites(ws []catalog.Write) {
	ws = slices.DeleteFunc(ws, func(w catalog.Write) bool { return !s.contents.hasContent(w.Op.Content) })
	s.startSending(s.outbox.AddRecoveredWrites(ws, false)...)
}

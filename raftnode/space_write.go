package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// ErrNotEnoughHouses means that a write required more houses than could be reached. The write was
// either not stored, or stored only as an unconfirmed write that may still take effect.
var ErrNotEnoughHouses = errors.New("needs one more house")

// ErrShuttingDown means that the box is shutting down. Nothing was stored.
var ErrShuttingDown = outbox.ErrClosed

// Write applies op to the space. It returns when the write is committed and visible locally. If
// that takes longer than [earlyAckTimeout], the space has no quorum or no majority has room, it
// returns once the write is stored in the local journal, from which it is committed later. See
// also [outbox.WithEarlyAck] and [outbox.WithDevice].
//
// copies is the number of houses that have the write on disk. A value of 1 means that the write is
// stored here and is still being replicated. If minCopies is 2 or more, Write returns
// [ErrNotEnoughHouses] instead of an acknowledgement from one house.
//
// A completely full disk accepts nothing ([chunk.ErrDiskFull]). Write returns [ErrOutdatedBox] for
// a kind of operation that some box of the circle cannot read yet. If the content did not fit on
// the local disk and was uploaded to other boxes instead, this box cannot acknowledge the write
// alone, so the write is either committed or fails with [ErrCommitTimeout].
func (s *Space) Write(ctx context.Context, author ident.AccountID, op catalog.Op, minCopies int) (out catalog.Outcome, copies int, err error) {
	if s.core.cfg.RaftLog.IsDiskFull() {
		return out, 0, fmt.Errorf("write: %w", chunk.ErrDiskFull)
	}
	if err := s.errIfLost(); err != nil {
		return out, 0, err
	}
	if minCopies > 1 && (s.isReplicaPartitioned() || s.membership().MinHousesInQuorum(s.core.peerTracker.HouseOf) < minCopies) {
		return out, 0, ErrNotEnoughHouses // fail before the write is stored anywhere, so that it cannot take effect later
	}
	chargedUser := op.ChargedUser(author)
	if err := s.checkQuotaForCopy(chargedUser, op); err != nil {
		return out, 0, err
	}
	finishCharge := s.chargeMember(chargedUser, op)
	defer finishCharge()
	forwarded := minCopies < 2 && s.uploads.wasForwarded(op.Content)
	p, err := s.acceptWrite(author, outbox.DeviceOf(ctx), op, minCopies > 1 || forwarded)
	if err != nil {
		return out, 0, err
	}
	if u := s.uploads.markWritten(op.Content); u != nil {
		u.prePusher.countInto(p.AddSentBytes, 0)
		defer func() {
			if p.Backlogged().Err() != nil {
				u.prePusher.abort()
			}
		}()
	}
	if minCopies < 2 && !forwarded && (s.mayBacklog(ctx, op) || p.SetsPropsOfDeferredFile()) {
		return s.awaitOrBacklog(ctx, p)
	}
	s.startSending(p)
	// mutant: acknowledge a write before a second house stores it
	return s.awaitResult(ctx, p, minCopies, forwarded)
}

// awaitResult waits for the outcome of a write. If that takes too long, the space has no quorum
// or the write is parked or backlogged, it stores the write in the local journal and acknowledges it
// as stored in one house. forwarded means that the content did not fit on this box and is stored only
// on others. Such a write cannot be acknowledged locally, so awaitResult keeps waiting even while the
// space has no leader.
func (s *Space) awaitResult(ctx context.Context, p *outbox.PendingWrite, minCopies int, forwarded bool) (catalog.Outcome, int, error) {
	timeout := time.NewTimer(earlyAckTimeout)
	defer timeout.Stop()
	ticker := time.NewTicker(earlyAckTimeout / 20)
	defer ticker.Stop()
	parked := p.ParkedChan()
	for waiting := forwarded || !s.isReplicaPartitioned(); waiting; {
		select {
		case <-p.ResolvedChan():
			res := p.WaitForResult()
			if minCopies > res.DurableHouseCount {
				return res.WriteOutcome, res.DurableHouseCount, ErrNotEnoughHouses
			}
			return res.WriteOutcome, res.DurableHouseCount, nil
		case <-parked:
			waiting, parked = forwarded, nil
		case <-p.Backlogged().Done():
			waiting = false
		case <-timeout.C:
			waiting = false
		case <-ticker.C:
			waiting = forwarded || !s.isReplicaPartitioned()
		case <-ctx.Done():
			waiting = false
		case <-s.core.lifetimeCtx.Done():
			waiting = false
		}
	}
	var err error
	if !p.IsJournaled() {
		err = p.Persist()
	}
	out := catalog.Outcome{Status: catalog.Done, VersionID: p.ID}
	switch {
	case err != nil:
		return out, 0, fmt.Errorf("store write: %w", err)
	case forwarded:
		return out, 0, ErrCommitTimeout
	case ctx.Err() != nil:
		return out, 1, ctx.Err()
	case minCopies > 1:
		return out, 1, ErrNotEnoughHouses
	}
	if out = s.tentativeOutcome(p, out); !out.Status.IsRejected() && !p.MarkAcked() {
		res := p.WaitForResult()
		return res.WriteOutcome, res.DurableHouseCount, nil
	}
	if !out.Status.IsRejected() && s.tentativeOutcome(p, out).Status.IsRejected() { // a conflicting write arrived just before the acknowledgement
		s.overlay.reset()
	}
	s.notifyChanged()
	s.core.activitySignal.raise()
	// mutant: report a backlogged photo as stored in two houses
	return out, 1, nil
}

// tentativeOutcome returns the outcome that the uncommitted write p has on the local state, or out
// if that is unknown. The caller must not report it to the client as a success until the journal
// has recorded the acknowledgement.
func (s *Space) tentativeOutcome(p *outbox.PendingWrite, out catalog.Outcome) catalog.Outcome {
	if rep := s.servingReplica(); rep != nil {
		_ = s.withView(rep, func(v catalog.View) error { // the write is stored, whether or not the state is readable now
			if local, ok := v.WriteOutcome(p.ID); ok {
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

// acceptWrite adds an operation to the outbox, the queue of this box's pending writes, which fixes
// its place in the order of those writes. needsCommit means that the write must not be acknowledged
// before it is committed.
func (s *Space) acceptWrite(author ident.AccountID, device catalog.DeviceID, op catalog.Op, needsCommit bool) (*outbox.PendingWrite, error) {
	level, now := s.formatLevel(), int64(0)
	if op.MinLevel() > level {
		return nil, ErrOutdatedBox
	}
	if rep := s.servingReplica(); rep != nil {
		now, op.SeenSubtreeWriteCount = rep.catalogClock().CatalogTime, s.seenSubtreeWriteCount(rep, op)
		s.checkRewindDigestLocally(rep, &op)
	}
	w := catalog.Write{Author: author, Device: device, HouseName: s.core.circleReader.ownHouseName(), Op: op, AcceptedAt: now}
	return s.outbox.EnqueueNewWrite(w, level, s.currentEra(), needsCommit)
}

// startSending starts sending the given pending writes to the leader, each in its own goroutine.
func (s *Space) startSending(ps ...*outbox.PendingWrite) {
	for _, p := range ps {
		if !p.IsSending.Swap(true) {
			s.core.spawn(func(nodeCtx context.Context) { s.sendUntilResolved(nodeCtx, p) })
		}
	}
}

// sendUntilResolved proposes the write p repeatedly until it has a final outcome or the Node stops.
// It first waits for the outcomes of the writes that p depends on. If the space still does not know
// those writes after a long time, it never will: the disks that had them were lost, or lost
// acknowledged data. p is then proposed without its dependencies.
func (s *Space) sendUntilResolved(nodeCtx context.Context, p *outbox.PendingWrite) {
	began := time.Now() // taken before waiting, so that the timeouts of a chain of dependent writes do not add up
	after, ok := p.WaitForDependencies(nodeCtx, s.requiredWrites(p))
	defer s.parked.remove(p)
	var replacement *catalog.Op // see cancelDeletedFiles
	for wait := minRetryDelay; ok && nodeCtx.Err() == nil; wait = min(2*wait, maxRetryDelay) {
		attemptCtx, endAttempt := s.beginAttempt(nodeCtx, p)
		if !s.spaceWriteWindow.acquire(nodeCtx) { // held for one attempt only, so that a stuck write does not block others
			endAttempt()
			return
		}
		w := p.ForProposal(s.formatLevel(), s.isReplicaPartitioned())
		w.DependsOn, w.Op = after, *cmp.Or(replacement, &w.Op)
		res, err := entry.Result{}, error(errBehindParkedWrites)
		if !s.parked.skipsFirstAttempt(p) {
			res, err = s.proposeWrite(attemptCtx, w)
		}
		endAttempt()
		s.spaceWriteWindow.release(err == nil && !res.NeedsRetry())
		if err == nil && !res.NeedsRetry() && (replacement != nil || s.recordOutcomeIfFinal(p, res.WriteOutcome) && s.restoreIfRejected(nodeCtx, p, &res) || s.core.circleReader.isSpacePurged(s.id)) {
			s.finishWrite(nodeCtx, p, res)
			s.reportUnexpectedOutcome(p, res.WriteOutcome)
			return
		}
		switch refusal, isRefused := errors.AsType[*refusalError](err); {
		case isRefused:
			replacement = cmp.Or(s.waitForRoom(nodeCtx, p, w, refusal), replacement)
			wait = minRetryDelay
		case err != nil && nodeCtx.Err() == nil:
			s.core.log.Debug("cannot commit write yet", "shard", s.id, "write", w.ID, "err", err)
		case err == nil && res.WriteOutcome.Status == catalog.DependencyPending && time.Since(began) > writeDependencyTimeout:
			s.core.log.Warn("a committed write that another write depends on is lost", "shard", s.id, "write", w.ID)
			after = nil
		}
		sleepCtx(nodeCtx, wait)
	}
}

// proposeWrite makes one attempt to commit a write: it replicates the write's chunks, and then
// proposes the write itself.
//
// After a power cut, the journal may contain a write that had already completed, and whose chunks
// have since been garbage collected. Such a write is proposed without its chunks. If the space
// remembers the write, it reports the original outcome. Otherwise the chunks may be lost; see
// [Space.replicateLostContent]. That never applies to a write whose author still waits for its outcome.
func (s *Space) proposeWrite(ctx context.Context, w catalog.Write) (entry.Result, error) {
	if s.core.circleReader.isSpacePurged(s.id) {
		return entry.Result{WriteOutcome: catalog.Outcome{Status: catalog.NotFound}}, nil
	}
	if w.Op.Kind == catalog.Objects && s.checkObjectsSupported() != nil { // a branch may have a higher level than the circle
		return entry.Result{}, ErrOutdatedBox
	}
	holders, err := s.replicateChunks(ctx, w.Op.Content)
	lacksChunks, isReplayed := errors.Is(err, chunk.ErrMissing), !s.outbox.IsCurrentIncarnation(w.ID.Incarnation)
	if lacksChunks && isReplayed {
		res, err := s.proposeWithHolders(ctx, w, nil)
		if err != nil || res.WriteOutcome.Status != catalog.TooFewHolders {
			return res, err
		}
	}
	if lacksChunks && (isReplayed || w.EarlyAck) {
		holders, err = s.replicateLostContent(ctx, *w.Op.Content)
	}
	if err != nil {
		return entry.Result{}, err
	}
	return s.proposeWithHolders(ctx, w, holders)
}

// proposeWithHolders proposes a write whose chunks are stored at the given replicas.
func (s *Space) proposeWithHolders(ctx context.Context, w catalog.Write, holders []ident.ReplicaID) (entry.Result, error) {
	body, err := catalog.EncodeWrite(w)
	if err != nil {
		return entry.Result{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	res, err := s.proposer.proposeAndWait(ctx, s.id, entry.WriteResultKey(w.ID), entry.Entry{Kind: entry.KindWrite, Body: body, ChunkHolders: holders})
	if err == nil && res.WriteOutcome.Status == catalog.TooFewHolders && len(holders) > 0 {
		s.askLeaderForMembership(ctx)
	}
	return res, err
}

// finishWrite delivers the result of a committed write to its waiters and removes the write from
// the pending ones. The local Raft log, or a majority of the other boxes, stores it durably.
//
// Invariant: before any caller gets an answer, the write is in the local state, the local log or
// the journal. A crash therefore cannot hide it from readers on this box.
func (s *Space) finishWrite(nodeCtx context.Context, p *outbox.PendingWrite, res entry.Result) {
	rep := s.localReplica()
	lags := rep != nil && (rep.AppliedIndex() < res.WriteOutcome.LogIndex || res.WriteOutcome.LogIndex > 0 && s.localStateLacks(p.ID))
	era := s.currentEra()
	if lags {
		if err := p.Persist(); err != nil {
			s.core.log.Warn("cannot persist write to journal", "shard", s.id, "err", err)
		}
	}
	if rep == nil { // record the write before Resolve removes it from the pending writes, so that readers never miss it
		s.mu.Lock()
		s.seenLogIndex = max(s.seenLogIndex, res.WriteOutcome.LogIndex)
		s.recentWrites = append(s.recentWrites[max(0, len(s.recentWrites)-maxRecentWrites+1):], p.Write)
		s.mu.Unlock()
		s.readTokenTracker.recordResolvedWrite(s.core.now(), p.ID, res.WriteOutcome)
	}
	p.Resolve(res, lags)
	s.notifyChanged()
	if p.IsJournaled() {
		s.recordDelivery(p)
	}
	switch {
	case !lags || !s.waitForLocalApply(nodeCtx, res.WriteOutcome.LogIndex):
	case s.currentEra() != era || s.localStateLacks(p.ID): // propose it again: the boxes that committed the write may have been lost before it reached this replica
		sleepCtx(nodeCtx, minRetryDelay)
		if again := p.Requeue(); again != nil { // proposing again is safe, because writes are deduplicated by ID
			s.startSending(again)
		}
	default:
		if s.localReplica() == nil {
			s.readTokenTracker.recordResolvedWrite(s.core.now(), p.ID, res.WriteOutcome)
		}
		p.Drop()
	}
}

// localStateLacks reports whether there is a local state and it has no outcome for the write.
func (s *Space) localStateLacks(id catalog.WriteID) (lacks bool) {
	if rep := s.localReplica(); rep != nil {
		_ = rep.StateStore.View(func(r kv.Reader) error { // an unreadable state is treated like no state
			lacks = !catalog.View{Reader: r}.IsCommitted(id)
			return nil
		})
	}
	return lacks
}

// uncommittedBytes returns the total size of this box's writes that the local state lacks. It uses
// a single read transaction, because hundreds of writes may be pending.
// Object writes do not count, because their uploads reserve quota until the writes have ended.
func (s *Space) uncommittedBytes() (bytes int64) {
	ps, bytes := s.outbox.ActiveWrites()
	if rep := s.localReplica(); rep != nil {
		_ = rep.StateStore.View(func(r kv.Reader) error { // an unreadable state is treated like no state
			for _, p := range ps {
				if p.Op.Content != nil && !p.IsEphemeral() && !(catalog.View{Reader: r}).IsCommitted(p.ID) {
					bytes += p.Op.Content.Size
				}
			}
			return nil
		})
	}
	return bytes
}

// waitForLocalApply waits until the local replica, or one that replaces it, has applied the given
// log index. It also stops waiting after a long time, or when there is no local replica any more,
// in which case readers ask other boxes. It returns false if the Node stops first.
func (s *Space) waitForLocalApply(nodeCtx context.Context, index uint64) bool {
	for nodeCtx.Err() == nil {
		rep := s.core.replicas.get(s.id)
		if rep == nil {
			s.mu.Lock()
			s.seenLogIndex = max(s.seenLogIndex, index)
			s.mu.Unlock()
			return true
		}
		waitCtx, cancel := context.WithTimeout(nodeCtx, proposeTimeout)
		err := rep.waitForIndex(waitCtx, index)
		if cancel(); err == nil || errors.Is(waitCtx.Err(), context.DeadlineExceeded) && s.localReplica() == rep { // give up after the timeout, because an index from a diverged history may never be reached
			return true
		}
		if s.core.replicas.get(s.id) != rep {
			continue
		}
		sleepCtx(nodeCtx, maxRetryDelay) // the replica has stopped and is being repaired
	}
	return false
}

// currentEra returns the space's era, a number that increases whenever the space continues without
// a majority of its voters. It takes the era from the local replica, or from the circle state if
// there is no such replica.
func (s *Space) currentEra() uint64 {
	if rep := s.core.replicas.get(s.id); rep != nil && rep.AppliedIndex() > 0 {
		return rep.Membership().Era
	}
	return s.core.circleReader.placedEra(s.id)
}

// proposeRecoveredWrites proposes again writes that were recovered from the Raft log, and that no
// local caller has seen or is waiting for. It skips those whose file content is not stored locally.
func (s *Space) proposeRecoveredWrites(ws []catalog.Write) {
	var recovered []catalog.Write
	pending := s.outbox.PendingIDs()
	for _, w := range ws {
		if w.IsEphemeral() && pending[w.ID] { // this box is still proposing or canceling the original
			continue
		}
		if w, ok := w.ForRecovery(catalog.RecoverUncommitted); ok && s.core.contentStore.hasContent(w.Op.Content) {
			recovered = append(recovered, w)
		}
	}
	s.startSending(s.outbox.AddRecoveredWrites(recovered, false)...)
}

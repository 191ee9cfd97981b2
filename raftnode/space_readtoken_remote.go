package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/placement"
)

// Marks and barriers at a box without a replica: it asks the holders. Those of level 2 tell with each answer what it
// showed, and give none that shows less than the asking box has vouched for.

// Barrier returns when the reads that follow here show everything that was committed when it was called: they are
// linearizable. It needs a quorum (raft's ReadIndex), and tries until ctx ends. A box without a replica asks one that has it.
func (s *Space) Barrier(ctx context.Context) error {
	for {
		if s.localReplica() != nil {
			// mutant: read without ReadIndex
			return s.loop.barrier(ctx, s.id)
		}
		switch err := s.remoteBarrier(ctx); {
		case err == nil:
			return nil
		case errors.Is(err, ErrSpaceNotFound) && s.replicas.get(s.id) == nil, errors.Is(err, ErrSpaceLost):
			return err
		case !sleepCtx(ctx, minRetryDelay):
			return fmt.Errorf("%w: %w", ErrPartitioned, ctx.Err())
		}
	}
}

// remoteBarrier tries once. It does not where a makeshift would answer the reads that follow.
func (s *Space) remoteBarrier(ctx context.Context) error {
	// mutant: a makeshift passes a barrier
	if s.fallbackIfIsolated() != nil {
		return ErrPartitioned
	}
	r, err := s.readRemote(ctx, readRequest{Shard: s.id, Kind: readStats, needsBarrier: true})
	if err == nil {
		shown, _ := decodeReadScope(r.ShownScope)
		s.tokens.guarantee(s.now(), readScope{position: shown.position}, viewSource{})
		s.tokens.lastRemoteBarrier.Store(new(s.now()))
	}
	return err
}

// allowsFallback reports whether a makeshift may answer: not soon after a barrier at another box.
func (m *readTokenTracker) allowsFallback(now time.Time) bool {
	passed := m.lastRemoteBarrier.Load()
	return passed == nil || now.Sub(*passed) >= tokenRetention
}

// Partitioned reports whether this box knows already that a Barrier would fail now. Without a replica it goes by whom it
// hears, and by what the last holder said that it asked.
func (s *Space) Partitioned() bool {
	if rep := s.localReplica(); rep != nil {
		return rep.isPartitioned()
	}
	if holders := s.circle.holders(s.id); !slices.ContainsFunc(holders, s.peers.MayBeOnline) {
		return len(holders) > 0 && !s.circle.isSpaceLost(s.id) // then it fails with ErrSpaceLost
	}
	s.tokens.mu.Lock()
	partitioned, answeredAt := s.tokens.holderPartitioned, s.tokens.holderAnsweredAt
	s.tokens.mu.Unlock()
	return partitioned && (s.now().Sub(answeredAt) < partitionTimeout || !s.reachesMostVoters())
}

// reachesMostVoters goes by the placement.
func (s *Space) reachesMostVoters() bool {
	p, _ := s.circle.placement(s.id)
	margin := 0
	for _, r := range p.Replicas {
		switch {
		case r.Role != placement.Voter:
		case s.peers.MayBeOnline(r.Box):
			margin++
		default:
			margin--
		}
	}
	return margin > 0
}

// checkTokenRemotely is Has by the word of a holder.
func (s *Space) checkTokenRemotely(ctx context.Context, e readScope) error {
	if s.shouldFailFast(ctx) {
		return ErrBehindToken
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	_, err := s.readRemote(ctx, readRequest{Shard: s.id, Kind: readCheckToken, RequiredScope: e.encode()})
	switch {
	case err == nil:
		s.tokens.guarantee(s.now(), e, viewSource{})
		return nil
	case errors.Is(err, ErrTokenLost), errors.Is(err, ErrOutdatedBox):
		return ErrTokenLost
	}
	return fmt.Errorf("%w: %w", ErrBehindToken, err)
}

// prepareRequest returns q with what holders of level 2 are told of marks, and how many answers have come so far.
func (m *readTokenTracker) prepareRequest(now time.Time, q readRequest) (_ readRequest, updateCount uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	// mutant: another holder goes back behind what was vouched for
	if required := m.guaranteed.all(now, readScope.union); q.Kind != readCheckToken && !q.needsBarrier && !required.isEmpty() {
		q.RequiredScope = required.encode()
	}
	q.AllowStale = q.AllowStale && !m.guaranteed.newerUsed && !m.guaranteed.olderUsed
	q.ShownScope = m.shownRemotely.all(now, readScope.unionAcrossHistories).toReadToken().bytes()
	return q, m.remoteUpdateCount
}

func (m ReadToken) bytes() []byte { return []byte(m.packed) }

// recordReply remembers what another box has shown. It takes the place of all before it where that box says so, and no
// other answer has come since the question.
func (m *readTokenTracker) recordReply(now time.Time, r readReply, updateCount uint64, hasWritten bool) {
	shown, ok := decodeReadScope(r.ShownScope)
	if !ok {
		shown.outboxBootID = unverifiable
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.remoteUpdateCount == updateCount && r.CoversShown {
		m.shownRemotely = scopeWindow{}
	}
	if m.remoteUpdateCount == updateCount && hasWritten {
		m.resolvedWrites = nil
	}
	m.shownRemotely.add(now, shown, readScope.unionAcrossHistories)
	m.lastRemoteScope = shown
	m.remoteUpdateCount++
}

// recordResolvedWrite remembers a write that leaves the outbox while no replica is here. Space.seen has its index by then.
func (m *readTokenTracker) recordResolvedWrite(now time.Time, id catalog.WriteID, out catalog.Outcome) {
	if out.Status.IsRejected() {
		return
	}
	wrote := rangesOf([]catalog.WriteID{id})
	m.mu.Lock()
	defer m.mu.Unlock()
	m.shownRemotely.add(now, readScope{uncommitted: wrote}, readScope.unionAcrossHistories)
	m.resolvedWrites = mergeRanges(m.resolvedWrites, wrote)
	m.remoteUpdateCount++
}

// recordHolderStatus remembers whether a holder is apart.
func (m *readTokenTracker) recordHolderStatus(now time.Time, partitioned bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.holderPartitioned, m.holderAnsweredAt = partitioned, now
}

// addScopeToReply adds to an answer what it showed, if the other box has asked for that.
func (v readView) addScopeToReply(q readRequest, r *readReply) {
	if q.ShownScope == nil {
		return
	}
	before, ok := decodeReadScope(q.ShownScope)
	r.ShownScope, r.CoversShown = v.scope().toReadToken().bytes(), ok && v.checkStillCovers(before) == nil
}

// checkTokenForPeer is Has for another box.
func (s *Space) checkTokenForPeer(ctx context.Context, rep *replica, from ident.BoxID, q readRequest) (r readReply, _ error) {
	e, ok := decodeReadScope(q.RequiredScope)
	if !ok {
		return r, ErrTokenLost
	}
	err := s.checkWithBarrier(ctx, rep, func() (lacking []writeRange, err error) {
		err = s.withPeerReadView(rep, from, q, func(v readView) error {
			if lacking, err = v.checkCovers(e, catalog.View.IsWriteVisible); err == nil {
				v.addScopeToReply(q, &r)
			}
			return err
		})
		return lacking, err
	})
	if errors.Is(err, ErrBehindToken) {
		err = errReplicaBehind
	}
	return r, err
}

// serveOutboxQuery tells another box, by codeBehind, that one of some writes is in the outbox here.
func (ss *spaceRegistry) serveOutboxQuery(q readRequest) readReply {
	e, _ := decodeReadScope(q.RequiredScope)
	if s := ss.all()[q.Shard]; s != nil && s.outboxHasAny(e.uncommitted) {
		return readReply{Code: codeBehind}
	}
	return readReply{}
}

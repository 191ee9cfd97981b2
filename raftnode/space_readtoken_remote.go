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

// This file implements read tokens and barriers on a box that has no replica, and therefore asks
// the holders. Holders at format level 2 report with each reply what it showed. They never send a
// reply that shows less than the asking box has guaranteed.

// Barrier waits until subsequent local reads show everything that was committed at the time of the
// call, which makes them linearizable. It needs a quorum (Raft's ReadIndex), and retries until ctx
// ends. A box without a replica asks a box that has one.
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

// remoteBarrier makes one attempt at a barrier on another box. It fails if a fallback replica would
// answer the subsequent reads.
func (s *Space) remoteBarrier(ctx context.Context) error {
	// mutant: a makeshift passes a barrier
	if s.fallbackIfIsolated() != nil {
		return ErrPartitioned
	}
	r, err := s.readRemote(ctx, readRequest{Shard: s.id, Kind: readStats, needsBarrier: true})
	if err == nil {
		shown, _ := decodeReadToken(r.ShownToken)
		s.readTokens.guarantee(s.now(), decodedReadToken{position: shown.position}, viewSource{})
		s.readTokens.lastRemoteBarrier.Store(new(s.now()))
	}
	return err
}

// allowsFallback reports whether a fallback replica may answer reads. It may not do so shortly
// after a barrier on another box.
func (m *readTokenTracker) allowsFallback(now time.Time) bool {
	passed := m.lastRemoteBarrier.Load()
	return passed == nil || now.Sub(*passed) >= tokenRetention
}

// Partitioned reports whether this box already knows that [Space.Barrier] would fail now. Without a
// local replica, it relies on which boxes are online, and on what the last holder that it asked
// reported.
func (s *Space) Partitioned() bool {
	if rep := s.localReplica(); rep != nil {
		return rep.isPartitioned()
	}
	if holders := s.circle.holders(s.id); !slices.ContainsFunc(holders, s.peers.MayBeOnline) {
		return len(holders) > 0 && !s.circle.isSpaceLost(s.id) // for a lost space, Barrier fails with ErrSpaceLost instead
	}
	s.readTokens.mu.Lock()
	partitioned, answeredAt := s.readTokens.holderPartitioned, s.readTokens.holderAnsweredAt
	s.readTokens.mu.Unlock()
	return partitioned && (s.now().Sub(answeredAt) < partitionTimeout || !s.reachesMostVoters())
}

// reachesMostVoters reports whether a majority of the voters in the placement may be reachable.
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

// checkTokenRemotely implements [Space.CheckReadToken] by asking a holder.
func (s *Space) checkTokenRemotely(ctx context.Context, e decodedReadToken) error {
	if s.shouldFailFast(ctx) {
		return ErrBehindToken
	}
	ctx, cancel := context.WithTimeout(ctx, commitAttemptTimeout)
	defer cancel()
	_, err := s.readRemote(ctx, readRequest{Shard: s.id, Kind: readCheckToken, RequiredToken: e.encode()})
	switch {
	case err == nil:
		s.readTokens.guarantee(s.now(), e, viewSource{})
		return nil
	case errors.Is(err, ErrTokenLost), errors.Is(err, ErrOutdatedBox):
		return ErrTokenLost
	}
	return fmt.Errorf("%w: %w", ErrBehindToken, err)
}

// prepareRequest returns q with the token information for holders at format level 2. It also
// returns the number of remote updates so far.
func (m *readTokenTracker) prepareRequest(now time.Time, q readRequest) (_ readRequest, updateCount uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	// mutant: another holder goes back behind what was vouched for
	if required := m.guaranteed.all(now, decodedReadToken.union); q.Kind != readCheckToken && !q.needsBarrier && !required.isEmpty() {
		q.RequiredToken = required.encode()
	}
	q.AllowStale = q.AllowStale && !m.guaranteed.newerUsed && !m.guaranteed.olderUsed
	q.ShownToken = m.shownRemotely.all(now, decodedReadToken.unionAcrossHistories).toReadToken().bytes()
	return q, m.remoteUpdateCount
}

func (m ReadToken) bytes() []byte { return []byte(m.packed) }

// recordReply remembers what another box has shown. That replaces everything remembered earlier,
// provided that the box reports covering it and no other reply has arrived since the request was
// made.
func (m *readTokenTracker) recordReply(now time.Time, r readReply, updateCount uint64, hasWritten bool) {
	shown, ok := decodeReadToken(r.ShownToken)
	if !ok {
		shown.outboxBootID = unverifiableBootID
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.remoteUpdateCount == updateCount && r.CoversShownToken {
		m.shownRemotely = readTokenWindow{}
	}
	if m.remoteUpdateCount == updateCount && hasWritten {
		m.resolvedWrites = nil
	}
	m.shownRemotely.add(now, shown, decodedReadToken.unionAcrossHistories)
	m.lastRemoteToken = shown
	m.remoteUpdateCount++
}

// recordResolvedWrite remembers a write that leaves the outbox while there is no local replica.
// Space.seenIndex already includes its index.
func (m *readTokenTracker) recordResolvedWrite(now time.Time, id catalog.WriteID, out catalog.Outcome) {
	if out.Status.IsRejected() {
		return
	}
	wrote := rangesOf([]catalog.WriteID{id})
	m.mu.Lock()
	defer m.mu.Unlock()
	m.shownRemotely.add(now, decodedReadToken{uncommittedWrites: wrote}, decodedReadToken.unionAcrossHistories)
	m.resolvedWrites = mergeRanges(m.resolvedWrites, wrote)
	m.remoteUpdateCount++
}

// recordHolderStatus remembers whether a holder reported that it is partitioned.
func (m *readTokenTracker) recordHolderStatus(now time.Time, partitioned bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.holderPartitioned, m.holderAnsweredAt = partitioned, now
}

// addTokenToReply adds to a reply what the view showed, if the other box asked for that.
func (v readView) addTokenToReply(q readRequest, r *readReply) {
	if q.ShownToken == nil {
		return
	}
	before, ok := decodeReadToken(q.ShownToken)
	r.ShownToken, r.CoversShownToken = v.toDecodedToken().toReadToken().bytes(), ok && v.checkStillCovers(before) == nil
}

// checkTokenForPeer implements [Space.CheckReadToken] for another box.
func (s *Space) checkTokenForPeer(ctx context.Context, rep *replica, from ident.BoxID, q readRequest) (r readReply, _ error) {
	e, ok := decodeReadToken(q.RequiredToken)
	if !ok {
		return r, ErrTokenLost
	}
	err := s.checkWithBarrier(ctx, rep, func() (lacking []writeRange, err error) {
		err = s.withPeerReadView(rep, from, q, func(v readView) error {
			if lacking, err = v.checkCovers(e, catalog.View.IsWriteVisible); err == nil {
				v.addTokenToReply(q, &r)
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

// serveOutboxQuery tells another box, with codeBehind, that one of the given writes is in the local
// outbox.
func (ss *spaceRegistry) serveOutboxQuery(q readRequest) readReply {
	e, _ := decodeReadToken(q.RequiredToken)
	if s := ss.all()[q.Shard]; s != nil && s.outboxHasAny(e.uncommittedWrites) {
		return readReply{ErrorCode: codeBehind}
	}
	return readReply{}
}

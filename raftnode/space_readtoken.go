package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/outbox"
)

// Errors returned by [Space.CheckReadToken].
var (
	// ErrBehindToken means that this box lacks some of what a read token covers, and that it may
	// still arrive.
	ErrBehindToken = errors.New("this box has not all that was shown")
	// ErrTokenLost means that this box will never have everything that a read token covers, or that
	// no box can verify it.
	ErrTokenLost = errors.New("what was shown cannot be vouched for")
)

// readTokenTracker is what a space remembers so that ReadToken and CheckReadToken keep their
// guarantees when its reads go back in time. That can happen when a leader removes entries from the
// log, a state is restored, or another box answers.
type readTokenTracker struct {
	lastRemoteBarrier atomic.Pointer[time.Time] // time of the last barrier on another box

	mu                sync.Mutex       // guards the fields below
	guaranteed        readTokenWindow  // by CheckReadToken or a barrier on another box; no read may show less
	guaranteeCount    uint64           // number of additions to guaranteed
	verifiedSource    viewSource       // a source that is known to show all of guaranteed
	shownLocally      readTokenWindow  // shown by the local replicas, not including the outbox
	lastRecordedView  viewKey          // the view that was last added to shownLocally
	shownRemotely     readTokenWindow  // shown by other boxes
	lastRemoteToken   decodedReadToken // shown by the last other box that answered
	remoteUpdateCount uint64           // number of additions to shownRemotely
	resolvedWrites    []writeRange     // resolved without a local replica, and not yet in any reply of another box
	holderPartitioned bool             // the last other box that answered reported that it is partitioned
	holderAnsweredAt  time.Time        // when that box answered
}

// viewSource is a replica together with the end of its log that is visible. A later view from the
// same source has everything that an earlier one had.
type viewSource struct {
	rep        *replica
	logTailEnd entry.Position
}

func (v readView) source() viewSource { return viewSource{v.rep, v.logTailEnd} }

// viewKey distinguishes read views, to the extent that shownLocally records them.
type viewKey struct {
	viewSource
	statePos    entry.Position
	windowStart time.Time
}

// readTokenWindow accumulates decoded read tokens. It keeps each one for at least tokenRetention
// and at most twice as long.
type readTokenWindow struct {
	older, newer         decodedReadToken
	newerSince           time.Time // when newer was started
	newerUsed, olderUsed bool      // whether something was added to newer and to older
}

func (m *readTokenWindow) expire(now time.Time) {
	switch age := now.Sub(m.newerSince); {
	case age >= 2*tokenRetention || age < 0:
		*m = readTokenWindow{newerSince: now}
	case age >= tokenRetention:
		*m = readTokenWindow{older: m.newer, olderUsed: m.newerUsed, newerSince: m.newerSince.Add(tokenRetention)}
	}
}

// add adds a scope. Like the method all, it combines scopes with join.
func (m *readTokenWindow) add(now time.Time, e decodedReadToken, join func(a, b decodedReadToken) decodedReadToken) {
	m.expire(now)
	m.newer, m.newerUsed = join(m.newer, e), true
}

func (m *readTokenWindow) all(now time.Time, join func(a, b decodedReadToken) decodedReadToken) decodedReadToken {
	m.expire(now)
	return join(m.older, m.newer)
}

// ReadToken returns a token that covers every write that this box has acknowledged, and everything
// that local reads have returned. It asks no other box. It also covers, for at least 15 seconds,
// data that reads no longer show, such as an entry that a new leader dropped.
//
// A box running release 68d5f35 does not report what it shows. After such a box has answered a read
// for this box, the token is lost from the start.
func (s *Space) ReadToken(ctx context.Context) (ReadToken, error) {
	if err := ctx.Err(); err != nil {
		return ReadToken{}, err
	}
	if rep := s.servingReplica(); rep != nil {
		var e decodedReadToken
		if s.withReadView(rep, func(v readView) error { e = s.shownToken(v); return nil }) == nil { // on error, reads go to other boxes too
			return e.toReadToken(), nil
		}
	}
	var ids []catalog.WriteID
	for _, w := range s.outbox.VisibleWrites() { // read first: a write that leaves the outbox is in tokens.resolvedWrites by then
		ids = append(ids, w.ID)
	}
	local, remote := s.readTokens.recentlyShown(s.now(), true)
	return decodedReadToken{space: s.id, uncommittedWrites: rangesOf(ids)}.union(local).unionAcrossHistories(remote).toReadToken(), nil
}

// shownToken returns what a view shows, plus whatever was shown recently and is not in the view.
func (s *Space) shownToken(v readView) decodedReadToken {
	e := v.toDecodedToken()
	local, remote := s.readTokens.recentlyShown(s.now(), false)
	if v.hasRegressed(local) {
		e = e.unionAcrossHistories(local)
	}
	if v.checkStillCovers(remote) != nil {
		e = e.unionAcrossHistories(remote)
	}
	return e
}

// recentlyShown returns what the local replicas have shown recently, and what other boxes have
// shown or were sent. While other boxes answer the reads, their last reply does not expire.
func (m *readTokenTracker) recentlyShown(now time.Time, readsAreRemote bool) (local, remote decodedReadToken) {
	m.mu.Lock()
	defer m.mu.Unlock()
	remote = m.shownRemotely.all(now, decodedReadToken.unionAcrossHistories)
	if readsAreRemote {
		remote = remote.unionAcrossHistories(m.lastRemoteToken).union(decodedReadToken{uncommittedWrites: m.resolvedWrites})
	}
	return m.shownLocally.all(now, decodedReadToken.union), remote
}

// CheckReadToken returns nil only if local reads show everything that a token covers, or whatever
// has replaced it since. From then on, [Space.ReadToken] covers it too. If this box later falls
// behind the token, its reads fail instead of showing less, for at least 15 seconds. Otherwise
// CheckReadToken returns [ErrBehindToken] or [ErrTokenLost]. It also returns the latter for a token
// of another space.
//
// A positive result needs no other box, unless there is no local replica. Before it returns an
// error, it asks the other boxes that are reachable, for at most a few seconds.
func (s *Space) CheckReadToken(ctx context.Context, m ReadToken) error {
	e, ok := decodeReadToken([]byte(m.packed))
	if !ok || e.space != s.id || e.outboxBootID == unverifiableBootID {
		return ErrTokenLost
	}
	rep := s.servingReplica()
	if rep == nil {
		return s.checkTokenRemotely(ctx, e)
	}
	return s.checkWithBarrier(ctx, rep, func() (lacking []writeRange, err error) {
		err = s.withReadView(rep, func(v readView) error {
			if rep.isSalvagedState() {
				return ErrBehindToken
			}
			if lacking, err = v.checkCovers(e, catalog.View.IsWriteVisible); err == nil {
				s.readTokens.recordView(s.now(), v)
				s.readTokens.guarantee(s.now(), e, v.source())
			}
			return err
		})
		return lacking, err
	})
}

// checkWithBarrier returns the result of covers for a replica. If the replica is behind and nothing
// more will arrive, it returns [ErrTokenLost].
func (s *Space) checkWithBarrier(ctx context.Context, rep *replica, covers func() (lacking []writeRange, _ error)) error {
	ctx, cancel := context.WithTimeout(ctx, tokenCheckTimeout)
	defer cancel()
	lacking, err := covers()
	for asked := false; errors.Is(err, ErrBehindToken); asked = true {
		if rep.failure() != nil || rep.isPartitioned() || lacking != nil && s.mayBePending(ctx, lacking) || s.loop.barrier(ctx, s.id) != nil {
			return ErrBehindToken
		}
		before := lacking
		// mutant: no mark is ever lost
		if lacking, err = covers(); errors.Is(err, ErrBehindToken) && (asked || lacking == nil || before != nil) {
			return ErrTokenLost
		}
	}
	if err != nil && !errors.Is(err, ErrTokenLost) {
		return fmt.Errorf("%w: %w", ErrBehindToken, err)
	}
	return err
}

// mayBePending reports whether one of the writes may still be waiting in an outbox, either here or
// on the box that accepted it. A box that has left the circle does not count. Neither does a box
// that is online but too old to be asked.
func (s *Space) mayBePending(ctx context.Context, ranges []writeRange) bool {
	return s.outboxHasAny(ranges) || slices.ContainsFunc(s.peers.OtherMembers(), func(box ident.BoxID) bool {
		tag := boxIDHashPrefixOf(box)
		switch {
		case !slices.ContainsFunc(ranges, func(s writeRange) bool { return s.writer.boxIDHashPrefix == tag }):
			return false
		case !s.peers.IsOnline(box):
			return true
		case s.circle.boxLevel(box) < 2:
			return false
		}
		_, err := s.readFromBox(ctx, readRequest{Shard: s.id, Kind: readOutboxQuery, RequiredToken: decodedReadToken{uncommittedWrites: ranges}.encode()}, box)
		return err != nil
	})
}

func (s *Space) outboxHasAny(ranges []writeRange) bool {
	return slices.ContainsFunc(s.outbox.PendingWrites(), func(p *outbox.PendingWrite) bool { return rangesContain(ranges, p.ID) })
}

// guarantee requires later reads to show the scope e, which the source by currently does.
func (m *readTokenTracker) guarantee(now time.Time, e decodedReadToken, by viewSource) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.guaranteed.add(now, e, decodedReadToken.union)
	if m.guaranteeCount++; m.verifiedSource != by {
		m.verifiedSource = viewSource{}
	}
}

// admitView is called for each view from which a local read is answered. It returns false if the
// view shows less than was guaranteed.
func (m *readTokenTracker) admitView(now time.Time, v readView) bool {
	m.mu.Lock()
	required, guaranteeCount, known := m.guaranteed.all(now, decodedReadToken.union), m.guaranteeCount, m.verifiedSource == v.source()
	m.mu.Unlock()
	// mutant: reads go back behind what was vouched for
	if !known && v.hasRegressed(required) {
		return false
	}
	m.recordView(now, v)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.guaranteeCount == guaranteeCount {
		m.verifiedSource = v.source()
	}
	return true
}

// recordView remembers a view of a local replica.
func (m *readTokenTracker) recordView(now time.Time, v readView) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.shownLocally.expire(now)
	if this := (viewKey{v.source(), v.statePos, m.shownLocally.newerSince}); m.lastRecordedView != this {
		m.shownLocally.add(now, decodedReadToken{position: v.position(), uncommittedWrites: v.uncommittedRanges(v.logTail)}, decodedReadToken.union)
		m.lastRecordedView = this
	}
}

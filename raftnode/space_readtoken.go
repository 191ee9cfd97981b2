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

	mu                sync.Mutex   // guards the fields below
	guaranteed        scopeWindow  // by CheckReadToken or a barrier on another box; no read may show less
	guaranteeCount    uint64       // number of additions to guaranteed
	verifiedSource    viewSource   // a source that is known to show all of guaranteed
	shownLocally      scopeWindow  // shown by the local replicas, not including the outbox
	lastRecorded      viewKey      // the view that was last added to shownLocally
	shownRemotely     scopeWindow  // shown by other boxes
	lastRemoteScope   readScope    // shown by the last other box that answered
	remoteUpdateCount uint64       // number of additions to shownRemotely
	resolvedWrites    []writeRange // resolved without a local replica, and not yet in any reply of another box
	holderPartitioned bool         // the last other box that answered reported that it is partitioned
	holderAnsweredAt  time.Time    // when that box answered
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

// scopeWindow accumulates read scopes. It keeps each one for at least tokenRetention and at most
// twice as long.
type scopeWindow struct {
	older, newer         readScope
	newerSince           time.Time // when newer was started
	newerUsed, olderUsed bool      // whether something was added to newer and to older
}

func (m *scopeWindow) expire(now time.Time) {
	switch age := now.Sub(m.newerSince); {
	case age >= 2*tokenRetention || age < 0:
		*m = scopeWindow{newerSince: now}
	case age >= tokenRetention:
		*m = scopeWindow{older: m.newer, olderUsed: m.newerUsed, newerSince: m.newerSince.Add(tokenRetention)}
	}
}

// add adds a scope. Like the method all, it combines scopes with join.
func (m *scopeWindow) add(now time.Time, e readScope, join func(a, b readScope) readScope) {
	m.expire(now)
	m.newer, m.newerUsed = join(m.newer, e), true
}

func (m *scopeWindow) all(now time.Time, join func(a, b readScope) readScope) readScope {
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
		var e readScope
		if s.withReadView(rep, func(v readView) error { e = s.shownScope(v); return nil }) == nil { // on error, reads go to other boxes too
			return e.toReadToken(), nil
		}
	}
	var ids []catalog.WriteID
	for _, w := range s.outbox.VisibleWrites() { // read first: a write that leaves the outbox is in tokens.resolvedWrites by then
		ids = append(ids, w.ID)
	}
	local, remote := s.tokens.recentlyShown(s.now(), true)
	return readScope{space: s.id, uncommitted: rangesOf(ids)}.union(local).unionAcrossHistories(remote).toReadToken(), nil
}

// shownScope returns what a view shows, plus whatever was shown recently and is not in the view.
func (s *Space) shownScope(v readView) readScope {
	e := v.scope()
	local, remote := s.tokens.recentlyShown(s.now(), false)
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
func (m *readTokenTracker) recentlyShown(now time.Time, readsAreRemote bool) (local, remote readScope) {
	m.mu.Lock()
	defer m.mu.Unlock()
	remote = m.shownRemotely.all(now, readScope.unionAcrossHistories)
	if readsAreRemote {
		remote = remote.unionAcrossHistories(m.lastRemoteScope).union(readScope{uncommitted: m.resolvedWrites})
	}
	return m.shownLocally.all(now, readScope.union), remote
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
	e, ok := decodeReadScope([]byte(m.packed))
	if !ok || e.space != s.id || e.outboxBootID == unverifiable {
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
				s.tokens.recordView(s.now(), v)
				s.tokens.guarantee(s.now(), e, v.source())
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
		tag := boxTagOf(box)
		switch {
		case !slices.ContainsFunc(ranges, func(s writeRange) bool { return s.writer.boxTag == tag }):
			return false
		case !s.peers.IsOnline(box):
			return true
		case s.circle.boxLevel(box) < 2:
			return false
		}
		_, err := s.readFromBox(ctx, readRequest{Shard: s.id, Kind: readOutboxQuery, RequiredScope: readScope{uncommitted: ranges}.encode()}, box)
		return err != nil
	})
}

func (s *Space) outboxHasAny(ranges []writeRange) bool {
	return slices.ContainsFunc(s.outbox.PendingWrites(), func(p *outbox.PendingWrite) bool { return rangesContain(ranges, p.ID) })
}

// guarantee requires later reads to show the scope e, which the source by currently does.
func (m *readTokenTracker) guarantee(now time.Time, e readScope, by viewSource) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.guaranteed.add(now, e, readScope.union)
	if m.guaranteeCount++; m.verifiedSource != by {
		m.verifiedSource = viewSource{}
	}
}

// admitView is called for each view from which a local read is answered. It returns false if the
// view shows less than was guaranteed.
func (m *readTokenTracker) admitView(now time.Time, v readView) bool {
	m.mu.Lock()
	required, guaranteeCount, known := m.guaranteed.all(now, readScope.union), m.guaranteeCount, m.verifiedSource == v.source()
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
	if this := (viewKey{v.source(), v.statePos, m.shownLocally.newerSince}); m.lastRecorded != this {
		m.shownLocally.add(now, readScope{position: v.position(), uncommitted: v.uncommittedRanges(v.logTail)}, readScope.union)
		m.lastRecorded = this
	}
}

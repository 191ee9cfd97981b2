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

// What Has says of a mark.
var (
	// ErrBehindToken says that this box lacks some of what a mark covers, and that it may come.
	ErrBehindToken = errors.New("this box has not all that was shown")
	// ErrTokenLost says that this box will never have all that a mark covers, or that nobody can tell.
	ErrTokenLost = errors.New("what was shown cannot be vouched for")
)

// readTokenTracker is what a space remembers so that Shown and Has keep their word where its reads go back: when a leader takes entries
// out of the log, a state is restored, or another box answers.
type readTokenTracker struct {
	lastRemoteBarrier atomic.Pointer[time.Time] // the last barrier at another box

	mu                sync.Mutex   // guards what follows
	guaranteed        scopeWindow  // by Has, or by a barrier at another box: no read shows less
	guaranteeCount    uint64       // counts what was added to it
	verifiedSource    viewSource   // is known to show all of it
	shownLocally      scopeWindow  // shown by the replicas here, but for the outbox
	lastRecorded      viewKey      // what was added to near last
	shownRemotely     scopeWindow  // shown by other boxes
	lastRemoteScope   readScope    // by the last one
	remoteUpdateCount uint64       // counts what was added to far
	resolvedWrites    []writeRange // settled while no replica was here, and in no answer of another box yet
	holderPartitioned bool         // the last other box that answered said so
	holderAnsweredAt  time.Time    // when it did
}

// viewSource is a replica with the end of its log that is shown. Of one source a later sight has all that an earlier one had.
type viewSource struct {
	rep        *replica
	logTailEnd entry.Position
}

func (v readView) source() viewSource { return viewSource{v.rep, v.logTailEnd} }

// viewKey tells sights apart, as far as marks.near has them.
type viewKey struct {
	viewSource
	statePos    entry.Position
	windowStart time.Time
}

// scopeWindow holds what is added to it for tokenRetention at least, and for twice that at most.
type scopeWindow struct {
	older, newer         readScope
	newerSince           time.Time // of newer
	newerUsed, olderUsed bool      // something was added to newer, to older
}

func (m *scopeWindow) expire(now time.Time) {
	switch age := now.Sub(m.newerSince); {
	case age >= 2*tokenRetention || age < 0:
		*m = scopeWindow{newerSince: now}
	case age >= tokenRetention:
		*m = scopeWindow{older: m.newer, olderUsed: m.newerUsed, newerSince: m.newerSince.Add(tokenRetention)}
	}
}

// add and all put extents together by join.
func (m *scopeWindow) add(now time.Time, e readScope, join func(a, b readScope) readScope) {
	m.expire(now)
	m.newer, m.newerUsed = join(m.newer, e), true
}

func (m *scopeWindow) all(now time.Time, join func(a, b readScope) readScope) readScope {
	m.expire(now)
	return join(m.older, m.newer)
}

// ReadToken returns a mark that covers every write that this box has answered, and all that reads here have returned. It asks no
// other box. Of what reads show no more, such as an entry that a new leader dropped, it knows for 15 seconds at least.
//
// A box of release 68d5f35 does not tell what it shows. After one has answered a read for this box, the mark is lost from the start.
func (s *Space) ReadToken(ctx context.Context) (ReadToken, error) {
	if err := ctx.Err(); err != nil {
		return ReadToken{}, err
	}
	if rep := s.servingReplica(); rep != nil {
		var e readScope
		if s.withReadView(rep, func(v readView) error { e = s.shownScope(v); return nil }) == nil { // else reads go elsewhere, too
			return e.toReadToken(), nil
		}
	}
	var ids []catalog.WriteID
	for _, w := range s.outbox.VisibleWrites() { // first: what leaves the outbox is in marks.wrote by then
		ids = append(ids, w.ID)
	}
	local, remote := s.tokens.recentlyShown(s.now(), true)
	return readScope{space: s.id, uncommitted: rangesOf(ids)}.union(local).unionAcrossHistories(remote).toReadToken(), nil
}

// shownScope returns what a sight shows, and what was shown lately and is not in it.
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

// recentlyShown returns what the replicas here have shown lately, and what other boxes have or were given. While those
// answer, their last word does not age.
func (m *readTokenTracker) recentlyShown(now time.Time, readsAreRemote bool) (local, remote readScope) {
	m.mu.Lock()
	defer m.mu.Unlock()
	remote = m.shownRemotely.all(now, readScope.unionAcrossHistories)
	if readsAreRemote {
		remote = remote.unionAcrossHistories(m.lastRemoteScope).union(readScope{uncommitted: m.resolvedWrites})
	}
	return m.shownLocally.all(now, readScope.union), remote
}

// CheckReadToken returns nil only if reads here show all that a mark covers, or what has replaced it since, and Shown covers it from now on.
// Should this box fall back behind it, its reads fail in the place of showing less, for 15 seconds at least. Otherwise it returns
// ErrBehindToken or ErrTokenLost; the latter also for a mark of another space.
//
// It needs no other box for a yes, unless there is no replica here. Before a no it asks the others, if they are in
// reach, for a few seconds at most.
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

// checkWithBarrier returns what covers says of a replica. Where that is behind and nothing more will come, the mark is lost.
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

// mayBePending reports whether one of some writes may wait in an outbox: here, or at the box that accepted it. One that
// has left the circle does not count, nor does one that is there and too old to be asked.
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

// guarantee has reads show an extent, which one source does now.
func (m *readTokenTracker) guarantee(now time.Time, e readScope, by viewSource) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.guaranteed.add(now, e, readScope.union)
	if m.guaranteeCount++; m.verifiedSource != by {
		m.verifiedSource = viewSource{}
	}
}

// admitView is told of each sight from which a reader here is answered. It is false where that has less than was vouched for.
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

// recordView remembers a sight of a replica here.
func (m *readTokenTracker) recordView(now time.Time, v readView) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.shownLocally.expire(now)
	if this := (viewKey{v.source(), v.statePos, m.shownLocally.newerSince}); m.lastRecorded != this {
		m.shownLocally.add(now, readScope{position: v.position(), uncommitted: v.uncommittedRanges(v.logTail)}, readScope.union)
		m.lastRecorded = this
	}
}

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
	// ErrBehind says that this box lacks some of what a mark covers, and that it may come.
	ErrBehind = errors.New("this box has not all that was shown")
	// ErrMarkLost says that this box will never have all that a mark covers, or that nobody can tell.
	ErrMarkLost = errors.New("what was shown cannot be vouched for")
)

// marks is what a space remembers so that Shown and Has keep their word where its reads go back: when a leader takes entries
// out of the log, a state is restored, or another box answers.
type marks struct {
	passed atomic.Pointer[time.Time] // the last barrier at another box

	mu      sync.Mutex // guards what follows
	vouched memory     // by Has, or by a barrier at another box: no read shows less
	vouches uint64     // counts what was added to it
	proven  source     // is known to show all of it
	near    memory     // shown by the replicas here, but for the outbox
	noted   noted      // what was added to near last
	far     memory     // shown by other boxes
	farLast extent     // by the last one
	answers uint64     // counts what was added to far
	wrote   []span     // settled while no replica was here, and in no answer of another box yet
	apart   bool       // the last other box that answered said so
	heard   time.Time  // when it did
}

// source is a replica with the end of its log that is shown. Of one source a later sight has all that an earlier one had.
type source struct {
	rep     *replica
	tailEnd entry.Position
}

func (v sight) source() source { return source{v.rep, v.tailEnd} }

// noted tells sights apart, as far as marks.near has them.
type noted struct {
	source
	at    entry.Position
	since time.Time
}

// memory holds what is added to it for marksFor at least, and for twice that at most.
type memory struct {
	older, newer extent
	since        time.Time // of newer
	used, was    bool      // something was added to newer, to older
}

func (m *memory) age(now time.Time) {
	switch age := now.Sub(m.since); {
	case age >= 2*marksFor || age < 0:
		*m = memory{since: now}
	case age >= marksFor:
		*m = memory{older: m.newer, was: m.used, since: m.since.Add(marksFor)}
	}
}

// add and all put extents together by join.
func (m *memory) add(now time.Time, e extent, join func(a, b extent) extent) {
	m.age(now)
	m.newer, m.used = join(m.newer, e), true
}

func (m *memory) all(now time.Time, join func(a, b extent) extent) extent {
	m.age(now)
	return join(m.older, m.newer)
}

// Shown returns a mark that covers every write that this box has answered, and all that reads here have returned. It asks no
// other box. Of what reads show no more, such as an entry that a new leader dropped, it knows for 15 seconds at least.
//
// A box of release 68d5f35 does not tell what it shows. After one has answered a read for this box, the mark is lost from the start.
func (s *Space) Shown(ctx context.Context) (Mark, error) {
	if err := ctx.Err(); err != nil {
		return Mark{}, err
	}
	if rep := s.serving(); rep != nil {
		var e extent
		if s.sight(rep, func(v sight) error { e = s.shownIn(v); return nil }) == nil { // else reads go elsewhere, too
			return e.mark(), nil
		}
	}
	var ids []catalog.WriteID
	for _, w := range s.out.Visible() { // first: what leaves the outbox is in marks.wrote by then
		ids = append(ids, w.ID)
	}
	near, far := s.marks.shown(s.now(), true)
	return extent{space: s.id, open: spansOf(ids)}.and(near).beside(far).mark(), nil
}

// shownIn returns what a sight shows, and what was shown lately and is not in it.
func (s *Space) shownIn(v sight) extent {
	e := v.extent()
	near, far := s.marks.shown(s.now(), false)
	if v.fellBehind(near) {
		e = e.beside(near)
	}
	if v.keeps(far) != nil {
		e = e.beside(far)
	}
	return e
}

// shown returns what the replicas here have shown lately, and what other boxes have or were given. While those
// answer, their last word does not age.
func (m *marks) shown(now time.Time, elsewhere bool) (near, far extent) {
	m.mu.Lock()
	defer m.mu.Unlock()
	far = m.far.all(now, extent.beside)
	if elsewhere {
		far = far.beside(m.farLast).and(extent{open: m.wrote})
	}
	return m.near.all(now, extent.and), far
}

// Has returns nil only if reads here show all that a mark covers, or what has replaced it since, and Shown covers it from now on.
// Should this box fall back behind it, its reads fail in the place of showing less, for 15 seconds at least. Otherwise it returns
// ErrBehind or ErrMarkLost; the latter also for a mark of another space.
//
// It needs no other box for a yes, unless there is no replica here. Before a no it asks the others, if they are in
// reach, for a few seconds at most.
func (s *Space) Has(ctx context.Context, m Mark) error {
	e, ok := unpack([]byte(m.packed))
	if !ok || e.space != s.id || e.only == unnamed {
		return ErrMarkLost
	}
	rep := s.serving()
	if rep == nil {
		return s.hasElsewhere(ctx, e)
	}
	return s.judge(ctx, rep, func() (lacking []span, err error) {
		err = s.sight(rep, func(v sight) error {
			if rep.standsIn() {
				return ErrBehind
			}
			if lacking, err = v.covers(e, catalog.View.Shows); err == nil {
				s.marks.note(s.now(), v)
				s.marks.vouch(s.now(), e, v.source())
			}
			return err
		})
		return lacking, err
	})
}

// judge returns what covers says of a replica. Where that is behind and nothing more will come, the mark is lost.
func (s *Space) judge(ctx context.Context, rep *replica, covers func() (lacking []span, _ error)) error {
	ctx, end := context.WithTimeout(ctx, judgeFor)
	defer end()
	lacking, err := covers()
	for asked := false; errors.Is(err, ErrBehind); asked = true {
		if rep.failure() != nil || rep.apart() || lacking != nil && s.awaited(ctx, lacking) || s.loop.barrier(ctx, s.id) != nil {
			return ErrBehind
		}
		before := lacking
		// mutant: no mark is ever lost
		if lacking, err = covers(); errors.Is(err, ErrBehind) && (asked || lacking == nil || before != nil) {
			return ErrMarkLost
		}
	}
	if err != nil && !errors.Is(err, ErrMarkLost) {
		return fmt.Errorf("%w: %w", ErrBehind, err)
	}
	return err
}

// awaited reports whether one of some writes may wait in an outbox: here, or at the box that accepted it. One that
// has left the circle does not count, nor does one that is there and too old to be asked.
func (s *Space) awaited(ctx context.Context, spans []span) bool {
	return s.waitsWith(spans) || slices.ContainsFunc(s.peers.Others(), func(box ident.BoxID) bool {
		tag := tagOf(box)
		switch {
		case !slices.ContainsFunc(spans, func(s span) bool { return s.by.box == tag }):
			return false
		case !s.peers.There(box):
			return true
		case s.circle.levelOf(box) < 2:
			return false
		}
		_, err := s.askBox(ctx, readCall{Shard: s.id, Kind: readWaits, Has: extent{open: spans}.pack()}, box)
		return err != nil
	})
}

func (s *Space) waitsWith(spans []span) bool {
	return slices.ContainsFunc(s.out.Writes(), func(p *outbox.Write) bool { return spanned(spans, p.ID) })
}

// vouch has reads show an extent, which one source does now.
func (m *marks) vouch(now time.Time, e extent, by source) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.vouched.add(now, e, extent.and)
	if m.vouches++; m.proven != by {
		m.proven = source{}
	}
}

// showing is told of each sight from which a reader here is answered. It is false where that has less than was vouched for.
func (m *marks) showing(now time.Time, v sight) bool {
	m.mu.Lock()
	owed, vouches, known := m.vouched.all(now, extent.and), m.vouches, m.proven == v.source()
	m.mu.Unlock()
	// mutant: reads go back behind what was vouched for
	if !known && v.fellBehind(owed) {
		return false
	}
	m.note(now, v)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.vouches == vouches {
		m.proven = v.source()
	}
	return true
}

// note remembers a sight of a replica here.
func (m *marks) note(now time.Time, v sight) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.near.age(now)
	if this := (noted{v.source(), v.at, m.near.since}); m.noted != this {
		m.near.add(now, extent{at: v.point(), open: v.openOf(v.tail)}, extent.and)
		m.noted = this
	}
}

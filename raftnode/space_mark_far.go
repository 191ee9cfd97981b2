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
		if s.here() != nil {
			// mutant: read without ReadIndex
			return s.loop.barrier(ctx, s.id)
		}
		switch err := s.barrierElsewhere(ctx); {
		case err == nil:
			return nil
		case errors.Is(err, ErrNoSpace) && s.replicas.get(s.id) == nil, errors.Is(err, ErrLost):
			return err
		case !pause(ctx, retryMin):
			return fmt.Errorf("%w: %w", ErrApart, ctx.Err())
		}
	}
}

// barrierElsewhere tries once. It does not where a makeshift would answer the reads that follow.
func (s *Space) barrierElsewhere(ctx context.Context) error {
	// mutant: a makeshift passes a barrier
	if s.stranded() != nil {
		return ErrApart
	}
	r, err := s.askOthers(ctx, readCall{Shard: s.id, Kind: readStats, barrier: true})
	if err == nil {
		shown, _ := unpack(r.Shown)
		s.marks.vouch(s.now(), extent{at: shown.at}, source{})
		s.marks.passed.Store(new(s.now()))
	}
	return err
}

// mayMakeShift reports whether a makeshift may answer: not soon after a barrier at another box.
func (m *marks) mayMakeShift(now time.Time) bool {
	passed := m.passed.Load()
	return passed == nil || now.Sub(*passed) >= marksFor
}

// Apart reports whether this box knows already that a Barrier would fail now. Without a replica it goes by whom it
// hears, and by what the last holder said that it asked.
func (s *Space) Apart() bool {
	if rep := s.here(); rep != nil {
		return rep.apart()
	}
	if holders := s.circle.holders(s.id); !slices.ContainsFunc(holders, s.peers.MayBeThere) {
		return len(holders) > 0 && !s.circle.lost(s.id) // then it fails with ErrLost
	}
	s.marks.mu.Lock()
	apart, heard := s.marks.apart, s.marks.heard
	s.marks.mu.Unlock()
	return apart && (s.now().Sub(heard) < apartAfter || !s.hearsMostVoters())
}

// hearsMostVoters goes by the placement.
func (s *Space) hearsMostVoters() bool {
	p, _ := s.circle.placement(s.id)
	lead := 0
	for _, r := range p.Replicas {
		switch {
		case r.Role != placement.Voter:
		case s.peers.MayBeThere(r.Box):
			lead++
		default:
			lead--
		}
	}
	return lead > 0
}

// hasElsewhere is Has by the word of a holder.
func (s *Space) hasElsewhere(ctx context.Context, e extent) error {
	if s.hopeless(ctx) {
		return ErrBehind
	}
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	_, err := s.askOthers(ctx, readCall{Shard: s.id, Kind: readHas, Has: e.pack()})
	switch {
	case err == nil:
		s.marks.vouch(s.now(), e, source{})
		return nil
	case errors.Is(err, ErrMarkLost), errors.Is(err, ErrOldBox):
		return ErrMarkLost
	}
	return fmt.Errorf("%w: %w", ErrBehind, err)
}

// question returns q with what holders of level 2 are told of marks, and how many answers have come so far.
func (m *marks) question(now time.Time, q readCall) (_ readCall, answers uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	// mutant: another holder goes back behind what was vouched for
	if owed := m.vouched.all(now, extent.and); q.Kind != readHas && !q.barrier && !owed.empty() {
		q.Has = owed.pack()
	}
	q.Any = q.Any && !m.vouched.used && !m.vouched.was
	q.Shown = m.far.all(now, extent.beside).mark().bytes()
	return q, m.answers
}

func (m Mark) bytes() []byte { return []byte(m.packed) }

// answered remembers what another box has shown. It takes the place of all before it where that box says so, and no
// other answer has come since the question.
func (m *marks) answered(now time.Time, r readReply, answers uint64, hasWritten bool) {
	shown, ok := unpack(r.Shown)
	if !ok {
		shown.only = unnamed
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.answers == answers && r.Covers {
		m.far = memory{}
	}
	if m.answers == answers && hasWritten {
		m.wrote = nil
	}
	m.far.add(now, shown, extent.beside)
	m.farLast = shown
	m.answers++
}

// settled remembers a write that leaves the outbox while no replica is here. Space.seen has its index by then.
func (m *marks) settled(now time.Time, id catalog.WriteID, out catalog.Outcome) {
	if out.Status.Refused() {
		return
	}
	wrote := spansOf([]catalog.WriteID{id})
	m.mu.Lock()
	defer m.mu.Unlock()
	m.far.add(now, extent{open: wrote}, extent.beside)
	m.wrote = united(m.wrote, wrote)
	m.answers++
}

// told remembers whether a holder is apart.
func (m *marks) told(now time.Time, apart bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.apart, m.heard = apart, now
}

// tell adds to an answer what it showed, if the other box has asked for that.
func (v sight) tell(q readCall, r *readReply) {
	if q.Shown == nil {
		return
	}
	before, ok := unpack(q.Shown)
	r.Shown, r.Covers = v.extent().mark().bytes(), ok && v.keeps(before) == nil
}

// hasFor is Has for another box.
func (s *Space) hasFor(ctx context.Context, rep *replica, from ident.BoxID, q readCall) (r readReply, _ error) {
	e, ok := unpack(q.Has)
	if !ok {
		return r, ErrMarkLost
	}
	err := s.judge(ctx, rep, func() (lacking []span, err error) {
		err = s.sightFor(rep, from, q, func(v sight) error {
			if lacking, err = v.covers(e, catalog.View.Shows); err == nil {
				v.tell(q, &r)
			}
			return err
		})
		return lacking, err
	})
	if errors.Is(err, ErrBehind) {
		err = errBehind
	}
	return r, err
}

// serveWaits tells another box, by codeBehind, that one of some writes is in the outbox here.
func (ss *spaces) serveWaits(q readCall) readReply {
	e, _ := unpack(q.Has)
	if s := ss.all()[q.Shard]; s != nil && s.waitsWith(e.open) {
		return readReply{Code: codeBehind}
	}
	return readReply{}
}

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

// ErrNeedsHouse says that a write insisted on more houses than could be reached.
// It was not kept, or only as an unconfirmed write that may still arrive.
var ErrNeedsHouse = errors.New("needs one more house")

// ErrEnded says that the box is being stopped: nothing was kept.
var ErrEnded = outbox.ErrClosed

// Write has op happen in the space. It returns when the write is committed and
// visible here, or, when that takes longer than answerAfter or the space is apart,
// once the journal here holds it. On a disk without any room nothing is accepted
// (chunk.ErrFull). kept is the number of houses that have it on
// disk; 1 means that it is kept here and on its way. With insist of 2 or more it
// returns ErrNeedsHouse instead of an answer from one house. ErrOldBox refuses a kind
// of op that the circle does not read yet. Bytes that went past a full disk are not kept
// here: their write is committed, or ErrLate.
func (s *Space) Write(ctx context.Context, author ident.AccountID, op catalog.Op, insist int) (out catalog.Outcome, kept int, err error) {
	if s.cfg.Log.Full() {
		return out, 0, fmt.Errorf("write: %w", chunk.ErrFull)
	}
	if err := s.gone(); err != nil {
		return out, 0, err
	}
	if insist > 1 && (s.apart() || s.membership().KeptIn(s.peers.HouseOf) < insist) {
		return out, 0, ErrNeedsHouse // before anything is kept
	}
	if err := s.allowsNamed(author, op.Content); err != nil {
		return out, 0, err
	}
	passed := insist < 2 && s.uploads.passed(op.Content)
	p, err := s.accept(author, op, insist > 1 || passed)
	if err != nil {
		return out, 0, err
	}
	s.uploads.named(op.Content)
	s.dispatch(p)
	// mutant: acknowledge before the second house
	return s.answer(ctx, p, insist, passed)
}

// answer waits for a write to settle, and keeps it here when that takes long. One whose bytes have passed this box
// by cannot be kept here: for that an election is worth waiting for.
func (s *Space) answer(ctx context.Context, p *outbox.Write, insist int, passed bool) (catalog.Outcome, int, error) {
	late := time.NewTimer(answerAfter)
	defer late.Stop()
	look := time.NewTicker(answerAfter / 20)
	defer look.Stop()
	for waiting := passed || !s.apart(); waiting; {
		select {
		case <-p.Settled():
			res := p.Result()
			if insist > res.Kept {
				return res.Write, res.Kept, ErrNeedsHouse
			}
			return res.Write, res.Kept, nil
		case <-late.C:
			waiting = false
		case <-look.C:
			waiting = passed || !s.apart()
		case <-ctx.Done():
			waiting = false
		case <-s.lifetime.Done():
			waiting = false
		}
	}
	err := p.Keep()
	out := catalog.Outcome{Status: catalog.Done, Version: p.ID}
	switch {
	case err != nil:
		return out, 0, fmt.Errorf("keep write: %w", err)
	case passed:
		return out, 0, ErrLate
	case ctx.Err() != nil:
		return out, 1, ctx.Err()
	case insist > 1:
		return out, 1, ErrNeedsHouse
	}
	if out = s.tentative(p, out); !out.Status.Refused() && !p.Promise() {
		res := p.Result()
		return res.Write, res.Kept, nil
	}
	if !out.Status.Refused() && s.tentative(p, out).Status.Refused() { // a rival came just before the promise
		s.overlay.forget()
	}
	s.changed()
	return out, 1, nil
}

// tentative is the outcome as this house alone can know it: what the write does
// to the state here. It is no yes unless the journal has promised one.
func (s *Space) tentative(p *outbox.Write, out catalog.Outcome) catalog.Outcome {
	if rep := s.serving(); rep != nil {
		_ = s.view(rep, func(v catalog.View) error { // the write is kept, whatever can be read now
			if here, ok := v.Outcome(p.ID); ok {
				out = here
			}
			return nil
		})
	}
	if refusal := p.Refusal(); refusal != 0 && !out.Status.Refused() {
		return catalog.Outcome{Status: refusal}
	}
	return out
}

// accept gives an operation its place in this box's order.
func (s *Space) accept(author ident.AccountID, op catalog.Op, insists bool) (*outbox.Write, error) {
	level, now := s.level(), int64(0)
	if op.Kind.Needs() > level {
		return nil, ErrOldBox
	}
	if rep := s.serving(); rep != nil {
		now, op.Saw = rep.clock().Time, s.saw(rep, op)
	}
	w := catalog.Write{Author: author, Where: s.circle.houseName(), Op: op, Accepted: now}
	return s.out.Accept(w, level, s.eraNow(), insists)
}

// dispatch has writes of the outbox sent, each by itself.
func (s *Space) dispatch(ps ...*outbox.Write) {
	for _, p := range ps {
		s.spawn(func(life context.Context) { s.send(life, p) })
	}
}

// send brings one write to the others until it is settled or the Node ends. What it builds on is settled before. A
// state that has not heard of that after a long time never will: disks were lost that had it, or lied. Then it waits for nothing.
func (s *Space) send(life context.Context, p *outbox.Write) {
	began := time.Now() // before the wait: else each of a chain would have its own minute
	if !p.Await(life) {
		return
	}
	after, wait := p.After, retryMin
	for life.Err() == nil {
		if !s.window.enter(life) { // for one try: what cannot be sent keeps nothing else from it
			return
		}
		w := p.At(s.level(), s.apart())
		w.After = after
		res, err := s.offer(life, w)
		s.window.leave(err == nil && !res.Again())
		if err == nil && !res.Again() && (s.takes(p, res.Write) && s.makesGood(life, p, &res) || s.circle.removed(s.id)) {
			s.settled(life, p, res)
			s.tellFate(p, res.Write)
			return
		}
		switch {
		case errors.Is(err, chunksync.ErrFull):
			s.roomElsewhere(life, w)
		case err != nil && life.Err() == nil:
			s.log.Debug("write waits", "shard", s.id, "write", w.ID, "err", err)
		case err == nil && res.Write.Status == catalog.Unresolved && time.Since(began) > orphanAfter:
			s.log.Warn("what a write builds on was decided, and is lost", "shard", s.id, "write", w.ID)
			after = nil
		}
		pause(life, wait)
		wait = min(2*wait, retryMax)
	}
}

// offer sends a write once: chunks first, then the write.
//
// A power cut may bring a write back that an earlier run saw settled, and of which
// all is garbage since: it is offered without its chunks, so that the state, which
// remembers it, can say so. To a state that does not, it is nothing without them.
func (s *Space) offer(ctx context.Context, w catalog.Write) (entry.Result, error) {
	if s.circle.removed(s.id) {
		return entry.Result{Write: catalog.Outcome{Status: catalog.NotFound}}, nil
	}
	holders, err := s.spread(ctx, w.Op.Content)
	if errors.Is(err, chunk.ErrMissing) && !s.out.Accepts(w.ID.Inc) {
		holders, err = nil, nil
	}
	if err != nil {
		return entry.Result{}, err
	}
	body, err := catalog.EncodeWrite(w)
	if err != nil {
		return entry.Result{}, err
	}
	ctx, end := context.WithTimeout(ctx, offerFor)
	defer end()
	return s.settler.settle(ctx, s.id, entry.WriteKey(w.ID), entry.Entry{Kind: entry.Write, Body: body, Holders: holders})
}

// settled forgets a write whose outcome raft decided. The log here, or a majority
// elsewhere, holds it durably.
//
// Invariant: before anybody is answered, the write is in the state here, or in the
// log here, or in the journal: a crash does not hide it from readers at this box.
func (s *Space) settled(life context.Context, p *outbox.Write, res entry.Result) {
	rep := s.here()
	lags := rep != nil && (rep.Applied() < res.Write.Index || res.Write.Index > 0 && s.lacks(p.ID))
	era := s.eraNow()
	if lags {
		if err := p.Keep(); err != nil {
			s.log.Warn("journal", "shard", s.id, "err", err)
		}
	}
	if rep == nil { // first: a reader that misses the write in the outbox finds it here
		s.mu.Lock()
		s.seen = max(s.seen, res.Write.Index)
		s.recent = append(s.recent[max(0, len(s.recent)-maxRecent+1):], p.Write)
		s.mu.Unlock()
		s.marks.settled(s.now(), p.ID, res.Write)
	}
	p.Settle(res, lags)
	s.changed()
	switch {
	case !lags || !s.caughtUp(life, res.Write.Index):
	case s.eraNow() != era || s.lacks(p.ID): // who decided it may be lost, before anybody here had it
		pause(life, retryMin)
		if again := p.Again(); again != nil { // by its ID it counts once wherever it is known
			s.dispatch(again)
		}
	default:
		if s.here() == nil {
			s.marks.settled(s.now(), p.ID, res.Write)
		}
		p.Drop()
	}
}

// lacks reports whether there is a state here that has not decided a write.
func (s *Space) lacks(id catalog.WriteID) (lacks bool) {
	if rep := s.here(); rep != nil {
		_ = rep.State.View(func(r kv.Reader) error { // one that cannot be read is as good as none
			lacks = !catalog.View{Reader: r}.Decided(id)
			return nil
		})
	}
	return lacks
}

// undecidedBytes returns those of the writes of this box that a state here lacks, with one look at that: hundreds may wait.
func (s *Space) undecidedBytes() (bytes int64) {
	if rep, ps := s.here(), s.out.Writes(); rep != nil {
		_ = rep.State.View(func(r kv.Reader) error { // one that cannot be read is as good as none
			for _, p := range ps {
				if p.Op.Content != nil && !(catalog.View{Reader: r}).Decided(p.ID) {
					bytes += p.Op.Content.Size
				}
			}
			return nil
		})
	}
	return bytes
}

// caughtUp waits until the state here has an index, in this replica or one that
// takes its place, or has been waited for long, or there is none any more; then readers ask others. False when
// the Node ends first.
func (s *Space) caughtUp(life context.Context, index uint64) bool {
	for life.Err() == nil {
		rep := s.replicas.get(s.id)
		if rep == nil {
			s.mu.Lock()
			s.seen = max(s.seen, index)
			s.mu.Unlock()
			return true
		}
		try, end := context.WithTimeout(life, offerFor)
		err := rep.reach(try, index)
		if end(); err == nil || errors.Is(try.Err(), context.DeadlineExceeded) && s.here() == rep { // the index may be a branch's
			return true
		}
		if s.replicas.get(s.id) != rep {
			continue
		}
		pause(life, retryMax) // it stopped, and is healed
	}
	return false
}

// eraNow returns the era in which the state here is, without one that of which the circle knows.
func (s *Space) eraNow() uint64 {
	if rep := s.replicas.get(s.id); rep != nil && rep.Applied() > 0 {
		return rep.Members().Era
	}
	return s.circle.placedEra(s.id)
}

// offerFound offers writes that nobody here has seen or waits for, as far as their bytes are here.
func (s *Space) offerFound(ws []catalog.Write) {
	ws = slices.DeleteFunc(ws, func(w catalog.Write) bool { return !s.contents.hasBytes(w.Op.Content) })
	s.dispatch(s.out.Adopt(ws, false)...)
}

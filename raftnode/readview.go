package raftnode

import (
	"errors"
	"slices"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// readView is what a replica shows a reader at one moment. It is valid only during the read
// transaction on the state.
type readView struct {
	catalog.View // the state with the pending writes applied on top
	pendingLayers
	rep           *replica
	state         catalog.View
	statePos      entry.Position // position of the state
	uncommitted   []writeRange   // the pending writes that are visible
	pendingDigest catalog.Digest // digest of the pending writes, for readers on this box
}

// pendingLayers holds the writes that readers see on top of a state, in the order in which they are
// applied.
type pendingLayers struct {
	logTail      []catalog.Write // unapplied writes at the end of the log
	logTailEnd   entry.Position  // position up to which the log is visible; zero if unknown
	outboxWrites []catalog.Write // writes in outboxes
}

func (l pendingLayers) writes() []catalog.Write {
	if len(l.logTail) == 0 {
		return l.outboxWrites
	}
	return slices.Concat(l.logTail, l.outboxWrites)
}

// position returns the history position of the state. Its last write may be one that was applied
// after the view was taken.
func (v readView) position() historyPosition {
	p := historyPosition{era: v.rep.Membership().Era, Position: v.statePos}
	if past := confstate.ReadEndedEras(v.state.Reader); len(past) > 0 {
		p.eraFirstTerm = past[len(past)-1].NextEraFirstTerm
	}
	if last := v.rep.lastWrite.Load(); last != nil {
		p.lastWrite = *last
	}
	return p
}

// toDecodedToken returns a decoded read token that covers everything that the view shows. If that
// does not fit in a token, the boot ID stands for the writes in the outbox.
func (v readView) toDecodedToken() decodedReadToken {
	e := decodedReadToken{space: v.rep.Shard, position: v.position(), uncommittedWrites: v.uncommitted}
	if !e.fitsInToken() {
		e.uncommittedWrites, e.outboxBootID = v.uncommittedRanges(v.logTail), v.rep.bootID
	}
	return e
}

// uncommittedRanges returns those of the writes that are visible in the view but not in the state.
func (v readView) uncommittedRanges(ws []catalog.Write) []writeRange {
	var ids []catalog.WriteID
	for _, w := range ws {
		// mutant: a mark without the open writes
		if !v.state.IsWriteVisible(w.ID) && v.IsWriteVisible(w.ID) {
			ids = append(ids, w.ID)
		}
	}
	return rangesOf(ids)
}

// checkCovers returns nil if the view shows everything in the scope, and [ErrBehindToken] or
// [ErrTokenLost] otherwise. If missing writes are the only reason for ErrBehindToken, it also
// returns the ranges that contain them. The function has checks a single write.
func (v readView) checkCovers(e decodedReadToken, has func(catalog.View, catalog.WriteID) bool) (lacking []writeRange, _ error) {
	if e.outboxBootID != 0 && e.outboxBootID != v.rep.bootID {
		return nil, ErrTokenLost
	}
	// mutant: Has ignores the index
	if err := v.checkPosition(e.position); err != nil {
		return nil, err
	}
	// mutant: Has ignores the open writes
	for _, s := range e.uncommittedWrites {
		if !v.hasRange(s, has) {
			lacking = append(lacking, s)
		}
	}
	if lacking != nil {
		return lacking, ErrBehindToken
	}
	return nil, nil
}

// hasRange reports whether the view has every write of a range.
func (v readView) hasRange(s writeRange, has func(catalog.View, catalog.WriteID) bool) bool {
	if slices.ContainsFunc(v.uncommitted, func(o writeRange) bool { return o.writer == s.writer && o.first <= s.first && s.last <= o.last }) {
		return true
	}
	id := v.writeIDOf(s.writer, s.first)
	id.Seq = max(id.Seq, min(v.DedupFloor(id), s.last))
	for id.Seq < s.last && has(v.View, id) {
		id.Seq++
	}
	return has(v.View, id)
}

// checkStillCovers is like checkCovers for a scope that was shown or guaranteed here a moment ago.
// A write counts whatever its outcome was.
func (v readView) checkStillCovers(e decodedReadToken) error {
	_, err := v.checkCovers(e, catalog.View.IsCommitted)
	return err
}

// hasRegressed reports whether the view lacks something that this box has shown. Data from a
// history that was not continued does not count as lacking, because what only a branch has is put
// in the outbox before its replica ends.
func (v readView) hasRegressed(e decodedReadToken) bool {
	return !e.isEmpty() && (v.rep.isSalvagedState() || errors.Is(v.checkStillCovers(e), ErrBehindToken))
}

// writeIDOf returns the full ID of a write. The ID has no box if no write of that box has an
// outcome in this view.
func (v readView) writeIDOf(by writerID, seq uint64) catalog.WriteID {
	for _, box := range v.WriterBoxes() {
		if boxIDHashPrefixOf(box) == by.boxIDHashPrefix {
			return catalog.WriteID{Box: box, Incarnation: by.incarnation, Seq: seq}
		}
	}
	return catalog.WriteID{Seq: seq}
}

// checkPosition returns nil if the visible history passes through the position p.
func (v readView) checkPosition(p historyPosition) (err error) {
	switch local := v.position(); {
	case p.Index == 0:
		return nil
	case p.era > local.era:
		return ErrBehindToken
	case p.era < local.era:
		err = v.checkEarlierEra(p)
	case p.eraFirstTerm != local.eraFirstTerm:
		return ErrTokenLost
	default:
		err = v.checkEntry(p.Position)
	}
	if err != nil {
		return err
	}
	return v.checkLastWrite(p.lastWrite)
}

// checkEarlierEra checks a position from an earlier era against the point at which that era ended
// for this state.
func (v readView) checkEarlierEra(p historyPosition) error {
	var eraFirstTerm uint64
	for _, past := range confstate.ReadEndedEras(v.state.Reader) {
		// mutant: a later era has all of an earlier one
		if past.Era == p.era && eraFirstTerm == p.eraFirstTerm && p.Index <= past.LastIndex && p.Term <= past.LastTerm {
			return nil
		}
		eraFirstTerm = past.NextEraFirstTerm
	}
	return ErrTokenLost
}

// checkEntry checks a committed entry from the state's own era.
func (v readView) checkEntry(p entry.Position) error {
	term := v.rep.termInLog(p.Index)
	switch {
	case p.Index == v.statePos.Index:
		term = v.statePos.Term
	case p.Index < v.statePos.Index:
	case p.Index <= v.logTailEnd.Index && term == p.Term && v.rep.termInLog(v.logTailEnd.Index) == v.logTailEnd.Term:
		return nil
	case p.Term < v.statePos.Term: // a later leader has committed less
		return ErrTokenLost
	default:
		return ErrBehindToken
	}
	if term != 0 && term != p.Term || p.Term > v.statePos.Term {
		return ErrTokenLost
	}
	return nil
}

// checkLastWrite returns nil if the write has the same index in the local history, as far as the
// state remembers.
func (v readView) checkLastWrite(w lastWriteRef) error {
	// mutant: a mark is a term and an index
	if w.index == 0 {
		return nil
	}
	id := v.writeIDOf(w.writer, w.seq)
	out, remembered := v.state.Outcome(id)
	switch {
	case w.index > v.statePos.Index && !v.IsCommitted(id):
		return ErrBehindToken
	case w.index <= v.statePos.Index && (remembered && out.Index != w.index || !v.state.IsCommitted(id)):
		return ErrTokenLost
	}
	return nil
}

// termInLog returns the term of an entry, or zero if the log does not have that entry.
func (r *replica) termInLog(index uint64) uint64 {
	if r.Log == nil || r.isLogLost() {
		return 0
	}
	term, _ := r.Log.Term(index)
	return term
}

// isSalvagedState reports whether r is a salvaged state, which may have gaps anywhere.
func (r *replica) isSalvagedState() bool {
	held := r.replicas.get(r.Shard)
	return held != nil && held.salvagedState == r
}

// loadLastWrite initializes lastWriteRef from a state that was just opened or installed.
func (r *replica) loadLastWrite(rd kv.Reader) {
	id, index := catalog.View{Reader: rd}.LastSuccessfulWrite()
	r.lastWrite.Store(&lastWriteRef{writerIDOf(id), id.Seq, index})
}

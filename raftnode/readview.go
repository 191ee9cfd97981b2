package raftnode

import (
	"errors"
	"slices"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// readView is what a replica shows a reader at one moment. It is good while its state is viewed.
type readView struct {
	catalog.View // the state with the writes on top
	pendingLayers
	rep           *replica
	state         catalog.View
	statePos      entry.Position // of the state
	uncommitted   []writeRange   // the writes on top that show
	pendingDigest catalog.Digest // of the writes on top, for readers at this box
}

// pendingLayers is what readers see above a state, in this order.
type pendingLayers struct {
	logTail      []catalog.Write // of the log
	logTailEnd   entry.Position  // up to where that is shown; zero: not known
	outboxWrites []catalog.Write // in outboxes
}

func (l pendingLayers) writes() []catalog.Write {
	if len(l.logTail) == 0 {
		return l.outboxWrites
	}
	return slices.Concat(l.logTail, l.outboxWrites)
}

// position returns where the state is. Its last write may be one that was applied since.
func (v readView) position() historyPosition {
	p := historyPosition{era: v.rep.Members().Era, Position: v.statePos}
	if past := confstate.ReadEndedEras(v.state.Reader); len(past) > 0 {
		p.eraFirstTerm = past[len(past)-1].NextEraFirstTerm
	}
	if last := v.rep.lastWrite.Load(); last != nil {
		p.lastWrite = *last
	}
	return p
}

// scope returns all that the sight shows. Where that is too much for a mark, the boot number stands for the outbox.
func (v readView) scope() readScope {
	e := readScope{space: v.rep.Shard, position: v.position(), uncommitted: v.uncommitted}
	if !e.fitsInToken() {
		e.uncommitted, e.outboxBootID = v.uncommittedRanges(v.logTail), v.rep.bootID
	}
	return e
}

// uncommittedRanges returns those of some writes that show above the state.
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

// checkCovers returns nil if the sight shows all of an extent, else ErrBehindToken or ErrTokenLost. With ErrBehindToken come the
// spans of which it lacks a write, if that is all. has judges one write.
func (v readView) checkCovers(e readScope, has func(catalog.View, catalog.WriteID) bool) (lacking []writeRange, _ error) {
	if e.outboxBootID != 0 && e.outboxBootID != v.rep.bootID {
		return nil, ErrTokenLost
	}
	// mutant: Has ignores the index
	if err := v.checkPosition(e.position); err != nil {
		return nil, err
	}
	// mutant: Has ignores the open writes
	for _, s := range e.uncommitted {
		if !v.hasRange(s, has) {
			lacking = append(lacking, s)
		}
	}
	if lacking != nil {
		return lacking, ErrBehindToken
	}
	return nil, nil
}

// hasRange reports whether the sight has every write of a span.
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

// checkStillCovers is covers for what was shown or vouched for here a moment ago. A write counts, however it was decided.
func (v readView) checkStillCovers(e readScope) error {
	_, err := v.checkCovers(e, catalog.View.IsCommitted)
	return err
}

// hasRegressed reports whether the sight lacks something of what this box has shown. Where that was of a history which
// does not go on, it does not: what only a branch has is in the outbox before its replica ends.
func (v readView) hasRegressed(e readScope) bool {
	return !e.isEmpty() && (v.rep.isSalvagedState() || errors.Is(v.checkStillCovers(e), ErrBehindToken))
}

// writeIDOf returns the ID of a write. It has no box if nothing of that box is decided in this sight.
func (v readView) writeIDOf(by writerID, seq uint64) catalog.WriteID {
	for _, box := range v.WriterBoxes() {
		if boxTagOf(box) == by.boxTag {
			return catalog.WriteID{Box: box, Incarnation: by.incarnation, Seq: seq}
		}
	}
	return catalog.WriteID{Seq: seq}
}

// checkPosition returns nil if the history that is shown goes through a point.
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

// checkEarlierEra judges a point of an earlier era by where that ended for this state.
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

// checkEntry judges a committed entry of the state's own era.
func (v readView) checkEntry(p entry.Position) error {
	term := v.rep.termInLog(p.Index)
	switch {
	case p.Index == v.statePos.Index:
		term = v.statePos.Term
	case p.Index < v.statePos.Index:
	case p.Index <= v.logTailEnd.Index && term == p.Term && v.rep.termInLog(v.logTailEnd.Index) == v.logTailEnd.Term:
		return nil
	case p.Term < v.statePos.Term: // a later leader has decided less
		return ErrTokenLost
	default:
		return ErrBehindToken
	}
	if term != 0 && term != p.Term || p.Term > v.statePos.Term {
		return ErrTokenLost
	}
	return nil
}

// checkLastWrite returns nil if a write has the same place here, as far as that is remembered.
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

// termInLog returns the term of an entry, zero where the log does not have it.
func (r *replica) termInLog(index uint64) uint64 {
	if r.Log == nil || r.isLogLost() {
		return 0
	}
	term, _ := r.Log.Term(index)
	return term
}

// isSalvagedState reports whether this is a stand-in, which may have holes anywhere.
func (r *replica) isSalvagedState() bool {
	held := r.replicas.get(r.Shard)
	return held != nil && held.salvagedState == r
}

// loadLastWrite is for a state that is new here.
func (r *replica) loadLastWrite(rd kv.Reader) {
	id, index := catalog.View{Reader: rd}.LastSuccessfulWrite()
	r.lastWrite.Store(&lastWriteRef{writerIDOf(id), id.Seq, index})
}

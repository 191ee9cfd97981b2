package raftnode

import (
	"errors"
	"slices"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// sight is what a replica shows a reader at one moment. It is good while its state is viewed.
type sight struct {
	catalog.View // the state with the writes on top
	layers
	rep    *replica
	state  catalog.View
	at     entry.Position // of the state
	open   []span         // the writes on top that show
	digest catalog.Digest // of the writes on top, for readers at this box
}

// layers is what readers see above a state, in this order.
type layers struct {
	tail    []catalog.Write // of the log
	tailEnd entry.Position  // up to where that is shown; zero: not known
	kept    []catalog.Write // in outboxes
}

func (l layers) writes() []catalog.Write {
	if len(l.tail) == 0 {
		return l.kept
	}
	return slices.Concat(l.tail, l.kept)
}

// point returns where the state is. Its last write may be one that was applied since.
func (v sight) point() point {
	p := point{era: v.rep.Members().Era, Position: v.at}
	if past := confstate.PastOf(v.state.Reader); len(past) > 0 {
		p.begun = past[len(past)-1].Next
	}
	if last := v.rep.lastWrite.Load(); last != nil {
		p.last = *last
	}
	return p
}

// extent returns all that the sight shows. Where that is too much for a mark, the boot number stands for the outbox.
func (v sight) extent() extent {
	e := extent{space: v.rep.Shard, at: v.point(), open: v.open}
	if !e.fits() {
		e.open, e.only = v.openOf(v.tail), v.rep.boot
	}
	return e
}

// openOf returns those of some writes that show above the state.
func (v sight) openOf(ws []catalog.Write) []span {
	var ids []catalog.WriteID
	for _, w := range ws {
		// mutant: a mark without the open writes
		if !v.state.Shows(w.ID) && v.Shows(w.ID) {
			ids = append(ids, w.ID)
		}
	}
	return spansOf(ids)
}

// covers returns nil if the sight shows all of an extent, else ErrBehind or ErrMarkLost. With ErrBehind come the
// spans of which it lacks a write, if that is all. has judges one write.
func (v sight) covers(e extent, has func(catalog.View, catalog.WriteID) bool) (lacking []span, _ error) {
	if e.only != 0 && e.only != v.rep.boot {
		return nil, ErrMarkLost
	}
	// mutant: Has ignores the index
	if err := v.reaches(e.at); err != nil {
		return nil, err
	}
	// mutant: Has ignores the open writes
	for _, s := range e.open {
		if !v.holds(s, has) {
			lacking = append(lacking, s)
		}
	}
	if lacking != nil {
		return lacking, ErrBehind
	}
	return nil, nil
}

// holds reports whether the sight has every write of a span.
func (v sight) holds(s span, has func(catalog.View, catalog.WriteID) bool) bool {
	if slices.ContainsFunc(v.open, func(o span) bool { return o.by == s.by && o.first <= s.first && s.last <= o.last }) {
		return true
	}
	id := v.idOf(s.by, s.first)
	id.Seq = max(id.Seq, min(v.Floor(id), s.last))
	for id.Seq < s.last && has(v.View, id) {
		id.Seq++
	}
	return has(v.View, id)
}

// keeps is covers for what was shown or vouched for here a moment ago. A write counts, however it was decided.
func (v sight) keeps(e extent) error {
	_, err := v.covers(e, catalog.View.Decided)
	return err
}

// fellBehind reports whether the sight lacks something of what this box has shown. Where that was of a history which
// does not go on, it does not: what only a branch has is in the outbox before its replica ends.
func (v sight) fellBehind(e extent) bool {
	return !e.empty() && (v.rep.standsIn() || errors.Is(v.keeps(e), ErrBehind))
}

// idOf returns the ID of a write. It has no box if nothing of that box is decided in this sight.
func (v sight) idOf(by writer, seq uint64) catalog.WriteID {
	for _, box := range v.Writers() {
		if tagOf(box) == by.box {
			return catalog.WriteID{Box: box, Inc: by.inc, Seq: seq}
		}
	}
	return catalog.WriteID{Seq: seq}
}

// reaches returns nil if the history that is shown goes through a point.
func (v sight) reaches(p point) (err error) {
	switch here := v.point(); {
	case p.Index == 0:
		return nil
	case p.era > here.era:
		return ErrBehind
	case p.era < here.era:
		err = v.inherits(p)
	case p.begun != here.begun:
		return ErrMarkLost
	default:
		err = v.passes(p.Position)
	}
	if err != nil {
		return err
	}
	return v.carriedOut(p.last)
}

// inherits judges a point of an earlier era by where that ended for this state.
func (v sight) inherits(p point) error {
	var begun uint64
	for _, past := range confstate.PastOf(v.state.Reader) {
		// mutant: a later era has all of an earlier one
		if past.Era == p.era && begun == p.begun && p.Index <= past.Index && p.Term <= past.Term {
			return nil
		}
		begun = past.Next
	}
	return ErrMarkLost
}

// passes judges a committed entry of the state's own era.
func (v sight) passes(p entry.Position) error {
	term := v.rep.termInLog(p.Index)
	switch {
	case p.Index == v.at.Index:
		term = v.at.Term
	case p.Index < v.at.Index:
	case p.Index <= v.tailEnd.Index && term == p.Term && v.rep.termInLog(v.tailEnd.Index) == v.tailEnd.Term:
		return nil
	case p.Term < v.at.Term: // a later leader has decided less
		return ErrMarkLost
	default:
		return ErrBehind
	}
	if term != 0 && term != p.Term || p.Term > v.at.Term {
		return ErrMarkLost
	}
	return nil
}

// carriedOut returns nil if a write has the same place here, as far as that is remembered.
func (v sight) carriedOut(w lastWrite) error {
	// mutant: a mark is a term and an index
	if w.index == 0 {
		return nil
	}
	id := v.idOf(w.by, w.seq)
	out, remembered := v.state.Outcome(id)
	switch {
	case w.index > v.at.Index && !v.Decided(id):
		return ErrBehind
	case w.index <= v.at.Index && (remembered && out.Index != w.index || !v.state.Decided(id)):
		return ErrMarkLost
	}
	return nil
}

// termInLog returns the term of an entry, zero where the log does not have it.
func (r *replica) termInLog(index uint64) uint64 {
	if r.Log == nil || r.lacksLog() {
		return 0
	}
	term, _ := r.Log.Term(index)
	return term
}

// standsIn reports whether this is a stand-in, which may have holes anywhere.
func (r *replica) standsIn() bool {
	held := r.replicas.get(r.Shard)
	return held != nil && held.standIn == r
}

// findLastWrite is for a state that is new here.
func (r *replica) findLastWrite(rd kv.Reader) {
	id, index := catalog.View{Reader: rd}.LastDone()
	r.lastWrite.Store(&lastWrite{writerOf(id), id.Seq, index})
}

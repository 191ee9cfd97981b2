package raftnode

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/raftnode/catalog"
	"redhen/raftnode/directory"
	"redhen/raftnode/entry"
	"redhen/raftnode/kv"
)

// A write that is answered before it is decided is promised: what it makes stays in sight, whatever
// the log puts in front of it. While the box runs it knows whom it answered. The journal is written before
// the answer, and so says it of every write that would get a yes.

// at returns the write as it is shown and offered at a level. It is called with Space.mu held.
func (p *pending) at(level uint64) catalog.Write {
	w := p.write
	// mutant: forget what was promised
	w.Promised = p.promised
	return w.For(level)
}

// offered returns the write as it is offered now.
func (s *Space) offered(p *pending) catalog.Write {
	level, apart := s.level(), s.apart()
	s.mu.Lock()
	defer s.mu.Unlock()
	w := p.at(level)
	if k := w.Op.Kind; apart && !p.insists && (k == catalog.Move || k == catalog.Remove) {
		w.Promised = true // its yes is about to be given, and no second offer mends what the first has done
	}
	return w.For(level)
}

// promise notes that a write is answered with yes. It is false when raft has refused it meanwhile.
func (s *Space) promise(p *pending) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.promised, s.seeing = !p.status.Refused(), nil
	return p.promised
}

// takes reports whether an outcome is the last word on a write. A refusal is not, for one that
// was promised while it stood in a log already: offered again, it is brought into sight.
func (s *Space) takes(p *pending, out catalog.Outcome) bool {
	if out.Status.Refused() && s.level() < 2 && s.binds(p) { // the circle may have risen while this box was away
		ctx, end := context.WithTimeout(s.n.life, attemptFor)
		defer end()
		_ = s.n.barrier(ctx, ident.CircleShard) // without an answer, see makesGood
	}
	level := s.level()
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := p.at(level); out.Status.Refused() && w.Binding() {
		return false
	}
	p.status = out.Status
	return true
}

// makesGood keeps a promise by the means of level 1, which refuses a Put all the same: it restores the bytes, and
// puts that result in the place of the refusal. It is false while that is not decided.
func (s *Space) makesGood(ctx context.Context, p *pending, res *entry.Result) bool {
	// mutant: no promises at level 1
	if !res.Write.Status.Refused() || res.Write.Node == catalog.Root || !s.binds(p) {
		return true
	}
	w := catalog.Write{
		ID: p.write.ID, Author: p.write.Author, Time: p.write.Time, Where: p.write.Where,
		Op: catalog.Op{Kind: catalog.Restore, Node: res.Write.Node},
	}
	w.ID.Inc ^= 1 << 62 // an ID that follows from the write's: once, however often that comes back
	restored, err := s.offer(ctx, w.For(s.level()))
	if err != nil || restored.Again() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	*res, p.status = restored, restored.Write.Status
	return true
}

// tellFate has the diary tell the author when a yes did not come true as it was meant.
func (s *Space) tellFate(p *pending, out catalog.Outcome) {
	s.mu.Lock()
	w := p.at(catalog.Level)
	s.mu.Unlock()
	switch op := w.Op; {
	case !w.Promised || w.Author == "" || s.n.removed(s.id):
	case out.Status == catalog.Beside:
		s.n.room.untold.add(tiding{directory.KeptBeside, w.Author}, s.pathOf(out.Dir, out.Name))
	case out.Status.Refused() && (op.Kind == catalog.Move || op.Kind == catalog.Remove || op.Kind == catalog.Put && w.Binding()):
		s.n.room.untold.add(tiding{directory.NotDone, w.Author}, s.pathOf(op.Dir, cmp.Or(op.Name, op.ToName)))
	}
}

// pathOf returns a name with its folders, as far as they are known here.
func (s *Space) pathOf(dir catalog.NodeID, name string) string {
	var folders string
	if rep := s.here(); rep != nil {
		_ = viewWith(rep, nil, func(v catalog.View) error { // the name alone will do
			folders, _ = v.Path(dir)
			return nil
		})
	}
	return strings.TrimLeft(folders+"/"+name, "/")
}

// movesBefore returns the unsettled moves before a write that may take a directory away. Any of them may bring
// something out of it, from any depth, and After has no room for all.
func (s *Space) movesBefore(p *pending) (ids []catalog.WriteID) {
	w := &p.write
	if w.Op.Saw == 0 && (w.Level != 0 || w.Op.Kind != catalog.Remove) { // level 1 does not say what it removes
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range s.pending[:max(slices.Index(s.pending, p), 0)] {
		earlier := q.write.Time <= w.Time // after a start the list may be out of order, and no two must wait for each other
		if q.write.ID.Inc == w.ID.Inc {
			earlier = q.write.ID.Seq < w.ID.Seq
		}
		if q.write.Op.Kind == catalog.Move && earlier {
			ids = append(ids, q.write.ID)
		}
	}
	return ids
}

// saw returns catalog.Op.Saw by what readers see here.
func (s *Space) saw(rep *replica, op catalog.Op) (saw uint64) {
	if op.Kind == catalog.Remove || op.Overwrite {
		_ = s.view(rep, func(v catalog.View) error { // what cannot be read holds nothing up
			saw = v.Saw(op, s.n.cfg.Box)
			return nil
		})
	}
	return saw
}

func (s *Space) binds(p *pending) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := p.at(catalog.Level)
	return w.Binding()
}

// forJournal returns writes as the journal keeps them.
func (s *Space) forJournal(fresh []*pending) []catalog.Write {
	level := s.level()
	foreseen := s.foresee(fresh)
	s.mu.Lock()
	defer s.mu.Unlock()
	ws := make([]catalog.Write, len(fresh))
	for i, p := range fresh {
		w := p.write
		if p.status != 0 {
			foreseen[i] = p.status
		}
		if p.refusal = 0; foreseen[i].Refused() && !p.promised {
			p.refusal = foreseen[i]
		}
		w.Promised = p.promised || p.refusal == 0 && !p.insists
		ws[i] = w.For(level)
	}
	return ws
}

// foresee tells of each write what the state that readers see here would make of it; zero where that cannot be read.
func (s *Space) foresee(ps []*pending) []catalog.Status {
	foreseen := make([]catalog.Status, len(ps))
	if rep := s.serving(); rep != nil {
		_ = s.view(rep, func(v catalog.View) error {
			layer := kv.NewLayer(v.Reader)
			for i, p := range ps {
				out, _ := catalog.Apply(layer, 0, p.write, nil)
				foreseen[i] = out.Status
			}
			return nil
		})
	}
	return foreseen
}

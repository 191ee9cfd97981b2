package raftnode

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/catalog"
	"redhen/raftnode/kv"
)

// A write that is answered before it is decided is promised: what it makes stays in sight, whatever
// the log puts in front of it. While the box runs it knows whom it answered. The journal is written before
// the answer, and so says it of every write that would get a yes.

// at returns the write as it is shown and offered at a level. It is called with Space.mu held.
func (p *pending) at(level uint64) catalog.Write {
	w := p.write
	w.Promised = p.promised
	return w.For(level)
}

// offered returns the write as it is offered now.
func (s *Space) offered(p *pending) catalog.Write {
	level := s.level()
	s.mu.Lock()
	defer s.mu.Unlock()
	return p.at(level)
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
		_ = s.n.barrier(ctx, ident.CircleShard) // without an answer it has not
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

func (s *Space) binds(p *pending) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := p.at(catalog.Level)
	return w.Binding()
}

// forJournal returns writes as the journal keeps them.
func (s *Space) forJournal(fresh []*pending) []catalog.Write {
	level := s.level()
	refused := s.refusedHere(fresh)
	s.mu.Lock()
	defer s.mu.Unlock()
	ws := make([]catalog.Write, len(fresh))
	for i, p := range fresh {
		w := p.write
		if p.status != 0 {
			refused[i] = p.status.Refused()
		}
		w.Promised = p.promised || !refused[i] && !p.insists
		ws[i] = w.For(level)
	}
	return ws
}

// refusedHere tells of each write whether the state that readers see here would refuse it.
func (s *Space) refusedHere(ps []*pending) []bool {
	refused := make([]bool, len(ps))
	rep := s.serving()
	if rep == nil {
		return refused
	}
	_ = s.view(rep, func(v catalog.View) error { // what cannot be read refuses nothing
		layer := kv.NewLayer(v.Reader)
		for i, p := range ps {
			out, err := catalog.Apply(layer, 0, p.write, nil)
			refused[i] = err == nil && out.Status.Refused()
		}
		return nil
	})
	return refused
}

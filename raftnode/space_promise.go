package raftnode

import (
	"cmp"
	"context"
	"strings"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/outbox"
	"redhen/raftnode/storage/kv"
)

// A write that was answered before it was decided is promised (package outbox). Here the promise is kept, and its author
// is told where it did not come true as it was meant.

// takes reports whether an outcome is the last word on a write.
func (s *Space) takes(p *outbox.Write, out catalog.Outcome) bool {
	if out.Status.Refused() && s.level() < 2 && binds(p) { // the circle may have risen while this box was away
		ctx, end := context.WithTimeout(s.lifetime, attemptFor)
		defer end()
		_ = s.loop.barrier(ctx, ident.CircleShard) // without an answer, see makesGood
	}
	return p.Decide(out.Status)
}

// makesGood keeps a promise by the means of level 1, which refuses a Put all the same: it restores the bytes, and
// puts that result in the place of the refusal. It is false while that is not decided.
func (s *Space) makesGood(ctx context.Context, p *outbox.Write, res *entry.Result) bool {
	// mutant: no promises at level 1
	if !res.Write.Status.Refused() || res.Write.Node == catalog.Root || !binds(p) {
		return true
	}
	w := catalog.Write{ // under an ID that follows from the write's: once, however often that comes back
		ID: p.ID.Restoring(), Author: p.Author, Time: p.Time, Where: p.Where,
		Op: catalog.Op{Kind: catalog.Restore, Node: res.Write.Node},
	}
	restored, err := s.offer(ctx, w.For(s.level()))
	if err != nil || restored.Again() {
		return false
	}
	*res = restored
	return true
}

// tellFate has the diary tell the author when a yes did not come true as it was meant.
func (s *Space) tellFate(p *outbox.Write, out catalog.Outcome) {
	w := p.At(catalog.Level, false)
	switch op := w.Op; {
	case !w.Promised || w.Author == "" || s.circle.removed(s.id):
	case out.Status == catalog.Beside:
		s.diary.untold.add(tiding{circlestate.KeptBeside, w.Author}, s.pathOf(out.Dir, out.Name))
	case out.Status.Refused() && (op.Kind == catalog.Move || op.Kind == catalog.Remove || op.Kind == catalog.Put && w.Binding()):
		s.diary.untold.add(tiding{circlestate.NotDone, w.Author}, s.pathOf(op.Dir, cmp.Or(op.Name, op.ToName)))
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

// saw returns catalog.Op.Saw by what readers see here.
func (s *Space) saw(rep *replica, op catalog.Op) (saw uint64) {
	if op.Kind == catalog.Remove || op.Overwrite {
		_ = s.view(rep, func(v catalog.View) error { // what cannot be read holds nothing up
			saw = v.Saw(op, s.cfg.Box)
			return nil
		})
	}
	return saw
}

// binds reports whether a write was promised, and makes something.
func binds(p *outbox.Write) bool {
	w := p.At(catalog.Level, false)
	return w.Binding()
}

// foresee tells of each write what the state that readers see here would make of it; zero where that cannot be read.
func (s *Space) foresee(ws []catalog.Write) []catalog.Status {
	foreseen := make([]catalog.Status, len(ws))
	if rep := s.serving(); rep != nil {
		_ = s.view(rep, func(v catalog.View) error {
			layer := kv.NewLayer(v.Reader)
			for i, w := range ws {
				out, _ := catalog.Apply(layer, 0, w, nil)
				foreseen[i] = out.Status
			}
			return nil
		})
	}
	return foreseen
}

package raftnode

import (
	"fmt"
	"slices"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// overlay is what readers here see above a replica's state: the writes of this box
// that the state may not have yet, applied once and kept until something changes. Its
// methods are safe for concurrent use.
type overlay struct {
	mu       sync.Mutex // guards what follows
	rep      *replica
	applied  uint64          // the state's, when it was made
	writes   []catalog.Write // applied in this order
	layer    *kv.Layer       // its base is read only while it is made
	digest   catalog.Digest  // of the writes
	open     []span          // sight.open
	resolved bool            // every write found what it builds on
}

// show applies the layers of a sight. What was made before is used as far as it goes: while the other houses are
// away, one more write costs one more step.
func (c *overlay) show(v *sight) error {
	r, ws := v.state.Reader, v.writes()
	if len(ws) == 0 {
		c.forget()
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.begins(v.rep, v.at.Index, ws) {
		c.rep, c.applied, c.writes, c.layer, c.resolved = v.rep, v.at.Index, nil, kv.NewLayer(r), true
		c.digest, c.open = catalog.Digest{}, nil
	}
	if more := ws[len(c.writes):]; len(more) > 0 {
		layer := c.layer.Over(r)
		left, err := applyAbove(layer, c.applied+uint64(len(c.writes)), more)
		if err != nil {
			c.layer, c.resolved = nil, false
			return err
		}
		for _, w := range more {
			c.digest = c.digest.And(fmt.Append(nil, w.ID, w.Level))
		}
		v.Reader = layer
		c.writes, c.resolved, c.layer, c.open = ws, left == 0, layer, united(c.open, v.openOf(more))
	}
	v.Reader, v.digest, v.open = c.layer.Over(r), c.digest, c.open // its own copy: others read it, too
	return nil
}

// forget frees what was made.
func (c *overlay) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.layer, c.writes = nil, nil
}

// begins reports whether ws go on where the layer ends, above the same state.
func (c *overlay) begins(rep *replica, applied uint64, ws []catalog.Write) bool {
	if c.layer == nil || c.rep != rep || c.applied != applied || len(ws) < len(c.writes) ||
		len(ws) > len(c.writes) && !c.resolved {
		return false
	}
	if len(c.writes) == 0 || &ws[0] == &c.writes[0] {
		return true
	}
	return slices.EqualFunc(c.writes, ws[:len(c.writes)], func(a, b catalog.Write) bool { return a.ID == b.ID && a.Level == b.Level })
}

// view shows the state here with this box's unsettled writes on top, each once.
func (s *Space) view(rep *replica, fn func(catalog.View) error) error {
	return s.sight(rep, func(v sight) error { return fn(v.View) })
}

// sight is view that tells what that is made of.
func (s *Space) sight(rep *replica, fn func(sight) error) error {
	above := s.above(rep)
	return rep.State.ViewEntry(func(r kv.Reader, index, term uint64) error {
		v := above.over(rep, r, index, term)
		if err := s.overlay.show(&v); err != nil {
			return err
		}
		return fn(v)
	})
}

// over returns the sight of a state, to which the layers have yet to be applied.
func (l layers) over(rep *replica, r kv.Reader, index, term uint64) sight {
	state := catalog.View{Reader: r}
	return sight{View: state, layers: l, rep: rep, state: state, at: entry.Position{Term: term, Index: index}}
}

// above returns what readers here see above the state of a replica: what this box keeps, and while the space is apart
// all that the log has, too. A part of that was decided, and answered as kept in two houses; which, only a box knows that is away.
func (s *Space) above(rep *replica) layers {
	l := layers{kept: s.out.Visible()}
	switch {
	case rep.lacksLog():
		l.tail = rep.readableTail()
	case rep.apart():
		l.tail, l.tailEnd = rep.undecided()
	default:
		l.tail, l.tailEnd = rep.stillShown()
	}
	return l
}

// viewWith shows the state of a replica with writes on top that it may not have yet.
func viewWith(rep *replica, ws []catalog.Write, fn func(catalog.View) error) error {
	return rep.State.ViewAt(func(r kv.Reader, applied uint64) error {
		layer := kv.NewLayer(r)
		if _, err := applyAbove(layer, applied, ws); err != nil {
			return err
		}
		return fn(catalog.View{Reader: layer})
	})
}

// applyAbove applies writes to a layer. One that builds on another which comes later
// in the list, as may be after a restart, is tried again behind it. It returns how
// many found nothing to build on.
func applyAbove(layer *kv.Layer, index uint64, ws []catalog.Write) (left int, err error) {
	for progress := true; progress && len(ws) > 0; {
		var again []catalog.Write
		for _, w := range ws {
			index++
			out, err := catalog.Apply(layer, index, w, nil)
			if err != nil {
				return 0, err
			}
			if out.Status == catalog.Unresolved {
				again = append(again, w)
			}
		}
		progress = len(again) < len(ws)
		ws = again
	}
	return len(ws), nil
}

// stillShown returns what undecided returned last until the state here has decided all of it: whoever has seen a file
// is not to miss it while the others come back, and the line, perhaps, goes again.
//
// Its last entry is decided when the state has it, or one of a later term: that leader had it in its log, or never will.
func (r *replica) stillShown() ([]catalog.Write, entry.Position) {
	r.shownTail.Lock()
	defer r.shownTail.Unlock()
	if index, term := r.State.Applied(); index >= r.shownTail.end.Index || term > r.shownTail.end.Term {
		r.shownTail.end, r.shownTail.writes = entry.Position{}, nil
	}
	return r.shownTail.writes, r.shownTail.end
}

// undecided returns the writes that the log has beyond the state, with room for no more, and where it ends.
func (r *replica) undecided() ([]catalog.Write, entry.Position) {
	end, applied := r.LogEnd(), r.Applied()
	if end.Index <= applied {
		return nil, entry.Position{}
	}
	r.shownTail.Lock()
	defer r.shownTail.Unlock()
	if r.shownTail.end != end || r.shownTail.applied != applied {
		ws, err := r.tailWrites()
		if err != nil {
			r.log.Warn("read the end of the log", "shard", r.Shard, "err", err)
			return nil, entry.Position{}
		}
		for i := range ws {
			ws[i].Floor = 0 // it would hide what this box keeps, which comes behind
		}
		r.shownTail.end, r.shownTail.applied, r.shownTail.writes = end, applied, slices.Clip(ws)
	}
	return r.shownTail.writes, r.shownTail.end
}

// ownTail returns the writes of this box that its log has beyond the state.
func (r *replica) ownTail() ([]catalog.Write, error) {
	ws, err := r.tailWrites()
	return slices.DeleteFunc(ws, func(w catalog.Write) bool { return w.ID.Box != r.cfg.Box }), err
}

// tailWrites returns the writes that the log has beyond the state, in their order.
func (r *replica) tailWrites() (ws []catalog.Write, err error) {
	err = r.Tail(func(e *pb.Entry) error {
		if w, ok := entry.WriteOf(e); ok {
			ws = append(ws, w)
		}
		return nil
	})
	return ws, err
}

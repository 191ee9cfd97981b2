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

// writeOverlay is what readers here see above a replica's state: the writes of this box
// that the state may not have yet, applied once and kept until something changes. Its
// methods are safe for concurrent use.
type writeOverlay struct {
	mu              sync.Mutex // guards what follows
	rep             *replica
	applied         uint64          // the state's, when it was made
	writes          []catalog.Write // applied in this order
	layer           *kv.Layer       // its base is read only while it is made
	digest          catalog.Digest  // of the writes
	uncommitted     []writeRange    // sight.open
	dependenciesMet bool            // every write found what it builds on
}

// applyTo applies the layers of a sight. What was made before is used as far as it goes: while the other houses are
// away, one more write costs one more step.
func (c *writeOverlay) applyTo(v *readView) error {
	r, ws := v.state.Reader, v.writes()
	if len(ws) == 0 {
		c.reset()
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.canExtend(v.rep, v.statePos.Index, ws) {
		c.rep, c.applied, c.writes, c.layer, c.dependenciesMet = v.rep, v.statePos.Index, nil, kv.NewLayer(r), true
		c.digest, c.uncommitted = catalog.Digest{}, nil
	}
	if more := ws[len(c.writes):]; len(more) > 0 {
		layer := c.layer.WithBase(r)
		unresolved, err := applyToLayer(layer, c.applied+uint64(len(c.writes)), more)
		if err != nil {
			c.layer, c.dependenciesMet = nil, false
			return err
		}
		for _, w := range more {
			c.digest = c.digest.Extend(fmt.Append(nil, w.ID, w.Level))
		}
		v.Reader = layer
		c.writes, c.dependenciesMet, c.layer, c.uncommitted = ws, unresolved == 0, layer, mergeRanges(c.uncommitted, v.uncommittedRanges(more))
	}
	v.Reader, v.pendingDigest, v.uncommitted = c.layer.WithBase(r), c.digest, c.uncommitted // its own copy: others read it, too
	return nil
}

// reset frees what was made.
func (c *writeOverlay) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.layer, c.writes = nil, nil
}

// canExtend reports whether ws go on where the layer ends, above the same state.
func (c *writeOverlay) canExtend(rep *replica, applied uint64, ws []catalog.Write) bool {
	if c.layer == nil || c.rep != rep || c.applied != applied || len(ws) < len(c.writes) ||
		len(ws) > len(c.writes) && !c.dependenciesMet {
		return false
	}
	if len(c.writes) == 0 || &ws[0] == &c.writes[0] {
		return true
	}
	return slices.EqualFunc(c.writes, ws[:len(c.writes)], func(a, b catalog.Write) bool { return a.ID == b.ID && a.Level == b.Level })
}

// withView shows the state here with this box's unsettled writes on top, each once.
func (s *Space) withView(rep *replica, fn func(catalog.View) error) error {
	return s.withReadView(rep, func(v readView) error { return fn(v.View) })
}

// withReadView is view that tells what that is made of.
func (s *Space) withReadView(rep *replica, fn func(readView) error) error {
	pending := s.pendingLayersOf(rep)
	return rep.State.ViewWithPosition(func(r kv.Reader, index, term uint64) error {
		v := pending.newReadView(rep, r, index, term)
		if err := s.overlay.applyTo(&v); err != nil {
			return err
		}
		return fn(v)
	})
}

// newReadView returns the sight of a state, to which the layers have yet to be applied.
func (l pendingLayers) newReadView(rep *replica, r kv.Reader, index, term uint64) readView {
	state := catalog.View{Reader: r}
	return readView{View: state, pendingLayers: l, rep: rep, state: state, statePos: entry.Position{Term: term, Index: index}}
}

// pendingLayersOf returns what readers here see above the state of a replica: what this box keeps, and while the space is apart
// all that the log has, too. A part of that was decided, and answered as kept in two houses; which, only a box knows that is away.
func (s *Space) pendingLayersOf(rep *replica) pendingLayers {
	l := pendingLayers{outboxWrites: s.outbox.VisibleWrites()}
	switch {
	case rep.isLogLost():
		l.logTail = rep.salvagedLogWrites()
	case rep.isPartitioned():
		l.logTail, l.logTailEnd = rep.unappliedLogWrites()
	default:
		l.logTail, l.logTailEnd = rep.stillVisibleTail()
	}
	return l
}

// viewWithWrites shows the state of a replica with writes on top that it may not have yet.
func viewWithWrites(rep *replica, ws []catalog.Write, fn func(catalog.View) error) error {
	return rep.State.ViewWithIndex(func(r kv.Reader, applied uint64) error {
		layer := kv.NewLayer(r)
		if _, err := applyToLayer(layer, applied, ws); err != nil {
			return err
		}
		return fn(catalog.View{Reader: layer})
	})
}

// applyToLayer applies writes to a layer. One that builds on another which comes later
// in the list, as may be after a restart, is tried again behind it. It returns how
// many found nothing to build on.
func applyToLayer(layer *kv.Layer, index uint64, ws []catalog.Write) (unresolved int, err error) {
	for progress := true; progress && len(ws) > 0; {
		var again []catalog.Write
		for _, w := range ws {
			index++
			out, err := catalog.Apply(layer, index, w, nil)
			if err != nil {
				return 0, err
			}
			if out.Status == catalog.DependencyPending {
				again = append(again, w)
			}
		}
		progress = len(again) < len(ws)
		ws = again
	}
	return len(ws), nil
}

// stillVisibleTail returns what undecided returned last until the state here has decided all of it: whoever has seen a file
// is not to miss it while the others come back, and the line, perhaps, goes again.
//
// Its last entry is decided when the state has it, or one of a later term: that leader had it in its log, or never will.
func (r *replica) stillVisibleTail() ([]catalog.Write, entry.Position) {
	r.visibleTail.Lock()
	defer r.visibleTail.Unlock()
	if index, term := r.State.Applied(); index >= r.visibleTail.end.Index || term > r.visibleTail.end.Term {
		r.visibleTail.end, r.visibleTail.writes = entry.Position{}, nil
	}
	return r.visibleTail.writes, r.visibleTail.end
}

// unappliedLogWrites returns the writes that the log has beyond the state, with room for no more, and where it ends.
func (r *replica) unappliedLogWrites() ([]catalog.Write, entry.Position) {
	end, applied := r.LastLogPosition(), r.AppliedIndex()
	if end.Index <= applied {
		return nil, entry.Position{}
	}
	r.visibleTail.Lock()
	defer r.visibleTail.Unlock()
	if r.visibleTail.end != end || r.visibleTail.applied != applied {
		ws, err := r.readLogTailWrites()
		if err != nil {
			r.log.Warn("read the end of the log", "shard", r.Shard, "err", err)
			return nil, entry.Position{}
		}
		for i := range ws {
			ws[i].DedupFloor = 0 // it would hide what this box keeps, which comes behind
		}
		r.visibleTail.end, r.visibleTail.applied, r.visibleTail.writes = end, applied, slices.Clip(ws)
	}
	return r.visibleTail.writes, r.visibleTail.end
}

// ownLogTailWrites returns the writes of this box that its log has beyond the state.
func (r *replica) ownLogTailWrites() ([]catalog.Write, error) {
	ws, err := r.readLogTailWrites()
	return slices.DeleteFunc(ws, func(w catalog.Write) bool { return w.ID.Box != r.cfg.Box }), err
}

// readLogTailWrites returns the writes that the log has beyond the state, in their order.
func (r *replica) readLogTailWrites() (ws []catalog.Write, err error) {
	err = r.ForEachUnappliedEntry(func(e *pb.Entry) error {
		if w, ok := entry.ExtractWrite(e); ok {
			ws = append(ws, w)
		}
		return nil
	})
	return ws, err
}

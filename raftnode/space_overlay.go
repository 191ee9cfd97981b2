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

// writeOverlay is what local readers see on top of a replica's state: this box's writes that the
// state may not have yet. They are applied once, and the result is cached until something changes.
// Its methods are safe for concurrent use.
type writeOverlay struct {
	mu sync.Mutex // guards the fields below
	// Without deferred files, below has all writes. With them, it has the end of the Raft log and the
	// new directories, and above has the other writes.
	below, above writeLayer
	deferred     deferredOverlay
}

// overlayBase identifies the data to which a part of the overlay was applied.
type overlayBase struct {
	rep           *replica
	appliedIndex  uint64
	pendingDigest catalog.Digest
}

func (v *readView) base() overlayBase { return overlayBase{v.rep, v.statePos.Index, v.pendingDigest} }

// applyTo applies the pending writes of v on top of its state, so that readers of v see them. The
// caller must hold o.mu.
func (o *writeOverlay) applyTo(v *readView) error {
	if len(o.deferred.writes) == 0 {
		o.above = writeLayer{}
		return o.below.applyTo(v, v.writes())
	}
	isMkdir := func(w catalog.Write) bool { return w.Op.Kind == catalog.Mkdir }
	first := slices.Clone(v.logTail)
	for i, w := range v.outboxWrites {
		if isMkdir(w) || i == 0 && v.FormatLevel() < 2 { // the first write to a space raises its level
			first = append(first, w)
		}
	}
	if err := o.below.applyTo(v, first); err != nil {
		return err
	}
	rest := append(o.deferred.applyTo(v), v.outboxWrites...)
	if o.below.dependenciesMet {
		rest = slices.DeleteFunc(rest, isMkdir)
	}
	return o.above.applyTo(v, rest)
}

// reset discards the cached results of writes that may have been rejected.
func (o *writeOverlay) reset() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.below, o.above = writeLayer{}, writeLayer{}
}

// writeLayer caches the result of applying a list of writes.
type writeLayer struct {
	base              overlayBase
	writes            []catalog.Write // applied in this order
	layer             *kv.Layer       // its base is read only while the layer is being built
	digest            catalog.Digest  // digest of base and writes
	uncommittedRanges []writeRange    // the writes of the overlay that the stored state does not show yet; copied to readView.uncommittedWrites
	dependenciesMet   bool            // every write found the writes that it depends on
}

// applyTo applies ws on top of what v shows. It reuses the cached result as far as possible. While
// the other houses are offline and writes pile up, each new write is thus applied without applying
// the earlier ones again.
func (o *writeLayer) applyTo(v *readView, ws []catalog.Write) error {
	r := v.Reader
	if len(ws) == 0 {
		*o = writeLayer{}
		return nil
	}
	if !o.canExtend(v.base(), ws) {
		*o = writeLayer{base: v.base(), layer: kv.NewLayer(r), digest: v.pendingDigest, uncommittedRanges: v.uncommittedWrites, dependenciesMet: true}
	}
	if more := ws[len(o.writes):]; len(more) > 0 {
		layer := o.layer.WithBase(r)
		unresolved, err := applyToLayer(layer, v.rep.Applier.ChangeLog, o.base.appliedIndex+uint64(len(o.writes)), more)
		if err != nil {
			*o = writeLayer{}
			return err
		}
		for _, w := range more {
			o.digest = o.digest.Extend(fmt.Append(nil, w.ID, w.FormatLevel))
		}
		v.Reader = layer
		o.writes, o.dependenciesMet, o.layer, o.uncommittedRanges = ws, unresolved == 0, layer, mergeWriteRanges(o.uncommittedRanges, v.uncommittedRanges(more))
	}
	v.Reader, v.pendingDigest, v.uncommittedWrites = o.layer.WithBase(r), o.digest, o.uncommittedRanges // the view gets its own copy, because other readers share the layer
	return nil
}

// canExtend reports whether the cached writes are a prefix of ws and were applied to the same
// data.
func (o *writeLayer) canExtend(base overlayBase, ws []catalog.Write) bool {
	if o.base != base || len(ws) < len(o.writes) || len(ws) > len(o.writes) && !o.dependenciesMet {
		return false
	}
	if len(o.writes) == 0 || &ws[0] == &o.writes[0] {
		return true
	}
	return slices.EqualFunc(o.writes, ws[:len(o.writes)], func(a, b catalog.Write) bool { return a.ID == b.ID && a.FormatLevel == b.FormatLevel })
}

// withView calls fn with the local state and this box's unresolved writes on top, each applied
// once.
func (s *Space) withView(rep *replica, fn func(catalog.View) error) error {
	return s.withReadView(rep, func(v readView) error { return fn(v.View) })
}

// withReadView is like withView, but passes fn a [readView], which also has the log position of the
// state and the pending writes that are applied on top of it.
func (s *Space) withReadView(rep *replica, fn func(readView) error) error {
	s.overlay.mu.Lock() // taken first, so that the overlay never meets an older outbox or state
	unlock := sync.OnceFunc(s.overlay.mu.Unlock)
	defer unlock()
	pending := s.pendingLayersOf(rep)
	return rep.StateStore.ViewWithPosition(func(r kv.Reader, index, term uint64) error {
		v := pending.newReadView(rep, r, index, term)
		if err := s.overlay.applyTo(&v); err != nil {
			return err
		}
		unlock()
		return fn(v)
	})
}

// newReadView returns a read view of the state r, which is at the given log index and term. The
// pending writes in l have not been applied to the view yet.
func (l pendingLayers) newReadView(rep *replica, r kv.Reader, index, term uint64) readView {
	state := catalog.View{Reader: r}
	return readView{View: state, pendingLayers: l, rep: rep, storedStateView: state, statePos: entry.Position{Term: term, Index: index}}
}

// pendingLayersOf returns the writes that local readers see on top of a replica's state. Those are
// this box's own pending writes and, while the space has no quorum, all unapplied writes in the
// Raft log. Some of the latter may have been committed and reported to a client as durable in two
// houses. Only an offline box knows which, so all of them are shown. The deferred writes go to the
// overlay instead, whose lock the caller must hold.
func (s *Space) pendingLayersOf(rep *replica) pendingLayers {
	active, changes := s.outbox.TakeVisibleWrites()
	s.overlay.deferred.update(changes)
	return rep.pendingLayersWith(active)
}

// pendingLayersWith returns the end of the Raft log that readers see, followed by outboxWrites.
func (r *replica) pendingLayersWith(outboxWrites []catalog.Write) pendingLayers {
	l := pendingLayers{outboxWrites: outboxWrites}
	switch {
	case r.isLogLost():
		l.logTail = r.salvagedLogWrites()
	case r.isPartitioned():
		l.logTail, l.logTailEnd = r.unappliedLogWrites()
	default:
		l.logTail, l.logTailEnd = r.stillVisibleTail()
	}
	return l
}

// viewWithWrites calls fn with a replica's state and, on top of it, writes that the state may not
// have yet.
func viewWithWrites(rep *replica, ws []catalog.Write, fn func(catalog.View) error) error {
	return rep.StateStore.ViewWithIndex(func(r kv.Reader, applied uint64) error {
		layer := kv.NewLayer(r)
		if _, err := applyToLayer(layer, nil, applied, ws); err != nil {
			return err
		}
		return fn(catalog.View{Reader: layer})
	})
}

// applyToLayer applies the writes ws to a layer, as if they followed the given log index. After a
// restart, a write may depend on one that comes later in ws, and is then retried after that one.
// unresolved is the number of writes whose dependencies were not found. log may be nil.
func applyToLayer(layer *kv.Layer, log *catalog.ChangeLog, index uint64, ws []catalog.Write) (unresolved int, err error) {
	for progress := true; progress && len(ws) > 0; {
		var again []catalog.Write
		for _, w := range ws {
			index++
			out, err := log.Apply(layer, index, w, nil)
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

// stillVisibleTail returns the unapplied writes of the Raft log that readers were last shown (see
// unappliedLogWrites), and the end of that log. It keeps returning them until it is decided for all
// of them whether they are committed. Otherwise, a file that a user saw during an outage could
// vanish while the other boxes come back and the connection perhaps fails again.
//
// The last entry is decided once the replica has applied that index or an entry of a later term.
// The leader of that term either had the entry in its log, or never will.
func (r *replica) stillVisibleTail() ([]catalog.Write, entry.Position) {
	r.unappliedLogWritesCache.Lock()
	defer r.unappliedLogWritesCache.Unlock()
	if index, term := r.StateStore.AppliedPosition(); index >= r.unappliedLogWritesCache.logEnd.Index || term > r.unappliedLogWritesCache.logEnd.Term {
		r.unappliedLogWritesCache.logEnd, r.unappliedLogWritesCache.writes = entry.Position{}, nil
	}
	return r.unappliedLogWritesCache.writes, r.unappliedLogWritesCache.logEnd
}

// unappliedLogWrites returns the writes that are in the log but not in the state, and the end of
// the log. The slice has no spare capacity.
func (r *replica) unappliedLogWrites() ([]catalog.Write, entry.Position) {
	end, applied := r.LastLogPosition(), r.AppliedIndex()
	if end.Index <= applied {
		return nil, entry.Position{}
	}
	r.unappliedLogWritesCache.Lock()
	defer r.unappliedLogWritesCache.Unlock()
	if r.unappliedLogWritesCache.logEnd != end || r.unappliedLogWritesCache.applied != applied {
		ws, err := r.readLogTailWrites()
		if err != nil {
			r.core.log.Warn("cannot read the tail of the raft log", "shard", r.Shard, "err", err)
			return nil, entry.Position{}
		}
		for i := range ws {
			ws[i].DedupFloor = 0 // otherwise this box's pending writes, which are applied next, could be skipped as duplicates
		}
		r.unappliedLogWritesCache.logEnd, r.unappliedLogWritesCache.applied, r.unappliedLogWritesCache.writes = end, applied, slices.Clip(ws)
	}
	return r.unappliedLogWritesCache.writes, r.unappliedLogWritesCache.logEnd
}

// ownLogTailWrites returns this box's own writes that are in the log but not in the state. It
// omits object writes, which must not be proposed again after a restart.
func (r *replica) ownLogTailWrites() ([]catalog.Write, error) {
	ws, err := r.readLogTailWrites()
	return slices.DeleteFunc(ws, func(w catalog.Write) bool { return w.ID.Box != r.core.cfg.Box || w.IsEphemeral() }), err
}

// readLogTailWrites reads the writes that are in the log but not in the state, in log order.
func (r *replica) readLogTailWrites() (ws []catalog.Write, err error) {
	err = r.ForEachUnappliedEntry(func(e *pb.Entry) error {
		if w, ok := entry.ExtractWrite(e); ok {
			ws = append(ws, w)
		}
		return nil
	})
	return ws, err
}

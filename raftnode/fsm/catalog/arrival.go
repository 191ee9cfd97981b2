package catalog

import "redhen/provision/ident"

// A directory counts what has arrived in it and below, by the box that brought it. So a removal can say how much its
// author saw, in whatever order the log puts the writes of his own box; a digest hangs on that order.

type arrivals map[ident.BoxID]uint64

func arrivalsKey(dir NodeID) []byte { return idKey(tableArrivals, dir, 0) }

// arrive counts a write that has made, changed or placed something. What was promised to move and stays has
// arrived where it is, by no box: its author believes it gone.
func (t *txn) arrive(out Outcome) {
	switch k := t.op.Kind; {
	case t.old() || k != Put && k != Mkdir && k != Move && k != Restore:
	case !out.Status.Refused():
		t.arriveIn(out.Dir, t.w.ID.Box)
	case k == Move && t.answered():
		if _, at, ok := t.meant(); ok && at.Removed == 0 {
			t.arriveIn(at.Dir, "")
		}
	}
}

func (t *txn) arriveIn(dir NodeID, by ident.BoxID) {
	for at, ok := t.node(dir); ok && dir != Root; at, ok = t.node(dir) {
		counts := arrivals{}
		t.get(arrivalsKey(dir), &counts)
		counts[by]++
		t.tx.Put(arrivalsKey(dir), encode(counts))
		dir = at.Dir
	}
}

// arrived returns one more than has come into a directory by other boxes than one.
func (v View) arrived(dir NodeID, than ident.BoxID) uint64 {
	var counts arrivals
	v.get(arrivalsKey(dir), &counts)
	sum := uint64(1)
	for _, n := range counts {
		sum += n
	}
	return sum - counts[than]
}

// Saw returns Op.Saw for an op that a box accepts now; zero unless it takes a directory away.
func (v View) Saw(op Op, box ident.BoxID) uint64 {
	var e Entry
	switch {
	case op.Kind == Remove:
		e, _ = v.Lookup(op.Dir, op.Name)
	case op.Kind == Move && op.Overwrite:
		e, _ = v.Lookup(op.ToDir, op.ToName)
	}
	if !e.IsDir {
		return 0
	}
	return v.arrived(e.Node, box)
}

// answered reports whether the write was promised, or has been on its way for so long that it may be by now.
func (t *txn) answered() bool {
	const slow = 4000 // milliseconds
	return t.w.Promised || t.w.Accepted > 0 && t.w.Now-t.w.Accepted > slow
}

// unseenIn reports whether a directory has got something of which the author, who was apart, could not know.
func (t *txn) unseenIn(e Entry) bool {
	// mutant: a folder takes the unseen along
	return t.answered() && t.op.Saw != 0 && t.arrived(e.Node, t.w.ID.Box) > t.op.Saw
}

// unseenIn reports whether theirs has something in a directory of which mine never heard.
func (b *branch) unseenIn(dir NodeID) bool {
	for e := range b.theirs.entries(dir) {
		if !b.mine.Decided(e.Placed) && e.Placed != b.made("place", e.Node) || !b.mine.Decided(e.Version) || e.IsDir && b.unseenIn(e.Node) {
			return true
		}
	}
	return false
}

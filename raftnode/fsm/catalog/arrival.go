package catalog

import "redhen/provision/ident"

// A directory counts what has arrived in it and below, by the box that brought it. So a removal can say how much its
// author saw, in whatever order the log puts the writes of his own box; a digest hangs on that order.

type arrivalCounts map[ident.BoxID]uint64

func arrivalsKey(dir NodeID) []byte { return nodeIDKey(tableArrivals, dir, 0) }

// recordArrival counts a write that has made, changed or placed something. What was promised to move and stays has
// arrived where it is, by no box: its author believes it gone.
func (t *txn) recordArrival(out Outcome) {
	switch k := t.op.Kind; {
	case t.isLevel1() || k != Put && k != Mkdir && k != Move && k != Restore:
	case !out.Status.IsRejected():
		t.incrementArrivals(out.Dir, t.w.ID.Box)
	case k == Move && t.mayBeAcked():
		if _, at, ok := t.targetNode(); ok && at.RemovedAt == 0 {
			t.incrementArrivals(at.Dir, "")
		}
	}
}

func (t *txn) incrementArrivals(dir NodeID, by ident.BoxID) {
	for at, ok := t.locationOf(dir); ok && dir != Root; at, ok = t.locationOf(dir) {
		counts := arrivalCounts{}
		t.get(arrivalsKey(dir), &counts)
		counts[by]++
		t.tx.Put(arrivalsKey(dir), encode(counts))
		dir = at.Dir
	}
}

// countArrivals returns one more than has come into a directory by other boxes than one.
func (v View) countArrivals(dir NodeID, except ident.BoxID) uint64 {
	var counts arrivalCounts
	v.get(arrivalsKey(dir), &counts)
	sum := uint64(1)
	for _, n := range counts {
		sum += n
	}
	return sum - counts[except]
}

// SeenArrivals returns Op.SeenArrivals for an op that a box accepts now; zero unless it takes a directory away.
func (v View) SeenArrivals(op Op, box ident.BoxID) uint64 {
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
	return v.countArrivals(e.Node, box)
}

// mayBeAcked reports whether the write was promised, or has been on its way for so long that it may be by now.
func (t *txn) mayBeAcked() bool {
	const earlyAckDelay = 4000 // milliseconds
	return t.w.EarlyAck || t.w.AcceptedAt > 0 && t.w.LeaderTime-t.w.AcceptedAt > earlyAckDelay
}

// hasUnseenArrivals reports whether a directory has got something of which the author, who was apart, could not know.
func (t *txn) hasUnseenArrivals(e Entry) bool {
	// mutant: a folder takes the unseen along
	return t.mayBeAcked() && t.op.SeenArrivals != 0 && t.countArrivals(e.Node, t.w.ID.Box) > t.op.SeenArrivals
}

// hasUnseenChanges reports whether theirs has something in a directory of which mine never heard.
func (b *branchDiff) hasUnseenChanges(dir NodeID) bool {
	for e := range b.target.dirEntries(dir) {
		if !b.source.IsCommitted(e.LocationVersion) && e.LocationVersion != b.syntheticID("place", e.Node) || !b.source.IsCommitted(e.Version) || e.IsDir && b.hasUnseenChanges(e.Node) {
			return true
		}
	}
	return false
}

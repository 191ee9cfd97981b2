package catalog

import "redhen/provision/ident"

// arrivalCounts counts, for each box, the writes that created, changed or moved something into a
// directory or its subtree. A removal uses the counts to state how much its author had seen,
// regardless of how the log orders the writes of the author's own box. A digest would not work for
// this, because it depends on that order.
type arrivalCounts map[ident.BoxID]uint64

func arrivalsKey(dir NodeID) []byte { return nodeIDKey(tableArrivals, dir, 0) }

// recordArrival counts a write that created, changed or moved a node. If a move may have been
// acknowledged but is rejected, the node counts as an arrival at its current location, attributed
// to no box, because the author believes that it is gone from there.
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

// incrementArrivals adds one arrival from the given box to dir and to its ancestors below the root.
func (t *txn) incrementArrivals(dir NodeID, by ident.BoxID) {
	for at, ok := t.locationOf(dir); ok && dir != Root; at, ok = t.locationOf(dir) {
		counts := arrivalCounts{}
		t.get(arrivalsKey(dir), &counts)
		counts[by]++
		t.tx.Put(arrivalsKey(dir), encode(counts))
		dir = at.Dir
	}
}

// countArrivals returns one plus the number of arrivals in a directory from all boxes other than
// except.
func (v View) countArrivals(dir NodeID, except ident.BoxID) uint64 {
	var counts arrivalCounts
	v.get(arrivalsKey(dir), &counts)
	sum := uint64(1)
	for _, n := range counts {
		sum += n
	}
	return sum - counts[except]
}

// SeenArrivals returns the value of [Op.SeenArrivals] for an operation that the given box is
// accepting. The result is zero unless the operation removes or overwrites a directory.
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

// mayBeAcked reports whether the write was acknowledged before commit, or has been in flight for so
// long that it may have been acknowledged in the meantime.
func (t *txn) mayBeAcked() bool {
	const earlyAckDelay = 4000 // milliseconds
	return t.w.EarlyAck || t.w.AcceptedAt > 0 && t.w.LeaderTime-t.w.AcceptedAt > earlyAckDelay
}

// hasUnseenArrivals reports whether a directory has received something that the write's author,
// whose box was partitioned, could not have seen.
func (t *txn) hasUnseenArrivals(e Entry) bool {
	// mutant: a folder takes the unseen along
	return t.mayBeAcked() && t.op.SeenArrivals != 0 && t.countArrivals(e.Node, t.w.ID.Box) > t.op.SeenArrivals
}

// hasUnseenChanges reports whether the target has something in a directory or its subtree that the
// source has never seen.
func (b *branchDiff) hasUnseenChanges(dir NodeID) bool {
	for e := range b.target.dirEntries(dir) {
		if !b.source.IsCommitted(e.LocationVersion) && e.LocationVersion != b.syntheticID("place", e.Node) || !b.source.IsCommitted(e.Version) || e.IsDir && b.hasUnseenChanges(e.Node) {
			return true
		}
	}
	return false
}

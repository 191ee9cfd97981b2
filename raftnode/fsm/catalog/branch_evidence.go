package catalog

import "encoding/binary"

// ownWrites summarizes the writes that one side of a branch merge has committed and the other has
// not. It comes from the stored outcomes, so it exists at every format level.
type ownWrites struct {
	nodes map[NodeID]bool // the nodes that the writes with a stored outcome have changed
	// hasForgotten means that the outcomes of some of the writes are no longer stored.
	hasForgotten bool
	// isRepaired means that [Repair] has run on this side, which may therefore have lost any row.
	isRepaired bool
}

func (v View) writesUnknownTo(other View) *ownWrites {
	w := &ownWrites{nodes: map[NodeID]bool{}}
	for k, b := range v.Reader.Scan([]byte{tableOutcomes}, nil) {
		var out Outcome
		if !other.IsCommitted(parseWriteKey(k)) {
			decode(k, b, &out)
			w.nodes[out.Node] = true
		}
	}
	for k, b := range v.Reader.Scan([]byte{tableDedupFloors}, nil) {
		var floor uint64
		decode(k, b, &floor)
		if last := parseWriteKey(binary.BigEndian.AppendUint64(k[:len(k):len(k)], floor-1)); floor > 1 && !other.IsCommitted(last) {
			w.hasForgotten = true
			w.isRepaired = w.isRepaired || v.firstKeys(incarnationKey(tableOutcomes, last), nil, 1) == nil // a box's last write keeps its outcome
		}
	}
	return w
}

func (w *ownWrites) mayHaveChanged(n NodeID) bool { return w.hasForgotten || w.nodes[n] }

// mayHaveDeleted reports whether something that this side has had and now lacks counts as deleted.
func (w *ownWrites) mayHaveDeleted() bool {
	return (w.hasForgotten || len(w.nodes) > 0) && !w.isRepaired
}

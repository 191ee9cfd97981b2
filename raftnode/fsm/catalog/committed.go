package catalog

import (
	"encoding/binary"

	"redhen/provision/ident"
	"redhen/raftnode/storage/kv"
)

// DedupFloor returns the number below which all writes of the incarnation of id are decided and forgotten.
func (v View) DedupFloor(id WriteID) (floor uint64) {
	v.get(incarnationKey(tableDedupFloors, id), &floor)
	return floor
}

// IsWriteVisible is Decided, but false for a Put that is known to be refused and whose bytes were not restored by its
// box: if that has promised it, it has yet to come into sight.
func (v View) IsWriteVisible(id WriteID) bool {
	out, ok := v.Outcome(id)
	if !ok {
		return id.Seq < v.DedupFloor(id)
	}
	return !out.Status.IsRejected() || out.Node == Root || v.IsCommitted(id.RestoreID())
}

// RestoreID returns the ID under which a box restores the bytes of a promised Put that level 1 has refused.
func (id WriteID) RestoreID() WriteID {
	id.Incarnation ^= 1 << 62
	return id
}

// WriterBoxes returns the boxes of which a write is decided, with one seek for each.
func (v View) WriterBoxes() (boxes []ident.BoxID) {
	for from := []byte{tableOutcomes}; from != nil; {
		rows := v.Reader.Scan([]byte{tableOutcomes}, from)
		from = nil
		for k := range rows {
			id := parseWriteKey(k)
			id.Incarnation, id.Seq = 1<<64-1, 1<<64-1
			boxes, from = append(boxes, id.Box), append(writeKey(tableOutcomes, id), 0)
			break
		}
	}
	return boxes
}

// LastSuccessfulWrite returns the last write that was carried out, of those that are remembered, and its index; zero when there is none.
func (v View) LastSuccessfulWrite() (id WriteID, index uint64) {
	for k, b := range v.Reader.Scan([]byte{tableOutcomes}, nil) {
		var out Outcome
		if decode(k, b, &out); out.Index > index && !out.Status.IsRejected() {
			id, index = parseWriteKey(k), out.Index
		}
	}
	return id, index
}

// parseWriteKey reads what writeKey made.
func parseWriteKey(k []byte) WriteID {
	if len(k) < 18 || len(k) != 18+int(k[1]) {
		kv.PanicInvalidRecord("catalog key %x", k)
	}
	numbers := k[len(k)-16:]
	return WriteID{ident.BoxID(k[2 : len(k)-16]), binary.BigEndian.Uint64(numbers), binary.BigEndian.Uint64(numbers[8:])}
}

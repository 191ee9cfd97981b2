package catalog

import (
	"encoding/binary"

	"redhen/provision/ident"
	"redhen/raftnode/storage/kv"
)

// Floor returns the number below which all writes of the incarnation of id are decided and forgotten.
func (v View) Floor(id WriteID) (floor uint64) {
	v.get(incarnationKey(tableFloors, id), &floor)
	return floor
}

// Shows is Decided, but false for a Put that is known to be refused and whose bytes were not restored by its
// box: if that has promised it, it has yet to come into sight.
func (v View) Shows(id WriteID) bool {
	out, ok := v.Outcome(id)
	if !ok {
		return id.Seq < v.Floor(id)
	}
	return !out.Status.Refused() || out.Node == Root || v.Decided(id.Restoring())
}

// Restoring returns the ID under which a box restores the bytes of a promised Put that level 1 has refused.
func (id WriteID) Restoring() WriteID {
	id.Inc ^= 1 << 62
	return id
}

// Writers returns the boxes of which a write is decided, with one seek for each.
func (v View) Writers() (boxes []ident.BoxID) {
	for from := []byte{tableOutcomes}; from != nil; {
		rows := v.Reader.Scan([]byte{tableOutcomes}, from)
		from = nil
		for k := range rows {
			id := writeOfKey(k)
			id.Inc, id.Seq = 1<<64-1, 1<<64-1
			boxes, from = append(boxes, id.Box), append(writeKey(tableOutcomes, id), 0)
			break
		}
	}
	return boxes
}

// LastDone returns the last write that was carried out, of those that are remembered, and its index; zero when there is none.
func (v View) LastDone() (id WriteID, index uint64) {
	for k, b := range v.Reader.Scan([]byte{tableOutcomes}, nil) {
		var out Outcome
		if decode(k, b, &out); out.Index > index && !out.Status.Refused() {
			id, index = writeOfKey(k), out.Index
		}
	}
	return id, index
}

// writeOfKey reads what writeKey made.
func writeOfKey(k []byte) WriteID {
	if len(k) < 18 || len(k) != 18+int(k[1]) {
		kv.Damaged("catalog key %x", k)
	}
	numbers := k[len(k)-16:]
	return WriteID{ident.BoxID(k[2 : len(k)-16]), binary.BigEndian.Uint64(numbers), binary.BigEndian.Uint64(numbers[8:])}
}

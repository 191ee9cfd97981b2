package catalog

import (
	"encoding/binary"

	"redhen/provision/ident"
	"redhen/raftnode/storage/kv"
)

// DedupFloor returns the sequence number below which all writes with the same Box and Incarnation
// as id are committed and their outcomes forgotten.
func (v View) DedupFloor(id WriteID) (floor uint64) {
	v.get(incarnationKey(tableDedupFloors, id), &floor)
	return floor
}

// IsWriteVisible is like [View.IsCommitted], but returns false for a rejected Put whose content is
// still waiting to be restored from the trash. A box that acknowledged a Put to its author before
// commit restores the content with a second write (see [WriteID.RestoreID]), and readers do not see
// the content until that write is committed.
func (v View) IsWriteVisible(id WriteID) bool {
	out, ok := v.WriteOutcome(id)
	if !ok {
		return id.Seq < v.DedupFloor(id)
	}
	return !out.Status.IsRejected() || out.Node == RootNodeID || v.IsCommitted(id.RestoreID())
}

// RestoreID returns the ID of the write with which a box restores the content of the Put id from
// the trash. The box needs that write if it acknowledged the Put before commit and the rules of
// format level 1 then rejected the Put.
func (id WriteID) RestoreID() WriteID {
	id.Incarnation ^= 1 << 62
	return id
}

// WriterBoxes returns the boxes that have at least one committed write. It needs one seek per box.
func (v View) WriterBoxes() (boxes []ident.BoxID) {
	for from := []byte{tableOutcomes}; from != nil; {
		rows := v.Reader.Scan([]byte{tableOutcomes}, from)
		from = nil
		for k := range rows {
			id := parseWriteKey(k)
			id.Incarnation, id.Seq = 1<<64-1, 1<<64-1
			boxes, from = append(boxes, id.Box), append(writeIDKey(tableOutcomes, id), 0)
			break
		}
	}
	return boxes
}

// LastSuccessfulWrite returns the ID and log index of the last successful write whose outcome is
// still stored. Both are zero if there is none.
func (v View) LastSuccessfulWrite() (id WriteID, index uint64) {
	for k, b := range v.Reader.Scan([]byte{tableOutcomes}, nil) {
		var out Outcome
		if decode(k, b, &out); out.LogIndex > index && !out.Status.IsRejected() {
			id, index = parseWriteKey(k), out.LogIndex
		}
	}
	return id, index
}

// parseWriteKey parses a key that writeIDKey produced.
func parseWriteKey(k []byte) WriteID {
	if len(k) < 18 || len(k) != 18+int(k[1]) {
		kv.PanicInvalidRecord("catalog key %x", k)
	}
	numbers := k[len(k)-16:]
	return WriteID{ident.BoxID(k[2 : len(k)-16]), binary.BigEndian.Uint64(numbers), binary.BigEndian.Uint64(numbers[8:])}
}

package journal

import (
	"encoding/binary"

	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
)

// receipt identifies a write that was synced. It is stored in a different block from the write, so
// that a write that is lost to corruption can still be reported by name.
type receipt struct {
	ID   catalog.WriteID `cbor:"1,keyasint"`
	Name string          `cbor:"2,keyasint,omitempty"`
}

// sealSize is the size in bytes of a seal, which is a batch without records.
const sealSize = batchHeaderSize + 4

// appendReceipts appends receipts for ws to an encoded seal, starting with the last write. It
// appends only as many as fit in the seal's block.
func appendReceipts(seal []byte, ws []catalog.Write) []byte {
	var records []byte
	for i := len(ws) - 1; i >= 0; i-- {
		r := receipt{ws[i].ID, ws[i].Op.Name}
		if r.Name == "" {
			r.Name = ws[i].Op.ToName
		}
		more := appendRecords(records, []record{{recordKindReceipt, wire.MustMarshal(r)}})
		if 2*sealSize+len(more) > blockSize {
			break
		}
		records = more
	}
	return appendBatch(seal, batch{records: records})
}

// parseReceipts parses the receipts that follow a seal. It skips anything unreadable.
func parseReceipts(b []byte) (rs []receipt) {
	if len(b) < sealSize {
		return nil
	}
	n := sealSize + int64(binary.BigEndian.Uint32(b[24:]))
	t := parseBatch(b[:min(n, int64(len(b)))])
	if t == nil {
		return nil
	}
	_ = forEachRecord(t.records, func(rec record) error {
		var r receipt
		if wire.Unmarshal(rec.body, &r) == nil {
			rs = append(rs, r)
		}
		return nil
	})
	return rs
}

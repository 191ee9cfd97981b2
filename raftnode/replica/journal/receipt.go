package journal

import (
	"encoding/binary"

	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
)

// receipt names a write that was synced, in another block than its own.
type receipt struct {
	ID   catalog.WriteID `cbor:"1,keyasint"`
	Name string          `cbor:"2,keyasint,omitempty"`
}

// sealSize is the length of a batch without records.
const sealSize = batchHeaderSize + 4

// appendReceipts puts behind a seal as many receipts as its block takes, the last write's first.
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

// parseReceipts reads what stands behind a seal; what cannot be read names nothing.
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

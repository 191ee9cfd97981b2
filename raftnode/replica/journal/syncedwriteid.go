package journal

import (
	"encoding/binary"

	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
)

// syncedWriteID identifies a write that was synced, by its ID and its file name. It is stored in a
// different block from the write, so that a write that is lost to corruption can still be reported
// by name.
type syncedWriteID struct {
	ID   catalog.WriteID `cbor:"1,keyasint"`
	Name string          `cbor:"2,keyasint,omitempty"`
}

// syncMarkerSize is the size in bytes of a sync marker, which is a batch without records.
const syncMarkerSize = batchHeaderSize + 4

// appendSyncedWriteIDs appends the ID and file name of each write in ws to marker, starting with
// the last write. marker is an encoded sync marker, the empty batch that records that these writes
// were synced. The function appends only as many as fit in the marker's block.
func appendSyncedWriteIDs(marker []byte, ws []catalog.Write) []byte {
	var records []byte
	for i := len(ws) - 1; i >= 0; i-- {
		r := syncedWriteID{ws[i].ID, ws[i].Op.Name}
		if r.Name == "" {
			r.Name = ws[i].Op.ToName
		}
		more := appendRecords(records, []record{{recordKindSyncedWriteID, wire.MustMarshal(r)}})
		if 2*syncMarkerSize+len(more) > blockSize {
			break
		}
		records = more
	}
	return appendBatch(marker, batch{encodedRecords: records})
}

// parseSyncedWriteIDs parses the IDs and file names of synced writes that are stored after a sync
// marker, the empty batch that records a sync. It skips anything unreadable.
func parseSyncedWriteIDs(b []byte) (rs []syncedWriteID) {
	if len(b) < syncMarkerSize {
		return nil
	}
	n := syncMarkerSize + int64(binary.BigEndian.Uint32(b[24:]))
	t := parseBatch(b[:min(n, int64(len(b)))])
	if t == nil {
		return nil
	}
	_ = forEachRecord(t.encodedRecords, func(rec record) error {
		var r syncedWriteID
		if wire.Unmarshal(rec.body, &r) == nil {
			rs = append(rs, r)
		}
		return nil
	})
	return rs
}

package raftlog

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/wire"
)

const (
	pageSize         = 4096
	batchHeaderSize  = 64
	recordHeaderSize = 8 // length and CRC
)

var castagnoliTable = crc32.MakeTable(crc32.Castagnoli)

// recordKind tells records apart. The numbers are fixed for ever.
type recordKind uint8

const (
	kindEntry        recordKind = 1 // Shard, Index, Term, Type, Data: drops what the shard has from Index on
	kindHardState    recordKind = 2 // Shard, Term, Vote, Commit
	kindSnapshot     recordKind = 3 // Shard, Index, Term: drops all entries
	kindDeleteShard  recordKind = 4 // Shard
	kindShardRange   recordKind = 5 // checkpoint: Shard, Index and Term before the first entry, Last
	kindSegmentRef   recordKind = 6 // checkpoint: Seq, ID, End of a segment still needed
	kindCarriedEntry recordKind = 7 // as kindEntry, but drops nothing
)

// record is everything that a log can hold; its kind says which fields count.
type record struct {
	Kind       recordKind    `cbor:"1,keyasint"`
	Shard      ident.ShardID `cbor:"2,keyasint,omitempty"`
	Index      uint64        `cbor:"3,keyasint,omitempty"`
	Term       uint64        `cbor:"4,keyasint,omitempty"`
	EntryType  uint8         `cbor:"5,keyasint,omitempty"`
	Data       []byte        `cbor:"6,keyasint,omitempty"`
	Vote       uint64        `cbor:"7,keyasint,omitempty"`
	Commit     uint64        `cbor:"8,keyasint,omitempty"`
	LastIndex  uint64        `cbor:"9,keyasint,omitempty"`
	SegmentSeq uint64        `cbor:"10,keyasint,omitempty"`
	SegmentID  segmentID     `cbor:"11,keyasint,omitempty"`
	SegmentEnd int64         `cbor:"12,keyasint,omitempty"`
}

// decodeRecord decodes and checks what decodes alone can tell.
func decodeRecord(b []byte) (record, error) {
	var r record
	if len(b) > MaxWriteBytes {
		return r, fmt.Errorf("record of %d bytes: %w", len(b), wire.ErrTooLarge)
	}
	if err := wire.Unmarshal(b, &r); err != nil {
		return r, err
	}
	if r.Kind < kindEntry || r.Kind > kindCarriedEntry || r.EntryType > uint8(raftpb.EntryConfChangeV2) || r.SegmentEnd < 0 || r.SegmentEnd%pageSize != 0 {
		return r, fmt.Errorf("record of kind %d, type %d, end %d: %w", r.Kind, r.EntryType, r.SegmentEnd, ErrInvalidWrite)
	}
	return r, nil
}

func newEntryRecord(k recordKind, shard ident.ShardID, e *raftpb.Entry) record {
	return record{Kind: k, Shard: shard, Index: e.GetIndex(), Term: e.GetTerm(), EntryType: uint8(e.GetType()), Data: e.GetData()}
}

func (r *record) toRaftEntry() *raftpb.Entry {
	return &raftpb.Entry{Index: new(r.Index), Term: new(r.Term), Type: raftpb.EntryType(r.EntryType).Enum(), Data: r.Data}
}

// logPosition is a place in the whole log.
type logPosition struct {
	segmentSeq uint64
	offset     int64
}

func (p logPosition) isAfter(q logPosition) bool {
	return p.segmentSeq > q.segmentSeq || p.segmentSeq == q.segmentSeq && p.offset > q.offset
}

// segmentID is drawn each time a file becomes a segment.
type segmentID uint64

// initialCRC is the CRC that a segment's first header continues.
func (id segmentID) initialCRC() uint32 {
	return crc32.Checksum(binary.LittleEndian.AppendUint64(nil, uint64(id)), castagnoliTable)
}

// batchHeader stands at the begin of a batch.
type batchHeader struct {
	segmentID   segmentID
	segmentSeq  uint64
	offset      int64       // of the header in the segment
	payloadSize int64       // of the records, without header and padding
	syncedPos   logPosition // everything before was synced when this was written
	prevCRC     uint32      // the CRC at the end of the batch before
}

var batchMagic = [4]byte{'r', 'h', 'L', '1'}

// encode writes the header to b[:batchHeaderSize] and returns its CRC, which the first record continues.
func (h batchHeader) encode(b []byte) uint32 {
	clear(b[:batchHeaderSize])
	copy(b, batchMagic[:])
	le := binary.LittleEndian
	le.PutUint64(b[8:], uint64(h.segmentID))
	le.PutUint64(b[16:], h.segmentSeq)
	le.PutUint32(b[24:], uint32(h.offset))
	le.PutUint32(b[28:], uint32(h.payloadSize))
	le.PutUint64(b[32:], h.syncedPos.segmentSeq)
	le.PutUint32(b[40:], uint32(h.syncedPos.offset))
	le.PutUint32(b[44:], h.prevCRC)
	crc := crc32.Update(h.prevCRC, castagnoliTable, b[8:batchHeaderSize])
	le.PutUint32(b[4:], crc)
	return crc
}

// parseBatchHeader reads a header and its CRC. It proves itself: no other record is needed.
func parseBatchHeader(b []byte) (h batchHeader, crc uint32, ok bool) {
	if len(b) < batchHeaderSize || [4]byte(b) != batchMagic {
		return h, 0, false
	}
	le := binary.LittleEndian
	h = batchHeader{
		segmentID: segmentID(le.Uint64(b[8:])), segmentSeq: le.Uint64(b[16:]),
		offset: int64(le.Uint32(b[24:])), payloadSize: int64(le.Uint32(b[28:])),
		syncedPos: logPosition{le.Uint64(b[32:]), int64(le.Uint32(b[40:]))},
		prevCRC:   le.Uint32(b[44:]),
	}
	crc = crc32.Update(h.prevCRC, castagnoliTable, b[8:batchHeaderSize])
	return h, crc, crc == le.Uint32(b[4:]) && h.offset%pageSize == 0 && h.payloadSize <= 2*MaxWriteBytes
}

// endOffset is where the next batch begins.
func (h batchHeader) endOffset() int64 {
	return h.offset + roundUpToPage(batchHeaderSize+h.payloadSize)
}

func roundUpToPage(n int64) int64 { return (n + pageSize - 1) / pageSize * pageSize }

// recordLocation is the place of a record in its segment, and what its CRC continues.
type recordLocation struct {
	offset, size uint32
	prevCRC      uint32
}

// batchBuilder is a batch that is being built; the zero value is empty.
type batchBuilder struct {
	buf       []byte
	locations []recordLocation // offsets are in the batch until it is sealed
}

func (b *batchBuilder) reset() {
	if cap(b.buf) > 4*targetBatchBytes {
		b.buf = nil
	}
	b.buf = append(b.buf[:0], make([]byte, batchHeaderSize)...)
	b.locations = b.locations[:0]
}

// addRecord appends a record and returns its number.
func (b *batchBuilder) addRecord(r record) int {
	off := len(b.buf)
	b.buf = append(b.buf, make([]byte, recordHeaderSize)...)
	b.buf = append(b.buf, wire.MustMarshal(r)...)
	binary.LittleEndian.PutUint32(b.buf[off:], uint32(len(b.buf)-off-recordHeaderSize))
	b.locations = append(b.locations, recordLocation{offset: uint32(off), size: uint32(len(b.buf) - off)})
	return len(b.locations) - 1
}

// paddedSize is the size on disk.
func (b *batchBuilder) paddedSize() int64 { return roundUpToPage(int64(len(b.buf))) }

// seal fills in the header and the CRCs, pads, turns starts into places of the segment, and
// returns the CRC that the next batch continues.
func (b *batchBuilder) seal(h batchHeader) uint32 {
	h.payloadSize = int64(len(b.buf)) - batchHeaderSize
	crc := h.encode(b.buf)
	for i := range b.locations {
		loc := &b.locations[i]
		loc.prevCRC = crc
		crc = recordCRC(b.buf[loc.offset:loc.offset+loc.size], crc)
		binary.LittleEndian.PutUint32(b.buf[loc.offset+4:], crc)
		loc.offset += uint32(h.offset)
	}
	b.buf = append(b.buf, make([]byte, b.paddedSize()-int64(len(b.buf)))...)
	return crc
}

// recordCRC is the CRC of a record's length and body, continuing prev.
func recordCRC(b []byte, prev uint32) uint32 {
	return crc32.Update(crc32.Update(prev, castagnoliTable, b[:4]), castagnoliTable, b[recordHeaderSize:])
}

// verifyRecord verifies a record of exactly len(b) bytes and returns its body.
func verifyRecord(b []byte, prev uint32) (body []byte, crc uint32, ok bool) {
	if len(b) < recordHeaderSize || int(binary.LittleEndian.Uint32(b)) != len(b)-recordHeaderSize {
		return nil, 0, false
	}
	crc = recordCRC(b, prev)
	return b[recordHeaderSize:], crc, crc == binary.LittleEndian.Uint32(b[4:])
}

// locatedRecord is a record with its place.
type locatedRecord struct {
	record
	recordLocation
}

// parseBatch reads the records behind a valid header at b[0]; b reaches to the end of the segment. It returns the
// CRC at the end, or false when anything is not as it was written.
func parseBatch(b []byte, h batchHeader, crc uint32) (recs []locatedRecord, endCRC uint32, ok bool) {
	if int64(len(b)) < batchHeaderSize+h.payloadSize {
		return nil, 0, false
	}
	body := b[batchHeaderSize : batchHeaderSize+h.payloadSize]
	for off := uint32(batchHeaderSize); len(body) > 0; {
		if len(body) < recordHeaderSize {
			return nil, 0, false
		}
		n := uint64(recordHeaderSize) + uint64(binary.LittleEndian.Uint32(body))
		if n > uint64(len(body)) {
			return nil, 0, false
		}
		raw, next, ok := verifyRecord(body[:n], crc)
		if !ok {
			return nil, 0, false
		}
		r, err := decodeRecord(raw)
		if err != nil {
			return nil, 0, false
		}
		recs = append(recs, locatedRecord{r, recordLocation{off + uint32(h.offset), uint32(n), crc}})
		crc, off, body = next, off+uint32(n), body[n:]
	}
	return recs, crc, true
}

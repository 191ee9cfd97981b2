package journal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
)

// The file is one head and then batches, each at a multiple of block bytes and
// filled up with zeros; numbers are big-endian:
//
//	head:   magic (16 bytes), generation (8, random), CRC-32C (4)
//	batch:  generation (8), number (8), synced (8), length of records (4), records, CRC-32C of all before (4)
//	record: kind (1), length (4), body
//
// Batches are numbered from 0. Each states how many were known to be synced before
// it was written. So the first bad batch is damage when any later one says that it was
// synced, and a torn end otherwise. A block that was synced is never written again: a power cut
// may leave nonsense in one that is being written. What lies behind a torn end could one day look like a
// good batch; therefore the next write goes to a new file, of another generation.
//
// So that the last writes have a later batch, too, a seal follows their sync: a batch without records, for which
// nobody waits. In the place of its zeros stand receipts, framed like a batch; a release of level 1 does not look there.
//
// Zeros are written ahead, so that a sync has data to write and no new size.
const (
	fileMagic       = "redhen journal 1"
	blockSize       = 4096
	sectorSize      = 512 // a power cut or a full disk leaves no part of one
	zeroAheadSize   = 16 * blockSize
	fileHeaderSize  = len(fileMagic) + 8 + 4
	batchHeaderSize = 8 + 8 + 8 + 4

	// maxBatchBytes is the most bytes of records in a batch that is read.
	maxBatchBytes = 64 << 20
	// rewriteBatchBytes is about how many bytes of records go into one batch of a new file.
	rewriteBatchBytes = 256 << 10
	// minCompactionSize is how long a file is before it is looked at for what is resolved, in bytes.
	minCompactionSize = 1 << 20
)

const (
	recordKindWrite    byte = 1
	recordKindResolved byte = 2
	recordKindReceipt  byte = 3 // only behind a seal
)

type record struct {
	kind byte
	body []byte
}

// batch is one batch, decoded.
type batch struct {
	generation, number, syncedBatches uint64
	records                           []byte
}

func (b *batch) paddedSize() int64 {
	return (int64(batchHeaderSize+len(b.records)+4) + blockSize - 1) / blockSize * blockSize
}

func appendFileHeader(b []byte, generation uint64) []byte {
	return appendCRC(binary.BigEndian.AppendUint64(append(b, fileMagic...), generation), 0)
}

// parseFileHeader reads the first block.
func parseFileHeader(b []byte) (generation uint64, ok bool) {
	generation = binary.BigEndian.Uint64(b[len(fileMagic):])
	return generation, bytes.Equal(b[:fileHeaderSize], appendFileHeader(nil, generation))
}

func appendBatch(b []byte, t batch) []byte {
	start := len(b)
	b = binary.BigEndian.AppendUint64(b, t.generation)
	b = binary.BigEndian.AppendUint64(b, t.number)
	b = binary.BigEndian.AppendUint64(b, t.syncedBatches)
	b = binary.BigEndian.AppendUint32(b, uint32(len(t.records)))
	return appendCRC(append(b, t.records...), start)
}

// parseBatch reads exactly what appendBatch wrote; nil when it is bad.
func parseBatch(b []byte) *batch {
	if len(b) < batchHeaderSize+4 || int(binary.BigEndian.Uint32(b[24:])) != len(b)-batchHeaderSize-4 {
		return nil
	}
	body := b[: len(b)-4 : len(b)-4]
	if !bytes.Equal(appendCRC(body, 0), b) {
		return nil
	}
	return &batch{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:]), binary.BigEndian.Uint64(b[16:]), body[batchHeaderSize:]}
}

func appendRecords(b []byte, records []record) []byte {
	for _, r := range records {
		b = binary.BigEndian.AppendUint32(append(b, r.kind), uint32(len(r.body)))
		b = append(b, r.body...)
	}
	return b
}

// forEachRecord visits the records of a batch.
func forEachRecord(b []byte, visit func(record) error) error {
	for len(b) > 0 {
		if len(b) < 5 || int64(binary.BigEndian.Uint32(b[1:])) > int64(len(b)-5) {
			return fmt.Errorf("%w: %d bytes are no record", ErrDamaged, len(b))
		}
		n := 5 + int(binary.BigEndian.Uint32(b[1:]))
		if err := visit(record{b[0], b[5:n]}); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

func appendCRC(b []byte, start int) []byte {
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b[start:], crc32.MakeTable(crc32.Castagnoli)))
}

func padToBlock(b []byte) []byte {
	if rest := len(b) % blockSize; rest > 0 {
		b = append(b, make([]byte, blockSize-rest)...)
	}
	return b
}

func encodeWriteID(id catalog.WriteID) []byte { return wire.MustMarshal(id) }

func decodeWriteID(b []byte) (id catalog.WriteID, err error) {
	err = wire.Unmarshal(b, &id)
	return id, err
}

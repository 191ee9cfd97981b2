package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"testing"

	"redhen/raftnode/storage/vfs/vfstest"
)

// FuzzOpen opens files with arbitrary contents. Open must return either a journal or [ErrDamaged],
// and a journal that opens must accept appends.
func FuzzOpen(f *testing.F) {
	good := padToBlock(appendFileHeader(nil, 9))
	f.Add(good, false)
	body := appendRecords(nil, []record{{recordKindWrite, []byte("x")}, {recordKindResolvedWriteID, encodeWriteID(testWriteID(3))}})
	f.Add(append(good, padToBlock(appendBatch(nil, batch{9, 0, 0, body}))...), true)
	f.Add(append(good, padToBlock(appendBatch(nil, batch{9, 1, 1, nil}))...), true)
	f.Fuzz(func(t *testing.T, b []byte, fixChecksums bool) {
		if fixChecksums && len(b) >= blockSize+batchHeaderSize+4 { // make the checksums valid
			copy(b, appendFileHeader(nil, 9))
			binary.BigEndian.PutUint64(b[blockSize:], 9)
			n := min(int(binary.BigEndian.Uint32(b[blockSize+24:])), len(b)-blockSize-batchHeaderSize-4)
			copy(b[blockSize+batchHeaderSize+n:], appendCRC(bytes.Clone(b[blockSize:blockSize+batchHeaderSize+n]), 0)[batchHeaderSize+n:])
		}
		d := vfstest.New(1)
		must(t, d.MkdirAll("journal"))
		file, err := d.OpenFile(testJournalPath, os.O_RDWR|os.O_CREATE)
		must(t, err)
		_, err = file.WriteAt(b, 0)
		must(t, err)
		j, err := Open(d, testCopyPaths(testJournalPath), discardLogger())
		if errors.Is(err, ErrDamaged) {
			return
		}
		must(t, err)
		n := j.Len()
		must(t, j.Append(testWrite(1<<40)))
		must(t, j.Close())
		if j = openTestJournal(t, d, testJournalPath); j.Len() != n+1 {
			t.Errorf("%d writes, then %d", n, j.Len())
		}
	})
}

func FuzzParseBatch(f *testing.F) {
	f.Add(appendBatch(nil, batch{1, 2, 3, []byte("records")}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if p := parseBatch(b); p != nil && !bytes.Equal(appendBatch(nil, *p), b) {
			t.Errorf("another encoding of %v", p)
		}
	})
}

func FuzzParseReceipts(f *testing.F) {
	f.Add(appendSyncedWriteIDs(nil, testWrites(1, 2)))
	f.Add(appendRecords(nil, []record{{recordKindSyncedWriteID, []byte("x")}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		framed := appendBatch(nil, batch{encodedRecords: b})
		if n := len(parseSyncedWriteIDs(b)) + len(parseSyncedWriteIDs(framed)); n > len(b) {
			t.Errorf("%d receipts in %d bytes", n, len(b))
		}
	})
}

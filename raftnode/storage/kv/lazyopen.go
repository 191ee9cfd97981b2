package kv

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"sort"
	"syscall"

	bolt "go.etcd.io/bbolt"
)

// To find its free pages bbolt reads a whole file, unless each transaction writes a list of them. In a large file they
// do. Neither that list nor the root page has a checksum, and no reader could tell that they are wrong: so each such
// transaction leaves a stamp, a checksum of both, behind what bbolt has in its meta page. Earlier releases read the list,
// and write neither.

const (
	minLargeFileSize   = 8 << 20 // bytes from which on a file has the list, and is not read whole by Resume
	freeListPageFlag   = 0x10
	noFreeListPage     = 1<<64 - 1
	rootChecksumOffset = pageHeaderSize + metaDataSize
)

// OpenLazy is Open for a start. Of a large file it reads a few pages: the others are checked when they are
// read, or by Check. After ErrDamaged, whenever it comes, the file is to be opened with Open.
func OpenLazy(path string) (*Store, error) {
	s := &Store{path: path, pending: new(changeSet)}
	if err := s.open(true); err != nil {
		return nil, fmt.Errorf("open state file: %w", err)
	}
	s.backup.openLazily = !s.IsFullyVerified()
	if m, err := readNewestMetaPage(s.file); err == nil && m.pageCount >= minLargeFileSize/pageSize && (s.IsFullyVerified() || m.rootChecksum == 0) {
		if err := s.writeFreeList(); err != nil {
			return nil, fmt.Errorf("open state file: %w", errors.Join(err, s.closeFiles()))
		}
	}
	return s, nil
}

// writeFreeList has a large file list its free pages, if there is room.
func (s *Store) writeFreeList() error {
	if err := s.update(func(*bolt.Tx) error { return nil }); !isDiskFull(err) {
		return err
	}
	return nil
}

// quickVerify returns the sum of the records of a large file whose top is in order; else false.
func quickVerify(file *os.File) (sum uint64, ok bool) {
	m, err := readNewestMetaPage(file)
	info, err2 := file.Stat()
	if err != nil || err2 != nil || m.freeListID == noFreeListPage || m.pageCount < minLargeFileSize/pageSize || m.pageCount > uint64(info.Size())/pageSize {
		return 0, false
	}
	// There is no stamp if the power went right behind the transaction. Then nothing had time to rot.
	if checksum, err := computeRootChecksum(file, m); err != nil || m.rootChecksum != 0 && m.rootChecksum != checksum {
		return 0, false
	}
	v := newFileVerifier(file, m)
	if v.verifyTopLevel(m) != nil {
		return 0, false
	}
	return v.metadata.storedSum()
}

// computeRootChecksum returns the stamp that a meta page should have, which is not zero.
func computeRootChecksum(file io.ReaderAt, m metaPage) (uint64, error) {
	sum := crc32.New(crc32cTable)
	for _, id := range []uint64{m.rootID, m.freeListID} {
		b, err := readPageWithOverflow(file, id, m.pageCount, m.pageCount/(pageSize/8)+1)
		if err != nil {
			return 0, err
		}
		sum.Write(b)
	}
	return 1<<32 | uint64(sum.Sum32()), nil
}

// writeRootChecksum stamps the last transaction, if that has a list. The file is good without, so an error is none. It is
// synced so that the meta page is not written again after anybody relies on it.
func writeRootChecksum(file *os.File) {
	m, err := readNewestMetaPage(file)
	if err != nil || m.freeListID == noFreeListPage {
		return
	}
	if checksum, err := computeRootChecksum(file, m); err == nil {
		_, _ = file.WriteAt(binary.LittleEndian.AppendUint64(nil, checksum), int64(m.txID%2*pageSize+rootChecksumOffset))
		_ = syscall.Fdatasync(int(file.Fd()))
	}
}

// freeList is the numbers of the pages that a transaction does not use, ascending, in 8 bytes each.
type freeList []byte

// parseFreeList reads the list in a page with its overflow pages.
func parseFreeList(b []byte) (freeList, bool) {
	le := binary.LittleEndian
	count, ids := uint64(le.Uint16(b[10:])), b[pageHeaderSize:]
	if count == 0xffff {
		count, ids = le.Uint64(ids), ids[8:]
	}
	if le.Uint16(b[8:]) != freeListPageFlag || count > uint64(len(ids)/8) {
		return nil, false
	}
	return ids[:8*count], true
}

func (l freeList) len() int              { return len(l) / 8 }
func (l freeList) pageIDAt(i int) uint64 { return binary.LittleEndian.Uint64(l[8*i:]) }

func (l freeList) contains(id uint64) bool {
	i := sort.Search(l.len(), func(i int) bool { return l.pageIDAt(i) >= id })
	return i < l.len() && l.pageIDAt(i) == id
}

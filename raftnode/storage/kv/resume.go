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
	large    = 8 << 20 // bytes from which on a file has the list, and is not read whole by Resume
	listPage = 0x10
	noList   = 1<<64 - 1
	stampAt  = headSize + metaSize
)

// Resume is Open for a start. Of a large file it reads a few pages: the others are checked when they are
// read, or by Check. After ErrDamaged, whenever it comes, the file is to be opened with Open.
func Resume(path string) (*Store, error) {
	s := &Store{path: path, pending: new(changes)}
	if err := s.open(true); err != nil {
		return nil, fmt.Errorf("open state file: %w", err)
	}
	s.second.resumes = !s.Checked()
	if m, err := newestMeta(s.file); err == nil && m.end >= large/pageSize && (s.Checked() || m.stamp == 0) {
		if err := s.relist(); err != nil {
			return nil, fmt.Errorf("open state file: %w", errors.Join(err, s.shut()))
		}
	}
	return s, nil
}

// relist has a large file list its free pages, if there is room.
func (s *Store) relist() error {
	if err := s.update(func(*bolt.Tx) error { return nil }); !isFull(err) {
		return err
	}
	return nil
}

// glance returns the sum of the records of a large file whose top is in order; else false.
func glance(file *os.File) (sum uint64, ok bool) {
	m, err := newestMeta(file)
	info, err2 := file.Stat()
	if err != nil || err2 != nil || m.list == noList || m.end < large/pageSize || m.end > uint64(info.Size())/pageSize {
		return 0, false
	}
	// There is no stamp if the power went right behind the transaction. Then nothing had time to rot.
	if stamp, err := stampOf(file, m); err != nil || m.stamp != 0 && m.stamp != stamp {
		return 0, false
	}
	v := newVerifier(file, m)
	if v.top(m) != nil {
		return 0, false
	}
	return v.notes.sum()
}

// stampOf returns the stamp that a meta page should have, which is not zero.
func stampOf(file io.ReaderAt, m metaPage) (uint64, error) {
	sum := crc32.New(castagnoli)
	for _, id := range []uint64{m.root, m.list} {
		b, err := readPages(file, id, m.end, m.end/(pageSize/8)+1)
		if err != nil {
			return 0, err
		}
		sum.Write(b)
	}
	return 1<<32 | uint64(sum.Sum32()), nil
}

// stamp stamps the last transaction, if that has a list. The file is good without, so an error is none. It is
// synced so that the meta page is not written again after anybody relies on it.
func stamp(file *os.File) {
	m, err := newestMeta(file)
	if err != nil || m.list == noList {
		return
	}
	if stamp, err := stampOf(file, m); err == nil {
		_, _ = file.WriteAt(binary.LittleEndian.AppendUint64(nil, stamp), int64(m.tx%2*pageSize+stampAt))
		_ = syscall.Fdatasync(int(file.Fd()))
	}
}

// freeList is the numbers of the pages that a transaction does not use, ascending, in 8 bytes each.
type freeList []byte

// listOf reads the list in a page with its overflow pages.
func listOf(b []byte) (freeList, bool) {
	le := binary.LittleEndian
	count, ids := uint64(le.Uint16(b[10:])), b[headSize:]
	if count == 0xffff {
		count, ids = le.Uint64(ids), ids[8:]
	}
	if le.Uint16(b[8:]) != listPage || count > uint64(len(ids)/8) {
		return nil, false
	}
	return ids[:8*count], true
}

func (l freeList) len() int        { return len(l) / 8 }
func (l freeList) at(i int) uint64 { return binary.LittleEndian.Uint64(l[8*i:]) }

func (l freeList) has(id uint64) bool {
	i := sort.Search(l.len(), func(i int) bool { return l.at(i) >= id })
	return i < l.len() && l.at(i) == id
}

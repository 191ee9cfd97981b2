package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"syscall"

	"redhen/raftnode/storage/vfs"
)

// scan is all that can be read of one copy.
type scan struct {
	there      bool
	headed     bool // its head can be read
	generation uint64
	batches    map[uint64][]byte // their records, by number
	synced     uint64            // batches of which a later one says so
	receipts   []receipt
	end, size  int64
	untidy     bool  // it is not just batches in their order, and then zeros
	cut        bool  // it ends within a sector, and not in the zeros ahead
	unread     error // the disk did not give a part
}

// scanFile finds every good batch of a file, wherever it stands.
func scanFile(fsys vfs.FS, path string) (*scan, error) {
	s := &scan{batches: map[uint64][]byte{}, end: block}
	f, err := fsys.OpenFile(path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if errors.Is(err, syscall.EIO) {
		s.there, s.unread = true, err
		return s, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close() // nothing was written
	if s.size, err = f.Size(); err != nil {
		return nil, err
	}
	s.there = true
	s.generation, s.headed = parseHead(s.read(f, 0, block))
	for at := int64(block); at < s.size; {
		at += s.step(f, at)
	}
	s.cut = s.size%sector != 0 && (s.untidy || s.size < s.end)
	return s, nil
}

// read returns n bytes, with zeros for those that are not to be had.
func (s *scan) read(f vfs.File, at, n int64) []byte {
	b := make([]byte, n)
	if _, err := f.ReadAt(b, at); err != nil && !errors.Is(err, io.EOF) {
		s.unread, s.untidy = err, true
	}
	return b
}

// step takes in what begins at an offset, and returns its length.
func (s *scan) step(f vfs.File, at int64) int64 {
	first := s.read(f, at, block)
	generation, n := binary.BigEndian.Uint64(first), int64(binary.BigEndian.Uint32(first[24:]))
	var b *batch
	if (generation == s.generation || !s.known()) && n <= maxRecords && at+sealSize+n <= s.size {
		b = parseBatch(s.read(f, at, sealSize+n))
	}
	if b == nil {
		s.untidy = s.untidy || bytes.Count(first, []byte{0}) < block
		return block
	}
	if n == 0 {
		s.receipts = append(s.receipts, parseReceipts(first[sealSize:])...)
	}
	s.untidy = s.untidy || at != s.end || b.number != uint64(len(s.batches))
	s.generation, s.batches[b.number], s.synced, s.end = generation, b.records, max(s.synced, b.synced), at+b.blocks()
	return b.blocks()
}

// known reports whether its generation is: that stands in the head, and in every batch.
func (s *scan) known() bool { return s.headed || len(s.batches) > 0 }

// unbroken returns how many batches there are before the first that is missing.
func (s *scan) unbroken() (n uint64) {
	for ; ; n++ {
		if _, ok := s.batches[n]; !ok {
			return n
		}
	}
}

// scans are those of all copies, in their order.
type scans []*scan

func scanAll(fsys vfs.FS, paths Paths) (ss scans, err error) {
	for _, p := range paths {
		s, err := scanFile(fsys, p)
		if err != nil {
			return nil, err
		}
		ss = append(ss, s)
	}
	return ss, nil
}

func (ss scans) there() bool { return slices.ContainsFunc(ss, func(s *scan) bool { return s.there }) }

// alike reports whether all copies say the same, and can be appended to.
func (ss scans) alike() bool {
	return !slices.ContainsFunc(ss, func(s *scan) bool {
		return !s.headed || s.untidy || s.cut || s.generation != ss[0].generation || !maps.EqualFunc(s.batches, ss[0].batches, bytes.Equal)
	})
}

// merged returns one scan for each generation, with every batch that one of its copies has.
func (ss scans) merged() (all scans) {
	for _, s := range ss {
		if !s.known() {
			continue
		}
		i := slices.IndexFunc(all, func(m *scan) bool { return m.generation == s.generation })
		if i < 0 {
			i, all = len(all), append(all, &scan{generation: s.generation, batches: map[uint64][]byte{}, unread: s.unread, cut: true})
		}
		m := all[i]
		for n, records := range s.batches {
			if len(m.batches[n]) == 0 {
				m.batches[n] = records
			}
		}
		m.synced, m.receipts = max(m.synced, s.synced), append(m.receipts, s.receipts...)
		m.cut = m.cut && s.cut
		if s.unread == nil {
			m.unread = nil
		}
	}
	return all
}

// harmed reports whether a copy lacks what no power cut takes. A later one that is missing or behind
// is not: a release that knows the first alone may have run.
func (ss scans) harmed() bool {
	first, last := ss[0], ss[len(ss)-1]
	return slices.ContainsFunc(ss, func(s *scan) bool {
		return s.there && (!first.there || !s.headed || s.cut || (s == first || s == last) && s.unbroken() < s.synced ||
			s.generation == first.generation && first.unbroken() < s.synced)
	})
}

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

// fileScan is all that can be read of one copy.
type fileScan struct {
	exists                 bool
	hasHeader              bool // its head can be read
	generation             uint64
	batches                map[uint64][]byte // their records, by number
	syncedBatches          uint64            // batches of which a later one says so
	receipts               []receipt
	lastBatchEnd, fileSize int64
	irregular              bool  // it is not just batches in their order, and then zeros
	truncated              bool  // it ends within a sector, and not in the zeros ahead
	readErr                error // the disk did not give a part
}

// scanFile finds every good batch of a file, wherever it stands.
func scanFile(fsys vfs.FS, path string) (*fileScan, error) {
	s := &fileScan{batches: map[uint64][]byte{}, lastBatchEnd: blockSize}
	f, err := fsys.OpenFile(path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if errors.Is(err, syscall.EIO) {
		s.exists, s.readErr = true, err
		return s, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close() // nothing was written
	if s.fileSize, err = f.Size(); err != nil {
		return nil, err
	}
	s.exists = true
	s.generation, s.hasHeader = parseFileHeader(s.readOrZeros(f, 0, blockSize))
	for at := int64(blockSize); at < s.fileSize; {
		at += s.scanBatchAt(f, at)
	}
	s.truncated = s.fileSize%sectorSize != 0 && (s.irregular || s.fileSize < s.lastBatchEnd)
	return s, nil
}

// readOrZeros returns n bytes, with zeros for those that are not to be had.
func (s *fileScan) readOrZeros(f vfs.File, at, n int64) []byte {
	b := make([]byte, n)
	if _, err := f.ReadAt(b, at); err != nil && !errors.Is(err, io.EOF) {
		s.readErr, s.irregular = err, true
	}
	return b
}

// scanBatchAt takes in what begins at an offset, and returns its length.
func (s *fileScan) scanBatchAt(f vfs.File, at int64) int64 {
	first := s.readOrZeros(f, at, blockSize)
	generation, n := binary.BigEndian.Uint64(first), int64(binary.BigEndian.Uint32(first[24:]))
	var b *batch
	if (generation == s.generation || !s.hasGeneration()) && n <= maxBatchBytes && at+sealSize+n <= s.fileSize {
		b = parseBatch(s.readOrZeros(f, at, sealSize+n))
	}
	if b == nil {
		s.irregular = s.irregular || bytes.Count(first, []byte{0}) < blockSize
		return blockSize
	}
	if n == 0 {
		s.receipts = append(s.receipts, parseReceipts(first[sealSize:])...)
	}
	s.irregular = s.irregular || at != s.lastBatchEnd || b.number != uint64(len(s.batches))
	s.generation, s.batches[b.number], s.syncedBatches, s.lastBatchEnd = generation, b.records, max(s.syncedBatches, b.syncedBatches), at+b.paddedSize()
	return b.paddedSize()
}

// hasGeneration reports whether its generation is: that stands in the head, and in every batch.
func (s *fileScan) hasGeneration() bool { return s.hasHeader || len(s.batches) > 0 }

// contiguousBatches returns how many batches there are before the first that is missing.
func (s *fileScan) contiguousBatches() (n uint64) {
	for ; ; n++ {
		if _, ok := s.batches[n]; !ok {
			return n
		}
	}
}

// fileScans are those of all copies, in their order.
type fileScans []*fileScan

func scanAllCopies(fsys vfs.FS, paths Paths) (ss fileScans, err error) {
	for _, p := range paths {
		s, err := scanFile(fsys, p)
		if err != nil {
			return nil, err
		}
		ss = append(ss, s)
	}
	return ss, nil
}

func (ss fileScans) anyExists() bool {
	return slices.ContainsFunc(ss, func(s *fileScan) bool { return s.exists })
}

// identicalAndClean reports whether all copies say the same, and can be appended to.
func (ss fileScans) identicalAndClean() bool {
	return !slices.ContainsFunc(ss, func(s *fileScan) bool {
		return !s.hasHeader || s.irregular || s.truncated || s.generation != ss[0].generation || !maps.EqualFunc(s.batches, ss[0].batches, bytes.Equal)
	})
}

// mergeByGeneration returns one scan for each generation, with every batch that one of its copies has.
func (ss fileScans) mergeByGeneration() (all fileScans) {
	for _, s := range ss {
		if !s.hasGeneration() {
			continue
		}
		i := slices.IndexFunc(all, func(m *fileScan) bool { return m.generation == s.generation })
		if i < 0 {
			i, all = len(all), append(all, &fileScan{generation: s.generation, batches: map[uint64][]byte{}, readErr: s.readErr, truncated: true})
		}
		m := all[i]
		for n, records := range s.batches {
			if len(m.batches[n]) == 0 {
				m.batches[n] = records
			}
		}
		m.syncedBatches, m.receipts = max(m.syncedBatches, s.syncedBatches), append(m.receipts, s.receipts...)
		m.truncated = m.truncated && s.truncated
		if s.readErr == nil {
			m.readErr = nil
		}
	}
	return all
}

// hasDamagedCopy reports whether a copy lacks what no power cut takes. A later one that is missing or behind
// is not: a release that knows the first alone may have run.
func (ss fileScans) hasDamagedCopy() bool {
	first, last := ss[0], ss[len(ss)-1]
	return slices.ContainsFunc(ss, func(s *fileScan) bool {
		return s.exists && (!first.exists || !s.hasHeader || s.truncated || (s == first || s == last) && s.contiguousBatches() < s.syncedBatches ||
			s.generation == first.generation && first.contiguousBatches() < s.syncedBatches)
	})
}

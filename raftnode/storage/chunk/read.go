package chunk

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"redhen/raftnode/storage/vfs"
)

// minLargeChunkSize is the size in bytes from which a chunk is read into a pooled buffer and has a
// CRC stored in its file's metadata.
const minLargeChunkSize = MaxSize / 4

// Get returns the contents of a chunk, verified by the CRC in its file's metadata or else by its
// hash. It returns [ErrMissing] if the store does not have the chunk. If the chunk is corrupt, Get
// quarantines it and returns [ErrDamaged]; the chunk is missing from then on. The caller owns the
// result and may pass it to [Store.RecycleBuffer].
func (s *Store) Get(h Hash) ([]byte, error) {
	s.accessCount.Add(1)
	b, err := s.readChunk(h, verifyByCRC)
	if errors.Is(err, ErrDamaged) {
		b, err = s.quarantine(h)
	}
	if err != nil {
		return nil, fmt.Errorf("get chunk %v: %w", h, err)
	}
	return b, nil
}

// RecycleBuffer takes back the buffer of a chunk that is not referenced anymore, so that another
// chunk can be read into it. Leaving these buffers to the garbage collector costs as much as
// reading and sending the chunks.
func (s *Store) RecycleBuffer(b []byte) {
	if cap(b) == MaxSize {
		s.bufferPool.Put((*[MaxSize]byte)(b[:MaxSize]))
	}
}

func (s *Store) allocBuffer(size int64) []byte {
	if size < minLargeChunkSize {
		return make([]byte, size)
	}
	if b, ok := s.bufferPool.Get().(*[MaxSize]byte); ok {
		return b[:size]
	}
	return make([]byte, size, MaxSize)
}

// verifyMode selects how thoroughly a read verifies a chunk.
type verifyMode int

const (
	verifyByCRC          verifyMode = iota // skip the hash if the CRC in the file's metadata matches
	verifyByHash                           // always check the SHA-256 hash
	verifyByHashUncached                   // check the hash and bypass the page cache
)

func (s *Store) readVerified(h Hash) ([]byte, error) { return s.readChunk(h, verifyByHash) }

// hasIntactCopy reports whether the store has an intact file for the chunk h, whose content is b.
// Comparing the bytes is much faster than hashing them again. If they differ, the hash decides,
// so that a bit that has flipped in b does not replace a good file.
func (s *Store) hasIntactCopy(h Hash, b []byte) bool {
	stored, err := s.readChunk(h, verifyByCRC)
	if err != nil {
		return false
	}
	defer s.RecycleBuffer(stored)
	return bytes.Equal(stored, b) || Sum(stored) == h
}

// readChunk reads a chunk and verifies it as mode specifies. If the hash shows that the chunk is
// intact, a missing or wrong CRC in the file's metadata is rewritten.
func (s *Store) readChunk(h Hash, mode verifyMode) ([]byte, error) {
	f, err := s.cfg.FS.OpenFile(s.prefixDirOf(h).chunkPath(h), os.O_RDONLY)
	if err != nil {
		return nil, mapNotExist(err)
	}
	defer f.Close()
	if mode == verifyByHashUncached {
		dropPageCache(f)
		defer dropPageCache(f)
	}
	b, err := readIntoBuffer(f, MaxSize, s.allocBuffer)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	label := computeContentCRC(b).label(h)
	hasLabel := label.matchesFile(f)
	if hasLabel && mode == verifyByCRC {
		return b, nil
	}
	if Sum(b) != h {
		return nil, ErrDamaged
	}
	if !hasLabel {
		s.setCRCLabel(f, label)
	}
	return b, nil
}

// readAll reads a whole file of at most limit bytes.
func readAll(f vfs.File, limit int64) ([]byte, error) {
	return readIntoBuffer(f, limit, func(size int64) []byte { return make([]byte, size) })
}

func readIntoBuffer(f vfs.File, limit int64, buffer func(size int64) []byte) ([]byte, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > limit {
		return nil, fmt.Errorf("file of %d bytes: want at most %d", size, limit)
	}
	b := buffer(size)
	if n, err := f.ReadAt(b, 0); n < len(b) {
		return nil, err
	}
	return b, nil
}

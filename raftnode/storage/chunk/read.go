package chunk

import (
	"errors"
	"fmt"
	"os"

	"redhen/raftnode/storage/vfs"
)

// minLargeChunkSize is from how many bytes on a chunk is read into a buffer that serves again, and has a stamp.
const minLargeChunkSize = MaxSize / 4

// Get returns the chunk, verified: by its stamp, or else by its name. ErrMissing when it is not here; ErrDamaged,
// once, when it had rotted. The bytes are the caller's, who may Recycle them.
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

// RecycleBuffer takes the bytes of a chunk that nobody looks at any more, to read another one into them.
// To leave them to the garbage collector costs as much as reading and sending them.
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

// verifyMode says how hard a read looks.
type verifyMode int

const (
	verifyByCRC          verifyMode = iota // a stamp that fits will do
	verifyByHash                           // the SHA-256 decides
	verifyByHashUncached                   // the same, of what the disk itself has
)

func (s *Store) readVerified(h Hash) ([]byte, error) { return s.readChunk(h, verifyByHash) }

// readChunk reads a chunk. One that proves to be whole by its name has the right stamp afterwards.
func (s *Store) readChunk(h Hash, mode verifyMode) ([]byte, error) {
	f, err := s.cfg.FS.OpenFile(s.prefixDirOf(h).chunkPath(h), os.O_RDONLY)
	if err != nil {
		return nil, mapNotExist(err)
	}
	defer f.Close()
	if mode == verifyByHashUncached {
		dropCache(f)
		defer dropCache(f)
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

// readAll reads a file of at most limit bytes.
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

package chunk

import (
	"errors"
	"fmt"
	"os"

	"redhen/raftnode/storage/vfs"
)

// large is from how many bytes on a chunk is read into a buffer that serves again, and has a stamp.
const large = Size / 4

// Get returns the chunk, verified: by its stamp, or else by its name. ErrMissing when it is not here; ErrDamaged,
// once, when it had rotted. The bytes are the caller's, who may Recycle them.
func (s *Store) Get(h Hash) ([]byte, error) {
	s.reads.Add(1)
	b, err := s.readFrom(h, quickly)
	if errors.Is(err, ErrDamaged) {
		b, err = s.setAside(h)
	}
	if err != nil {
		return nil, fmt.Errorf("get chunk %v: %w", h, err)
	}
	return b, nil
}

// Recycle takes the bytes of a chunk that nobody looks at any more, to read another one into them.
// To leave them to the garbage collector costs as much as reading and sending them.
func (s *Store) Recycle(b []byte) {
	if cap(b) == Size {
		s.buffers.Put((*[Size]byte)(b[:Size]))
	}
}

func (s *Store) buffer(size int64) []byte {
	if size < large {
		return make([]byte, size)
	}
	if b, ok := s.buffers.Get().(*[Size]byte); ok {
		return b[:size]
	}
	return make([]byte, size, Size)
}

// care says how hard a read looks.
type care int

const (
	quickly  care = iota // a stamp that fits will do
	byName               // the SHA-256 decides
	fromDisk             // the same, of what the disk itself has
)

func (s *Store) read(h Hash) ([]byte, error) { return s.readFrom(h, byName) }

// readFrom reads a chunk. One that proves to be whole by its name has the right stamp afterwards.
func (s *Store) readFrom(h Hash, how care) ([]byte, error) {
	f, err := s.cfg.FS.OpenFile(s.folder(h).name(h), os.O_RDONLY)
	if err != nil {
		return nil, asMissing(err)
	}
	defer f.Close()
	if how == fromDisk {
		dropCache(f)
		defer dropCache(f)
	}
	b, err := readInto(f, Size, s.buffer)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	stamp := checksumOf(b).stamp(h)
	stamped := stamp.isOn(f)
	if stamped && how == quickly {
		return b, nil
	}
	if Sum(b) != h {
		return nil, ErrDamaged
	}
	if !stamped {
		s.stampFile(f, stamp)
	}
	return b, nil
}

// readAll reads a file of at most limit bytes.
func readAll(f vfs.File, limit int64) ([]byte, error) {
	return readInto(f, limit, func(size int64) []byte { return make([]byte, size) })
}

func readInto(f vfs.File, limit int64, buffer func(size int64) []byte) ([]byte, error) {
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

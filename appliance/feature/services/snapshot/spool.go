package snapshot

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"

	"github.com/klauspost/compress/zstd"

	"redhen/provision/wire"
)

const (
	// spoolBufferSize is how much of a delta stays in memory. A smaller delta is compressed only
	// after the pause, and never touches the disk.
	spoolBufferSize = 4 << 20
	// maxSpoolSize allows for reading the largest volumes twice.
	maxSpoolSize = 9 << 30
)

// spool compresses records, and holds them for an upload. After an error it ignores all records.
type spool struct {
	dir    string    // for the file
	stream io.Writer // replaces the file if it is set

	buffer  bytes.Buffer // records that are not yet compressed
	frame   []byte       // the compressed end
	encoder *zstd.Encoder
	file    *os.File // the compressed beginning; it has no name
	size    int64    // of the compressed beginning
	err     error
}

func (s *spool) add(r record) {
	if s.err == nil {
		s.err = wire.Write(&s.buffer, r)
	}
	if s.err == nil && s.buffer.Len() >= spoolBufferSize {
		s.compress()
		s.err = cmp.Or(s.err, s.flush())
	}
}

func (s *spool) compress() {
	if s.err == nil && s.encoder == nil {
		s.encoder, s.err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(maxWindowSize), zstd.WithLowerEncoderMem(true))
	}
	if s.err == nil {
		s.frame = s.encoder.EncodeAll(s.buffer.Bytes(), s.frame)
		s.buffer.Reset()
	}
}

func (s *spool) flush() (err error) {
	if s.stream == nil {
		if s.file, err = createUnnamed(s.dir); err != nil {
			return err
		}
		s.stream = s.file
	}
	if s.size += int64(len(s.frame)); s.size > maxSpoolSize {
		return ErrTooLarge
	}
	_, err = s.stream.Write(s.frame)
	s.frame = s.frame[:0]
	return err
}

// finish compresses the remaining records, and returns the spool's first error.
func (s *spool) finish() error {
	s.compress()
	s.buffer, s.encoder = bytes.Buffer{}, nil
	return s.failure()
}

func (s *spool) failure() error {
	if s.err != nil {
		return fmt.Errorf("spool snapshot: %w", s.err)
	}
	return nil
}

func (s *spool) reader() io.Reader {
	return io.MultiReader(io.NewSectionReader(s.file, 0, s.size), bytes.NewReader(s.frame))
}

func (s *spool) close() {
	s.file.Close() // the file may be nil, and its content is no longer needed
}

// createUnnamed creates a file that disappears when it is closed, or when the process ends.
func createUnnamed(dir string) (*os.File, error) {
	f, err := os.CreateTemp(dir, "snapshot-*.tmp")
	if err == nil {
		if err = os.Remove(f.Name()); err != nil {
			f.Close()
		}
	}
	return f, err
}

package backup

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
)

// spool is temporary storage. It stays in memory up to memoryLimit bytes, and then moves to a file
// without a name, so a crash leaves nothing behind. It is not safe for concurrent use.
type spool struct {
	tempPrefix  string
	memoryLimit int64

	file   *os.File // nil while everything is in buffer
	buffer []byte
}

// writeAt stores data at an offset, which may lie beyond the end.
func (s *spool) writeAt(data []byte, offset int64) (err error) {
	end := offset + int64(len(data))
	if s.file == nil && end <= s.memoryLimit {
		s.buffer = append(s.buffer, make([]byte, max(0, int(end)-len(s.buffer)))...)
		copy(s.buffer[offset:], data)
		return nil
	}
	if s.file == nil {
		err = s.moveToFile()
	}
	if err == nil {
		_, err = s.file.WriteAt(data, offset)
	}
	if err != nil {
		return fmt.Errorf("write a temporary file at this box: %v", err) // not wrapped, because the target is not to blame
	}
	return nil
}

func (s *spool) moveToFile() error {
	path := s.tempPrefix + rand.Text()
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = os.Remove(path)
	if err == nil {
		_, err = file.Write(s.buffer)
	}
	if err != nil {
		file.Close()
		return err
	}
	s.file = file
	s.buffer = nil
	return nil
}

// ReadAt implements [io.ReaderAt].
func (s *spool) ReadAt(data []byte, offset int64) (int, error) {
	if s.file == nil {
		return bytes.NewReader(s.buffer).ReadAt(data, offset)
	}
	return s.file.ReadAt(data, offset)
}

// close does nothing if s is nil.
func (s *spool) close() {
	if s != nil && s.file != nil {
		s.file.Close()
	}
}

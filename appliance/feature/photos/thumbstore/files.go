package thumbstore

import (
	"errors"
	"io"
	"math"
	"os"
	"sync"

	"redhen/raftnode/storage/vfs"
)

const (
	thumbAlignment  = 16    // prints begin at multiples of it: 32 bits reach 64 GB
	thumbHeaderSize = 8 + 4 // before a JPEG stand its key and its checksum
)

// fileExtent is where a print is in its file; zero is nowhere.
type fileExtent struct {
	blockOffset uint32 // in units
	size        uint32 // of the JPEG, in bytes
}

func (p fileExtent) startOffset() int64 { return int64(p.blockOffset) * thumbAlignment }
func (p fileExtent) paddedSize() int64 {
	return (thumbHeaderSize + int64(p.size) + thumbAlignment - 1) / thumbAlignment * thumbAlignment
}
func (p fileExtent) endOffset() int64 { return p.startOffset() + p.paddedSize() }

// randomAccessFile is what a shelf needs of one.
type randomAccessFile interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Truncate(size int64) error
}

// appendFile is a file that grows at its end.
type appendFile struct {
	randomAccessFile
	appendOffset int64 // what a write left behind it is written over
}

// openAppendFile opens a file of whole steps of bytes.
func openAppendFile(disk vfs.FS, name string, flag int, alignment int64) (appendFile, error) {
	f, err := disk.OpenFile(name, os.O_RDWR|flag)
	if err != nil {
		return appendFile{}, err
	}
	size, err := f.Size()
	if err != nil {
		f.Close()
		return appendFile{}, err
	}
	return appendFile{f, size / alignment * alignment}, nil
}

func (t *appendFile) append(b []byte) error {
	if _, err := t.WriteAt(b, t.appendOffset); err != nil {
		t.Truncate(t.appendOffset) // a full disk gets back what it can
		return err
	}
	t.appendOffset += int64(len(b))
	return nil
}

// storeFiles is the two files of a shelf; zero before they are made.
type storeFiles struct{ records, thumbnails appendFile }

func (p *storeFiles) close() {
	if p.records.randomAccessFile != nil {
		p.records.Close()
		p.thumbnails.Close()
	}
}

func (p *storeFiles) appendThumbnail(key Key, jpeg []byte) (fileExtent, error) {
	if len(jpeg) == 0 || len(jpeg) > MaxThumbnailBytes || p.thumbnails.appendOffset/thumbAlignment > math.MaxUint32 {
		return fileExtent{}, errors.New("it does not fit")
	}
	at := fileExtent{uint32(p.thumbnails.appendOffset / thumbAlignment), uint32(len(jpeg))}
	b := make([]byte, 0, at.paddedSize())
	b = append(bigEndian.AppendUint32(bigEndian.AppendUint64(b, uint64(key)), checksum(jpeg)), jpeg...)
	return at, p.thumbnails.append(b[:cap(b)])
}

// readThumbnail returns a print, nil unless it is whole, and that of the key.
func (p *storeFiles) readThumbnail(key Key, at fileExtent) []byte {
	if at.size == 0 || p.thumbnails.randomAccessFile == nil {
		return nil
	}
	b := make([]byte, thumbHeaderSize+at.size)
	if n, _ := p.thumbnails.ReadAt(b, at.startOffset()); n < len(b) || Key(bigEndian.Uint64(b)) != key || bigEndian.Uint32(b[8:]) != checksum(b[thumbHeaderSize:]) {
		return nil
	}
	return b[thumbHeaderSize:]
}

// wipeThumbnail writes zeros over a print, if it is the one of the key. That needs no room.
func (p *storeFiles) wipeThumbnail(key Key, at fileExtent) {
	if at.size == 0 || p.thumbnails.randomAccessFile == nil {
		return
	}
	var storedKey [8]byte
	if p.thumbnails.ReadAt(storedKey[:], at.startOffset()); Key(bigEndian.Uint64(storedKey[:])) == key {
		p.thumbnails.WriteAt(make([]byte, at.paddedSize()), at.startOffset())
	}
}

// memoryFile is a file for a shelf without a disk.
type memoryFile struct {
	mu   sync.RWMutex
	data []byte
}

func (m *memoryFile) ReadAt(b []byte, at int64) (int, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if n := copy(b, m.data[min(at, int64(len(m.data))):]); n < len(b) {
		return n, io.EOF
	}
	return len(b), nil
}

func (m *memoryFile) WriteAt(b []byte, at int64) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.data = append(m.data, make([]byte, max(0, int(at)+len(b)-len(m.data)))...)
	return copy(m.data[at:], b), nil
}

func (m *memoryFile) Close() error         { return nil }
func (m *memoryFile) Truncate(int64) error { return errors.ErrUnsupported }

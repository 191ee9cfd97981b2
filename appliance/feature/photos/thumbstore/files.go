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
	unit = 16    // prints begin at multiples of it: 32 bits reach 64 GB
	head = 8 + 4 // before a JPEG stand its key and its checksum
)

// place is where a print is in its file; zero is nowhere.
type place struct {
	at   uint32 // in units
	size uint32 // of the JPEG, in bytes
}

func (p place) begin() int64 { return int64(p.at) * unit }
func (p place) room() int64  { return (head + int64(p.size) + unit - 1) / unit * unit }
func (p place) end() int64   { return p.begin() + p.room() }

// file is what a shelf needs of one.
type file interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Truncate(size int64) error
}

// tail is a file that grows at its end.
type tail struct {
	file
	end int64 // what a write left behind it is written over
}

// openTail opens a file of whole steps of bytes.
func openTail(disk vfs.FS, name string, flag int, step int64) (tail, error) {
	f, err := disk.OpenFile(name, os.O_RDWR|flag)
	if err != nil {
		return tail{}, err
	}
	size, err := f.Size()
	if err != nil {
		f.Close()
		return tail{}, err
	}
	return tail{f, size / step * step}, nil
}

func (t *tail) append(b []byte) error {
	if _, err := t.WriteAt(b, t.end); err != nil {
		t.Truncate(t.end) // a full disk gets back what it can
		return err
	}
	t.end += int64(len(b))
	return nil
}

// pair is the two files of a shelf; zero before they are made.
type pair struct{ facts, jpegs tail }

func (p *pair) close() {
	if p.facts.file != nil {
		p.facts.Close()
		p.jpegs.Close()
	}
}

func (p *pair) write(key Key, jpeg []byte) (place, error) {
	if len(jpeg) == 0 || len(jpeg) > MaxJPEG || p.jpegs.end/unit > math.MaxUint32 {
		return place{}, errors.New("it does not fit")
	}
	at := place{uint32(p.jpegs.end / unit), uint32(len(jpeg))}
	b := make([]byte, 0, at.room())
	b = append(be.AppendUint32(be.AppendUint64(b, uint64(key)), checksum(jpeg)), jpeg...)
	return at, p.jpegs.append(b[:cap(b)])
}

// read returns a print, nil unless it is whole, and that of the key.
func (p *pair) read(key Key, at place) []byte {
	if at.size == 0 || p.jpegs.file == nil {
		return nil
	}
	b := make([]byte, head+at.size)
	if n, _ := p.jpegs.ReadAt(b, at.begin()); n < len(b) || Key(be.Uint64(b)) != key || be.Uint32(b[8:]) != checksum(b[head:]) {
		return nil
	}
	return b[head:]
}

// wipe writes zeros over a print, if it is the one of the key. That needs no room.
func (p *pair) wipe(key Key, at place) {
	if at.size == 0 || p.jpegs.file == nil {
		return
	}
	var has [8]byte
	if p.jpegs.ReadAt(has[:], at.begin()); Key(be.Uint64(has[:])) == key {
		p.jpegs.WriteAt(make([]byte, at.room()), at.begin())
	}
}

// memory is a file for a shelf without a disk.
type memory struct {
	mu sync.RWMutex
	b  []byte
}

func (m *memory) ReadAt(b []byte, at int64) (int, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if n := copy(b, m.b[min(at, int64(len(m.b))):]); n < len(b) {
		return n, io.EOF
	}
	return len(b), nil
}

func (m *memory) WriteAt(b []byte, at int64) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.b = append(m.b, make([]byte, max(0, int(at)+len(b)-len(m.b)))...)
	return copy(m.b[at:], b), nil
}

func (m *memory) Close() error         { return nil }
func (m *memory) Truncate(int64) error { return errors.ErrUnsupported }

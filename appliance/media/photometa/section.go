package photometa

import (
	"encoding/binary"
	"io"
)

var (
	bigEndian    = binary.BigEndian
	littleEndian = binary.LittleEndian
)

// What one file may cost.
const (
	maxReadsPerFile = 2048
	maxReadSize     = 256 << 10
)

// fileSection is a range of a file. What lies outside it reads as nothing.
type fileSection struct {
	r            io.ReaderAt
	offset, size int64
	readsLeft    *int // that are left for the whole file
}

// readBytes returns n bytes, nil unless all are there.
func (p fileSection) readBytes(at, n int64) []byte {
	if at < 0 || n <= 0 || n > maxReadSize || at > p.size-n || *p.readsLeft <= 0 {
		return nil
	}
	*p.readsLeft--
	b := make([]byte, n)
	if got, _ := p.r.ReadAt(b, p.offset+at); got < len(b) {
		*p.readsLeft = 0
		return nil
	}
	return b
}

// readAll returns the bytes of a small part.
func (p fileSection) readAll() []byte { return p.readBytes(0, p.size) }

// subsection returns a range of p, as far as it is there.
func (p fileSection) subsection(at, n int64) fileSection {
	if at < 0 || at > p.size || n < 0 {
		at, n = 0, 0
	}
	return fileSection{p.r, p.offset + at, min(n, p.size-at), p.readsLeft}
}

// sliceFrom returns the rest of p.
func (p fileSection) sliceFrom(at int64) fileSection { return p.subsection(at, p.size) }

// byteCursor reads numbers from bytes. Behind their end all are zero.
type byteCursor []byte

// readUint reads a number of n bytes, the highest first.
func (c *byteCursor) readUint(n int) (v uint64) {
	if len(*c) < n {
		*c = nil
		return 0
	}
	for _, b := range (*c)[:n] {
		v = v<<8 | uint64(b)
	}
	*c = (*c)[n:]
	return v
}

// readShortOrLong reads a number that has twice the bytes where long is true.
func (c *byteCursor) readShortOrLong(n int, long bool) uint64 {
	if long {
		n *= 2
	}
	return c.readUint(n)
}

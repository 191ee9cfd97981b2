package photometa

import (
	"encoding/binary"
	"io"
)

var (
	bigEndian    = binary.BigEndian
	littleEndian = binary.LittleEndian
)

// Limits on the number and the size of the reads from one file.
const (
	maxReadsPerFile = 2048
	maxReadSize     = 256 << 10
)

// fileSection is a byte range of a file. Reads outside the range return nothing.
type fileSection struct {
	r            io.ReaderAt
	offset, size int64
	readsLeft    *int // how many more reads are allowed; shared by all sections of the file
}

// readBytes returns the n bytes at offset at, or nil if they cannot all be read.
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

// readAll returns the content of the section, or nil if it is longer than maxReadSize.
func (p fileSection) readAll() []byte { return p.readBytes(0, p.size) }

// subsection returns the n bytes at offset at as a section, truncated at the end of p.
func (p fileSection) subsection(at, n int64) fileSection {
	if at < 0 || at > p.size || n < 0 {
		at, n = 0, 0
	}
	return fileSection{p.r, p.offset + at, min(n, p.size-at), p.readsLeft}
}

// sliceFrom returns the section from offset at to the end of p.
func (p fileSection) sliceFrom(at int64) fileSection { return p.subsection(at, p.size) }

// byteCursor reads integers from a byte slice. Reads past the end return zero.
type byteCursor []byte

// readUint consumes a big-endian integer of n bytes.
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

// readShortOrLong consumes an integer of n bytes, or of 2*n bytes if long is true.
func (c *byteCursor) readShortOrLong(n int, long bool) uint64 {
	if long {
		n *= 2
	}
	return c.readUint(n)
}

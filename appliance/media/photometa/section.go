package photometa

import (
	"bytes"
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
	// A read counts once more for every bytesPerExtraRead bytes. This limits the total to 16 MiB, even
	// if many offsets in a file point to the same large block.
	bytesPerExtraRead = 8 << 10
)

// fileSection is a byte range of a file. Reads outside the range return nothing.
type fileSection struct {
	r            io.ReaderAt
	offset, size int64
	readsLeft    *int // how many more reads are allowed; shared by all sections of the file
}

// newFileSection returns the section that spans a whole file.
func newFileSection(r io.ReaderAt, size int64) fileSection {
	return fileSection{r: r, size: max(size, 0), readsLeft: new(maxReadsPerFile)}
}

// newMemorySection returns a section for data that was decoded from a file.
func newMemorySection(data []byte) fileSection {
	return newFileSection(bytes.NewReader(data), int64(len(data)))
}

// readBytes returns the n bytes at offset at, or nil if they cannot all be read.
func (s fileSection) readBytes(at, n int64) []byte {
	if at < 0 || n <= 0 || n > maxReadSize || at > s.size-n || *s.readsLeft <= 0 {
		return nil
	}
	*s.readsLeft -= 1 + int(n/bytesPerExtraRead)
	b := make([]byte, n)
	if got, _ := s.r.ReadAt(b, s.offset+at); got < len(b) {
		*s.readsLeft = 0
		return nil
	}
	return b
}

// readAll returns the content of the section, or nil if it is longer than maxReadSize.
func (s fileSection) readAll() []byte { return s.readBytes(0, s.size) }

// readPrefix returns up to limit bytes from the start of the section, in several reads if necessary.
func (s fileSection) readPrefix(limit int64) (b []byte) {
	for at, end := int64(0), min(s.size, limit); at < end; at += maxReadSize {
		b = append(b, s.readBytes(at, min(end-at, maxReadSize))...)
	}
	return b
}

// bigEndianAt returns the unsigned integer of n bytes at offset at, or zero if it cannot be read.
func (s fileSection) bigEndianAt(at, n int64) (v int64) {
	for _, b := range s.readBytes(at, n) {
		v = v<<8 | int64(b)
	}
	return v
}

// littleEndianAt is like bigEndianAt for the opposite byte order.
func (s fileSection) littleEndianAt(at, n int64) (v int64) {
	for i, b := range s.readBytes(at, n) {
		v |= int64(b) << (8 * i)
	}
	return v
}

// hasPrefix reports whether the section starts with prefix.
func (s fileSection) hasPrefix(prefix string) bool {
	return string(s.readBytes(0, int64(len(prefix)))) == prefix
}

// readText returns the text at the start of the section, from at most maxTextTagBytes bytes.
func (s fileSection) readText() string {
	return cleanText(s.readBytes(0, min(s.size, maxTextTagBytes)))
}

// subsection returns the n bytes at offset at as a section, truncated at the end of s.
func (s fileSection) subsection(at, n int64) fileSection {
	if at < 0 || at > s.size || n < 0 {
		at, n = 0, 0
	}
	return fileSection{s.r, s.offset + at, min(n, s.size-at), s.readsLeft}
}

// sliceFrom returns the section from offset at to the end of s.
func (s fileSection) sliceFrom(at int64) fileSection { return s.subsection(at, s.size) }

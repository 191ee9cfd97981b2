package photometa

import (
	"encoding/binary"
	"io"
)

var (
	be = binary.BigEndian
	le = binary.LittleEndian
)

// What one file may cost.
const (
	maxReads = 2048
	maxRead  = 256 << 10
)

// part is a range of a file. What lies outside it reads as nothing.
type part struct {
	r        io.ReaderAt
	at, size int64
	reads    *int // that are left for the whole file
}

// bytes returns n bytes, nil unless all are there.
func (p part) bytes(at, n int64) []byte {
	if at < 0 || n <= 0 || n > maxRead || at > p.size-n || *p.reads <= 0 {
		return nil
	}
	*p.reads--
	b := make([]byte, n)
	if got, _ := p.r.ReadAt(b, p.at+at); got < len(b) {
		*p.reads = 0
		return nil
	}
	return b
}

// all returns the bytes of a small part.
func (p part) all() []byte { return p.bytes(0, p.size) }

// sub returns a range of p, as far as it is there.
func (p part) sub(at, n int64) part {
	if at < 0 || at > p.size || n < 0 {
		at, n = 0, 0
	}
	return part{p.r, p.at + at, min(n, p.size-at), p.reads}
}

// from returns the rest of p.
func (p part) from(at int64) part { return p.sub(at, p.size) }

// cursor reads numbers from bytes. Behind their end all are zero.
type cursor []byte

// take reads a number of n bytes, the highest first.
func (c *cursor) take(n int) (v uint64) {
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

// either reads a number that has twice the bytes where long is true.
func (c *cursor) either(n int, long bool) uint64 {
	if long {
		n *= 2
	}
	return c.take(n)
}

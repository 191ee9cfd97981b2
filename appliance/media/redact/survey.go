package redact

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

// What one file may cost.
const (
	window    = 64 << 10 // bytes that are read at once
	maxTable  = 16 << 20 // bytes of one table of a film: ten hours have less
	maxPut    = 16 << 20 // bytes of all patches
	maxPieces = 1 << 20  // spans and patches
	maxDepth  = 16       // of pictures in pictures, and of directories
)

var be, le = binary.BigEndian, binary.LittleEndian

// survey is one look through a file. Its methods report whether they understood their part; after
// false the caller gives up too, or takes back by try what they found.
type survey struct {
	r    io.ReaderAt
	size int64
	err  error // the first one: from then on nothing is read

	buf   []byte // the file from bufAt on
	bufAt int64
	left  int64 // of the work that it may make, in bytes: parts may point at each other for ever
	depth int

	kept  []span
	put   []patch
	bytes int // of put
}

func newSurvey(r io.ReaderAt, size int64) *survey {
	return &survey{r: r, size: size, left: 8*size + 4<<20}
}

// spend counts work, and reports whether the survey goes on.
func (s *survey) spend(n int64) bool {
	if s.left -= n; s.err == nil && (s.left < 0 || len(s.kept)+len(s.put) > maxPieces || s.bytes > maxPut) {
		s.err = ErrUnknown
	}
	return s.err == nil
}

// head returns up to n first bytes of a part, none after an error. They hold until the next read.
func (s *survey) head(p span, n int64) []byte {
	n = min(n, p.size())
	if n <= 0 || !s.spend(min(n, 16)) {
		return nil
	}
	if p.at < s.bufAt || p.at+n > s.bufAt+int64(len(s.buf)) {
		want := min(max(n, 4<<10), s.size-p.at)
		if int64(cap(s.buf)) < want {
			s.buf = make([]byte, want)
		}
		s.buf, s.bufAt = s.buf[:want], p.at
		if got, err := s.r.ReadAt(s.buf, p.at); int64(got) < want {
			s.err = fmt.Errorf("veil: read: %w", err)
		}
		if !s.spend(want) {
			return nil
		}
	}
	return s.buf[p.at-s.bufAt:][:n]
}

// ahead returns some first bytes of a part: those that were read already, if they are worth a look.
func (s *survey) ahead(p span) []byte {
	if have := s.bufAt + int64(len(s.buf)) - p.at; p.at >= s.bufAt && have >= 16 {
		return s.head(p, have)
	}
	return s.head(p, window)
}

// all returns a copy of a part, nil if it is too large.
func (s *survey) all(p span) []byte {
	if p.size() > maxTable || !s.spend(p.size()) {
		return nil
	}
	return bytes.Clone(s.head(p, p.size()))
}

// begins reports whether a part begins with a text.
func (s *survey) begins(p span, text string) bool { return string(s.head(p, int64(len(text)))) == text }

// keep lets a part go out as it is.
func (s *survey) keep(p span) {
	if p.size() > 0 && s.spend(1) {
		s.kept = append(s.kept, p)
	}
}

// write has bytes go out in the place of those from at on.
func (s *survey) write(at int64, b []byte) {
	if s.bytes += len(b); len(b) > 0 && s.spend(1) {
		s.put = append(s.put, patch{at, b})
	}
}

// try takes back what fn has found unless it has understood all: that part goes out as zeros.
func (s *survey) try(fn func() bool) bool {
	kept, put := len(s.kept), len(s.put)
	s.depth++
	ok := s.depth <= maxDepth && s.err == nil && fn()
	if s.depth--; !ok {
		s.kept, s.put = s.kept[:kept], s.put[:put]
	}
	return ok
}

// fields takes numbers off the front of a table, big-endian. Past its end they are zero, and short is set.
type fields struct {
	b     []byte
	short bool
}

func (f *fields) take(n int) []byte {
	if n > len(f.b) {
		f.b, f.short = nil, true
		return nil
	}
	front := f.b[:n]
	f.b = f.b[n:]
	return front
}

// number takes one of up to 8 bytes. One that no file is long enough for is short, too.
func (f *fields) number(n int) (v int64) {
	for _, b := range f.take(n) {
		if v = v<<8 | int64(b); v > 1<<50 {
			f.short = true
			return 0
		}
	}
	return v
}

package redact

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

// What one file may cost.
const (
	readWindowSize     = 64 << 10 // bytes that are read at once
	maxTableSize       = 16 << 20 // bytes of one table of a film: ten hours have less
	maxPatchBytes      = 16 << 20 // bytes of all patches
	maxSpansAndPatches = 1 << 20  // spans and patches
	maxNestingDepth    = 16       // of pictures in pictures, and of directories
)

var bigEndian, littleEndian = binary.BigEndian, binary.LittleEndian

// analyzer is one look through a file. Its methods report whether they understood their part; after
// false the caller gives up too, or takes back by try what they found.
type analyzer struct {
	r    io.ReaderAt
	size int64
	err  error // the first one: from then on nothing is read

	buf          []byte // the file from bufOffset on
	bufOffset    int64
	workBudget   int64 // of the work that it may make, in bytes: parts may point at each other for ever
	nestingDepth int

	keptSpans  []byteSpan
	patches    []bytePatch
	patchBytes int // of put
}

func newAnalyzer(r io.ReaderAt, size int64) *analyzer {
	return &analyzer{r: r, size: size, workBudget: 8*size + 4<<20}
}

// spendBudget counts work, and reports whether the survey goes on.
func (s *analyzer) spendBudget(n int64) bool {
	if s.workBudget -= n; s.err == nil && (s.workBudget < 0 || len(s.keptSpans)+len(s.patches) > maxSpansAndPatches || s.patchBytes > maxPatchBytes) {
		s.err = ErrUnsupportedFormat
	}
	return s.err == nil
}

// peek returns up to n first bytes of a part, none after an error. They hold until the next read.
func (s *analyzer) peek(p byteSpan, n int64) []byte {
	n = min(n, p.size())
	if n <= 0 || !s.spendBudget(min(n, 16)) {
		return nil
	}
	if p.start < s.bufOffset || p.start+n > s.bufOffset+int64(len(s.buf)) {
		want := min(max(n, 4<<10), s.size-p.start)
		if int64(cap(s.buf)) < want {
			s.buf = make([]byte, want)
		}
		s.buf, s.bufOffset = s.buf[:want], p.start
		if got, err := s.r.ReadAt(s.buf, p.start); int64(got) < want {
			s.err = fmt.Errorf("veil: read: %w", err)
		}
		if !s.spendBudget(want) {
			return nil
		}
	}
	return s.buf[p.start-s.bufOffset:][:n]
}

// peekBuffered returns some first bytes of a part: those that were read already, if they are worth a look.
func (s *analyzer) peekBuffered(p byteSpan) []byte {
	if have := s.bufOffset + int64(len(s.buf)) - p.start; p.start >= s.bufOffset && have >= 16 {
		return s.peek(p, have)
	}
	return s.peek(p, readWindowSize)
}

// readAll returns a copy of a part, nil if it is too large.
func (s *analyzer) readAll(p byteSpan) []byte {
	if p.size() > maxTableSize || !s.spendBudget(p.size()) {
		return nil
	}
	return bytes.Clone(s.peek(p, p.size()))
}

// hasPrefix reports whether a part begins with a text.
func (s *analyzer) hasPrefix(p byteSpan, text string) bool {
	return string(s.peek(p, int64(len(text)))) == text
}

// keepSpan lets a part go out as it is.
func (s *analyzer) keepSpan(p byteSpan) {
	if p.size() > 0 && s.spendBudget(1) {
		s.keptSpans = append(s.keptSpans, p)
	}
}

// addPatch has bytes go out in the place of those from at on.
func (s *analyzer) addPatch(at int64, b []byte) {
	if s.patchBytes += len(b); len(b) > 0 && s.spendBudget(1) {
		s.patches = append(s.patches, bytePatch{at, b})
	}
}

// tryParse takes back what fn has found unless it has understood all: that part goes out as zeros.
func (s *analyzer) tryParse(fn func() bool) bool {
	kept, patches := len(s.keptSpans), len(s.patches)
	s.nestingDepth++
	ok := s.nestingDepth <= maxNestingDepth && s.err == nil && fn()
	if s.nestingDepth--; !ok {
		s.keptSpans, s.patches = s.keptSpans[:kept], s.patches[:patches]
	}
	return ok
}

// fieldReader takes numbers off the front of a table, big-endian. Past its end they are zero, and short is set.
type fieldReader struct {
	remaining []byte
	truncated bool
}

func (f *fieldReader) readBytes(n int) []byte {
	if n > len(f.remaining) {
		f.remaining, f.truncated = nil, true
		return nil
	}
	front := f.remaining[:n]
	f.remaining = f.remaining[n:]
	return front
}

// readInt takes one of up to 8 bytes. One that no file is long enough for is short, too.
func (f *fieldReader) readInt(n int) (v int64) {
	for _, b := range f.readBytes(n) {
		if v = v<<8 | int64(b); v > 1<<50 {
			f.truncated = true
			return 0
		}
	}
	return v
}

// Package redact removes private metadata from a photo or video before it is shared. It removes the
// location, the owner's name, the camera's serial number, and previews that may show more than the
// image does.
//
// The package works with an allowlist and does not search for private data. It finds the bytes that
// are needed to display the image, and a few facts such as the date, and replaces everything else
// with zeros. This also removes metadata that future cameras add, and data that an editor left
// between the parts of a file. Pixels are not changed and every byte keeps its offset, so lengths
// and byte ranges stay valid.
//
// The supported formats are JPEG (including an appended gain map and video), HEIC, AVIF, PNG, WebP,
// GIF, BMP, TIFF, DNG, MP4, QuickTime and XMP. [IsMedia], [IsSidecarName] and [ClassifyText] recognize
// other files that may reveal a location.
package redact

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"
)

// ErrUnsupportedFormat means that a file has an unsupported format, or is so malformed that its
// location data cannot be found reliably. If the file is an image or a video, it must not be
// shared.
var ErrUnsupportedFormat = errors.New("redact: unsupported format")

// Plan describes how to redact one file: which bytes to keep and which to replace. It is immutable
// and safe for concurrent use.
type Plan struct {
	fileSize  int64
	keptSpans []byteSpan  // copied unchanged; sorted, and never adjacent
	patches   []bytePatch // applied over the kept spans; sorted, and never overlapping
}

// byteSpan is the half-open byte range [start, end) of the file.
type byteSpan struct{ start, end int64 }

func (s byteSpan) size() int64 { return s.end - s.start }

// sliceFrom returns the span without its first n bytes.
func (s byteSpan) sliceFrom(n int64) byteSpan { return byteSpan{min(s.start+n, s.end), s.end} }

// subspan returns the n bytes at offset within the span. It returns false if they are not all
// inside the span.
func (s byteSpan) subspan(offset, n int64) (byteSpan, bool) {
	return byteSpan{s.start + offset, s.start + offset + n}, offset >= 0 && n >= 0 && offset <= s.size() && n <= s.size()-offset
}

// bytePatch is a sequence of bytes that replaces the original bytes at an offset.
type bytePatch struct {
	offset int64
	data   []byte
}

func (p bytePatch) end() int64 { return p.offset + int64(len(p.data)) }

// Analyze reads a photo or video and returns the plan for redacting its private metadata. For a
// video it reads only the headers, the sample tables and the start of each track. The error is
// [ErrUnsupportedFormat] or an error from r.
func Analyze(r io.ReaderAt, size int64) (*Plan, error) {
	s := newAnalyzer(r, size)
	understood := s.parseFile(byteSpan{0, size})
	if s.err != nil {
		return nil, s.err
	}
	v, consistent := s.buildPlan()
	if !understood || !consistent {
		return nil, ErrUnsupportedFormat
	}
	return v, nil
}

// parseFile detects the format of the file and calls the parser for that format.
func (s *analyzer) parseFile(file byteSpan) bool {
	switch head := s.peek(file, 16); {
	case len(head) < 12:
		return false
	case bytes.HasPrefix(head, []byte(jpegSignature)):
		return s.parseJPEGWithTrailer(file)
	case bytes.HasPrefix(head, []byte(pngSignature)):
		return s.parsePNG(file)
	case bytes.HasPrefix(head, []byte("GIF8")):
		return s.parseGIF(file)
	case string(head[:4]) == "RIFF" && string(head[8:12]) == "WEBP":
		return s.parseWebP(file)
	case string(head[:2]) == "BM":
		return s.parseBMP(file)
	case string(head[:2]) == "II", string(head[:2]) == "MM":
		return s.parseTIFF(file)
	case bytes.HasPrefix(head, []byte("<?xpacket")), bytes.HasPrefix(head, []byte("<x:xmpmeta")):
		s.redactXMP(file)
		return true
	}
	return s.parseISOBMFF(file)
}

// buildPlan builds the redaction plan by sorting and merging the byte ranges to keep and the byte
// replacements (patches) that the parsers collected. It returns false if two patches overlap.
func (s *analyzer) buildPlan() (*Plan, bool) {
	v := &Plan{fileSize: s.size}
	slices.SortFunc(s.keptSpans, func(a, b byteSpan) int { return cmp.Compare(a.start, b.start) })
	for _, k := range s.keptSpans {
		if last := len(v.keptSpans) - 1; last >= 0 && k.start <= v.keptSpans[last].end {
			v.keptSpans[last].end = max(v.keptSpans[last].end, k.end)
		} else {
			v.keptSpans = append(v.keptSpans, k)
		}
	}
	slices.SortStableFunc(s.patches, func(a, b bytePatch) int { return cmp.Compare(a.offset, b.offset) })
	v.patches = slices.CompactFunc(s.patches, func(a, b bytePatch) bool { return a.offset == b.offset && bytes.Equal(a.data, b.data) })
	for i := 1; i < len(v.patches); i++ {
		if v.patches[i].offset < v.patches[i-1].end() {
			return nil, false
		}
	}
	return v, true
}

// MemorySize returns the approximate memory use of the plan in bytes.
func (plan *Plan) MemorySize() int {
	n := 64 + 16*len(plan.keptSpans)
	for _, p := range plan.patches {
		n += 32 + len(p.data)
	}
	return n
}

// NewReader returns a reader for the redacted file. The reader r must have the same content that
// [Analyze] read.
func (plan *Plan) NewReader(r io.ReaderAt) *io.SectionReader {
	return io.NewSectionReader(redactingReader{plan, r}, 0, plan.fileSize)
}

// redactingReader reads a file and redacts the bytes that it returns.
type redactingReader struct {
	*Plan
	r io.ReaderAt
}

// ReadAt reads from the underlying file and redacts the result.
func (r redactingReader) ReadAt(b []byte, at int64) (int, error) {
	n, err := r.r.ReadAt(b, at)
	r.redactInPlace(b[:n], at)
	return n, err
}

// redactInPlace redacts b in place. The slice holds the bytes of the file that start at offset at.
func (plan *Plan) redactInPlace(b []byte, at int64) {
	end, done := at+int64(len(b)), at
	for i := sort.Search(len(plan.keptSpans), func(i int) bool { return plan.keptSpans[i].end > at }); i < len(plan.keptSpans) && plan.keptSpans[i].start < end; i++ {
		clear(b[done-at : max(plan.keptSpans[i].start, done)-at])
		done = min(plan.keptSpans[i].end, end)
	}
	clear(b[done-at:])
	for i := sort.Search(len(plan.patches), func(i int) bool { return plan.patches[i].end() > at }); i < len(plan.patches) && plan.patches[i].offset < end; i++ {
		p := plan.patches[i]
		copy(b[max(p.offset-at, 0):], p.data[max(at-p.offset, 0):])
	}
}

// RedactBytes returns a redacted copy of a file that is in memory. It does not modify file.
func RedactBytes(file []byte) ([]byte, error) {
	v, err := Analyze(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, fmt.Errorf("redact image in memory: %w", err)
	}
	out := bytes.Clone(file)
	v.redactInPlace(out, 0)
	return out, nil
}

// Package redact lets a photo or a film go out without the place where it was taken, the name of
// its owner, the number of its camera, or a preview that may show more than the picture does.
//
// It does not look for what tells: it finds what is needed to show the picture, and a few
// facts such as the date, and sends zeros for all else. So what a camera of tomorrow adds, and
// what an editor left between the parts of a file, stays at home too. Pixels are not touched
// and every byte keeps its place: lengths and ranges hold.
//
// It knows JPEG (with the gain map and the film behind it), HEIC, AVIF, PNG, WebP, GIF, BMP,
// TIFF, DNG, MP4, QuickTime and XMP files. It does not look into the coded frames of a film.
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

// ErrUnsupportedFormat says that a file is of another kind, or so odd that nobody can tell where its
// place stands. If it is a picture or a film, it must not go out.
var ErrUnsupportedFormat = errors.New("veil: not understood")

// Plan is what goes out of one file. It does not change, and is safe for concurrent use.
type Plan struct {
	fileSize  int64
	keptSpans []byteSpan  // go out as they are; rising, and none touches another
	patches   []bytePatch // lie over them; rising, and none overlaps another
}

// byteSpan is a part of the file, from at to before end.
type byteSpan struct{ start, end int64 }

func (s byteSpan) size() int64 { return s.end - s.start }

// sliceFrom returns what is left behind so many bytes.
func (s byteSpan) sliceFrom(n int64) byteSpan { return byteSpan{min(s.start+n, s.end), s.end} }

// subspan returns n bytes from an offset on; false if they are not all within.
func (s byteSpan) subspan(offset, n int64) (byteSpan, bool) {
	return byteSpan{s.start + offset, s.start + offset + n}, offset >= 0 && n >= 0 && offset <= s.size() && n <= s.size()-offset
}

// bytePatch is bytes that go out in the place of others.
type bytePatch struct {
	offset int64
	data   []byte
}

func (p bytePatch) end() int64 { return p.offset + int64(len(p.data)) }

// Analyze reads a file, of a film only the tables, and returns its veil. Errors are ErrUnsupportedFormat and those of r.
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

// buildPlan puts in order what was found; false if two parts of the file claim the same bytes.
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

// MemorySize is about how many bytes of memory it takes.
func (v *Plan) MemorySize() int {
	n := 64 + 16*len(v.keptSpans)
	for _, p := range v.patches {
		n += 32 + len(p.data)
	}
	return n
}

// NewReader returns the file as it goes out. r must have the bytes that Of has read.
func (v *Plan) NewReader(r io.ReaderAt) *io.SectionReader {
	return io.NewSectionReader(redactingReader{v, r}, 0, v.fileSize)
}

type redactingReader struct {
	*Plan
	r io.ReaderAt
}

// ReadAt reads and covers.
func (v redactingReader) ReadAt(b []byte, at int64) (int, error) {
	n, err := v.r.ReadAt(b, at)
	v.redactInPlace(b[:n], at)
	return n, err
}

// redactInPlace makes of the file's bytes from at on those that go out.
func (v *Plan) redactInPlace(b []byte, at int64) {
	end, done := at+int64(len(b)), at
	for i := sort.Search(len(v.keptSpans), func(i int) bool { return v.keptSpans[i].end > at }); i < len(v.keptSpans) && v.keptSpans[i].start < end; i++ {
		clear(b[done-at : max(v.keptSpans[i].start, done)-at])
		done = min(v.keptSpans[i].end, end)
	}
	clear(b[done-at:])
	for i := sort.Search(len(v.patches), func(i int) bool { return v.patches[i].end() > at }); i < len(v.patches) && v.patches[i].offset < end; i++ {
		p := v.patches[i]
		copy(b[max(p.offset-at, 0):], p.data[max(at-p.offset, 0):])
	}
}

// RedactBytes returns a file that is in memory as it goes out, and leaves it as it is.
func RedactBytes(file []byte) ([]byte, error) {
	v, err := Analyze(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, fmt.Errorf("picture in memory: %w", err)
	}
	out := bytes.Clone(file)
	v.redactInPlace(out, 0)
	return out, nil
}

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

// ErrUnknown says that a file is of another kind, or so odd that nobody can tell where its
// place stands. If it is a picture or a film, it must not go out.
var ErrUnknown = errors.New("veil: not understood")

// Veil is what goes out of one file. It does not change, and is safe for concurrent use.
type Veil struct {
	size int64
	kept []span  // go out as they are; rising, and none touches another
	put  []patch // lie over them; rising, and none overlaps another
}

// span is a part of the file, from at to before end.
type span struct{ at, end int64 }

func (s span) size() int64 { return s.end - s.at }

// from returns what is left behind so many bytes.
func (s span) from(n int64) span { return span{min(s.at+n, s.end), s.end} }

// part returns n bytes from an offset on; false if they are not all within.
func (s span) part(offset, n int64) (span, bool) {
	return span{s.at + offset, s.at + offset + n}, offset >= 0 && n >= 0 && offset <= s.size() && n <= s.size()-offset
}

// patch is bytes that go out in the place of others.
type patch struct {
	at    int64
	bytes []byte
}

func (p patch) end() int64 { return p.at + int64(len(p.bytes)) }

// Of reads a file, of a film only the tables, and returns its veil. Errors are ErrUnknown and those of r.
func Of(r io.ReaderAt, size int64) (*Veil, error) {
	s := newSurvey(r, size)
	understood := s.file(span{0, size})
	if s.err != nil {
		return nil, s.err
	}
	v, whole := s.veil()
	if !understood || !whole {
		return nil, ErrUnknown
	}
	return v, nil
}

func (s *survey) file(all span) bool {
	switch head := s.head(all, 16); {
	case len(head) < 12:
		return false
	case bytes.HasPrefix(head, []byte(jpegBegins)):
		return s.photo(all)
	case bytes.HasPrefix(head, []byte(pngBegins)):
		return s.png(all)
	case bytes.HasPrefix(head, []byte("GIF8")):
		return s.gif(all)
	case string(head[:4]) == "RIFF" && string(head[8:12]) == "WEBP":
		return s.webp(all)
	case string(head[:2]) == "BM":
		return s.bmp(all)
	case string(head[:2]) == "II", string(head[:2]) == "MM":
		return s.tiff(all)
	case bytes.HasPrefix(head, []byte("<?xpacket")), bytes.HasPrefix(head, []byte("<x:xmpmeta")):
		s.xmp(all)
		return true
	}
	return s.iso(all)
}

// veil puts in order what was found; false if two parts of the file claim the same bytes.
func (s *survey) veil() (*Veil, bool) {
	v := &Veil{size: s.size}
	slices.SortFunc(s.kept, func(a, b span) int { return cmp.Compare(a.at, b.at) })
	for _, k := range s.kept {
		if last := len(v.kept) - 1; last >= 0 && k.at <= v.kept[last].end {
			v.kept[last].end = max(v.kept[last].end, k.end)
		} else {
			v.kept = append(v.kept, k)
		}
	}
	slices.SortStableFunc(s.put, func(a, b patch) int { return cmp.Compare(a.at, b.at) })
	v.put = slices.CompactFunc(s.put, func(a, b patch) bool { return a.at == b.at && bytes.Equal(a.bytes, b.bytes) })
	for i := 1; i < len(v.put); i++ {
		if v.put[i].at < v.put[i-1].end() {
			return nil, false
		}
	}
	return v, true
}

// Weight is about how many bytes of memory it takes.
func (v *Veil) Weight() int {
	n := 64 + 16*len(v.kept)
	for _, p := range v.put {
		n += 32 + len(p.bytes)
	}
	return n
}

// Over returns the file as it goes out. r must have the bytes that Of has read.
func (v *Veil) Over(r io.ReaderAt) *io.SectionReader {
	return io.NewSectionReader(veiled{v, r}, 0, v.size)
}

type veiled struct {
	*Veil
	r io.ReaderAt
}

// ReadAt reads and covers.
func (v veiled) ReadAt(b []byte, at int64) (int, error) {
	n, err := v.r.ReadAt(b, at)
	v.cover(b[:n], at)
	return n, err
}

// cover makes of the file's bytes from at on those that go out.
func (v *Veil) cover(b []byte, at int64) {
	end, done := at+int64(len(b)), at
	for i := sort.Search(len(v.kept), func(i int) bool { return v.kept[i].end > at }); i < len(v.kept) && v.kept[i].at < end; i++ {
		clear(b[done-at : max(v.kept[i].at, done)-at])
		done = min(v.kept[i].end, end)
	}
	clear(b[done-at:])
	for i := sort.Search(len(v.put), func(i int) bool { return v.put[i].end() > at }); i < len(v.put) && v.put[i].at < end; i++ {
		p := v.put[i]
		copy(b[max(p.at-at, 0):], p.bytes[max(at-p.at, 0):])
	}
}

// Bytes returns a file that is in memory as it goes out, and leaves it as it is.
func Bytes(file []byte) ([]byte, error) {
	v, err := Of(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, fmt.Errorf("picture in memory: %w", err)
	}
	out := bytes.Clone(file)
	v.cover(out, 0)
	return out, nil
}

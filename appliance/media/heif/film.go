package heif

import (
	"image"
	"io"

	"redhen/appliance/media/resample"
)

// film returns the first sample of the first track in HEVC.
func film(file, moov *io.SectionReader) (*Picture, error) {
	for name, track := range atoms(moov) {
		if name != "trak" {
			continue
		}
		table := find(track, "mdia", "minf", "stbl")
		f := read(find(table, "stsd"), 64<<10)
		f.take(8)
		for coding, entry := range atoms(f.rest()) {
			if coding == "hvc1" || coding == "hev1" || coding == "dvh1" {
				return firstFrame(read(entry, 64<<10), firstSample(file, table), turnOf(read(find(track, "tkhd"), 128)))
			}
		}
	}
	return nil, ErrNone
}

// firstFrame reads a visual sample entry (ISO 14496-12, 12.1.3).
func firstFrame(f *fields, sample *io.SectionReader, turn resample.Turn) (*Picture, error) {
	f.take(24)
	p := &Picture{Shown: image.Rect(0, 0, f.number(2), f.number(2)), Turn: turn, Columns: 1}
	f.take(50)
	p.colours(read(find(f.rest(), "colr"), 64<<10))
	p.Tiles = []Tile{{read(find(f.rest(), "hvcC"), 64<<10).b, []*io.SectionReader{sample}}}
	return p.checked()
}

// firstSample reads the first entries of the tables of sizes and of places (8.7.3, 8.7.5).
func firstSample(file, table *io.SectionReader) *io.SectionReader {
	f := read(find(table, "stsz"), 16)
	f.full()
	size := f.large(4)
	if f.take(4); size == 0 {
		size = f.large(4)
	}
	places, n := find(table, "stco"), 4
	if places.Size() == 0 {
		places, n = find(table, "co64"), 8
	}
	f = read(places, 16)
	f.take(8)
	return io.NewSectionReader(file, f.large(n), size)
}

// turnOf reads the matrix of a track (8.3.2): x becomes ax + cy, and y becomes bx + dy.
func turnOf(f *fields) resample.Turn {
	version, _ := f.full()
	f.take(3*width(4, version > 0) + 24)
	var m [5]int32
	for i := range m {
		m[i] = int32(f.number(4))
	}
	a, b, c, d := m[0], m[1], m[3], m[4]
	if a == 0 && b != 0 {
		return resample.Turn{Across: true, FlipX: c < 0, FlipY: b < 0}
	}
	return resample.Turn{FlipX: a < 0, FlipY: d < 0}
}

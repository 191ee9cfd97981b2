package heif

import (
	"fmt"
	"image"
	"io"
	"slices"

	"redhen/appliance/media/resample"
)

const maxSmall = 8

// item is one thing in a HEIC: a tile, a grid, Exif.
type item struct {
	kind       string
	parts      []*io.SectionReader
	properties []property
	madeOf     []int
	small      []int
}

type property struct {
	name string
	body []byte
}

// items are those of a file, by their IDs.
type items map[int]*item

// of returns an item, which is empty until something is said of it.
func (all items) of(id int) *item {
	it := all[id]
	if it == nil {
		if it = new(item); len(all) < maxAtoms {
			all[id] = it
		}
	}
	return it
}

func still(file *io.SectionReader, f *fields) (*Picture, error) {
	f.full()
	meta, all := f.rest(), items{}
	all.parseKinds(read(find(meta, "iinf"), maxMeta))
	all.parsePlaces(read(find(meta, "iloc"), maxMeta), file, find(meta, "idat"))
	all.parseReferences(read(find(meta, "iref"), maxMeta))
	all.parseProperties(find(meta, "iprp"))
	f = read(find(meta, "pitm"), 8)
	version, _ := f.full()
	main := all.of(f.number(width(2, version > 0)))
	p, err := all.picture(main)
	if err != nil {
		return nil, err
	}
	for _, id := range main.small[:min(len(main.small), maxSmall)] {
		if small, err := all.picture(all.of(id)); err == nil {
			p.Small = append(p.Small, small)
		}
	}
	return p, nil
}

// parseKinds reads iinf (ISO 14496-12, 8.11.6).
func (all items) parseKinds(f *fields) {
	version, _ := f.full()
	f.take(width(2, version > 0))
	for _, body := range atoms(f.rest()) {
		e := read(body, 16)
		version, _ := e.full()
		it := all.of(e.number(width(2, version > 2)))
		e.take(2)
		it.kind = string(e.take(4))
	}
}

// parsePlaces reads iloc (8.11.3).
func (all items) parsePlaces(f *fields, file, inline *io.SectionReader) {
	version, _ := f.full()
	sizes, later, left := f.number(2), min(version, 1), 4*maxAtoms
	for range min(f.number(width(2, version > 1)), maxAtoms) {
		it, from := all.of(f.number(width(2, version > 1))), file
		if f.number(2*later)&15 != 0 {
			from = inline
		}
		f.take(2)
		base := f.large(sizes >> 4 & 15)
		for n := f.number(2); n > 0 && left > 0; n, left = n-1, left-1 {
			f.take(sizes & 15 * later)
			at, length := min(base+f.large(sizes>>12), from.Size()), f.large(sizes>>8&15)
			if length == 0 {
				length = from.Size() - at
			}
			it.parts = append(it.parts, io.NewSectionReader(from, at, length))
		}
	}
}

// parseReferences reads iref (8.11.12).
func (all items) parseReferences(f *fields) {
	version, _ := f.full()
	idBytes := width(2, version > 0)
	for name, body := range atoms(f.rest()) {
		r := read(body, maxMeta)
		from := r.number(idBytes)
		for range min(r.number(2), len(r.b)/idBytes) {
			switch to := r.number(idBytes); name {
			case "dimg":
				all.of(from).madeOf = append(all.of(from).madeOf, to)
			case "thmb":
				all.of(to).small = append(all.of(to).small, from)
			}
		}
	}
}

// parseProperties reads iprp (ISO 23008-12, 9.3).
func (all items) parseProperties(iprp *io.SectionReader) {
	var list []property
	for name, body := range atoms(find(iprp, "ipco")) {
		list = append(list, property{name, read(body, maxMeta).b})
	}
	f := read(find(iprp, "ipma"), maxMeta/8)
	version, flags := f.full()
	for range min(f.number(4), maxAtoms) {
		it := all.of(f.number(width(2, version > 0)))
		for range f.number(1) {
			n := width(1, flags&1 != 0)
			if i := f.number(n) & (1<<(8*n-1) - 1); 0 < i && i <= len(list) {
				it.properties = append(it.properties, list[i-1])
			}
		}
	}
}

func (all items) picture(it *item) (*Picture, error) {
	p, tiles := &Picture{Columns: 1}, []*item{it}
	if it.kind == "grid" && len(it.parts) > 0 { // 6.6.2.3
		f := read(it.parts[0], 4)
		f.take(2)
		rows := 1 + f.number(1)
		if p.Columns = 1 + f.number(1); len(it.madeOf) != rows*p.Columns || len(it.madeOf) > maxAtoms {
			return nil, fmt.Errorf("%w: %d tiles in a grid of %d by %d", ErrNone, len(it.madeOf), p.Columns, rows)
		}
		tiles = nil
		for _, id := range it.madeOf {
			tiles = append(tiles, all.of(id))
		}
		var first Picture // the colours may be said only there
		first.describe(tiles[0])
		p.Colours, p.Signalled = first.Colours, first.Signalled
	}
	for _, t := range tiles {
		i := slices.IndexFunc(t.properties, func(p property) bool { return p.name == "hvcC" })
		if t.kind != "hvc1" || i < 0 {
			return nil, fmt.Errorf("%w: it is of the kind %q", ErrNone, t.kind)
		}
		p.Tiles = append(p.Tiles, Tile{t.properties[i].body, t.parts})
	}
	p.describe(it)
	return p.checked()
}

// describe takes the properties of an item, in their order (6.5).
func (p *Picture) describe(it *item) {
	for _, prop := range it.properties {
		switch f := (&fields{b: prop.body}); prop.name {
		case "ispe":
			f.full()
			p.Shown = image.Rect(0, 0, f.number(4), f.number(4))
		case "colr":
			p.colours(f)
		case "clap":
			p.cut(f)
		case "irot": // quarters, against the clock
			p.Turn = p.Turn.Then(resample.Exif([4]int{1, 8, 3, 6}[f.number(1)&3]))
		case "imir":
			mode := f.number(1) & 1
			p.Turn = p.Turn.Then(resample.Turn{FlipY: mode == 0, FlipX: mode == 1})
		}
	}
}

// cut reads a clean aperture (ISO 14496-12, 12.1.4), which is meant for the picture as it is turned so far.
func (p *Picture) cut(f *fields) {
	var v [4]float64 // width, height, and how far its middle is from the picture's
	for i := range v {
		v[i] = float64(int32(f.number(4))) / float64(max(f.large(4), 1))
	}
	if p.Turn.FlipX {
		v[2] = -v[2]
	}
	if p.Turn.FlipY {
		v[3] = -v[3]
	}
	if p.Turn.Across {
		v = [4]float64{v[1], v[0], v[3], v[2]}
	}
	at := p.Shown.Min.Add(image.Pt(int((float64(p.Shown.Dx())-v[0])/2+v[2]), int((float64(p.Shown.Dy())-v[1])/2+v[3])))
	p.Shown = p.Shown.Intersect(image.Rectangle{at, at.Add(image.Pt(int(v[0]), int(v[1])))})
}

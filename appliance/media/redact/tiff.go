package redact

import (
	"encoding/binary"
	"slices"
)

// Tags of TIFF 6.0, Exif 2.32 and DNG 1.7 that lead to other parts of the file.
const (
	tagSubfileType = 254 // bit 0: a reduced copy of another picture
	tagCompression = 259
	tagStrips      = 273
	tagStripSizes  = 279
	tagTiles       = 324
	tagTileSizes   = 325
	tagBelow       = 330 // SubIFDs
	tagExif        = 34665
	tagInterop     = 40965
	tagDNG         = 50706
)

// harmless reports whether a tag goes out: how the pixels are to be read, when the picture was
// taken, with which model, and how that was set. The preview (513, 514) does not: it may show what
// was cropped or painted over.
func harmless(tag uint16) bool {
	in := func(first, last uint16) bool { return tag >= first && tag <= last }
	switch tag {
	case 269, 270, 285, 288, 289, 315, 316, 333, 337: // names, titles, artist, computer
		return false
	case 50735, 50740, 50781, 50827, 50828, 50933, 50971: // serial number, the maker's own data, the file that it was made of
		return false
	case 347, 33421, 33422, 33434, 33437, 34675, 34850, 34855, 34864, 36864, 36867, 36868, 37121, 37122, 42034, 42035, 42036, 42080, tagExif, tagInterop:
		return true
	}
	return in(254, 341) || in(529, 532) || in(36880, 36882) || in(37377, 37386) || in(37520, 37522) ||
		in(40960, 40963) || in(41486, 41488) || in(41495, 41495) || in(41728, 41730) || in(41985, 41994) || in(tagDNG, 52544)
}

// tree is a TIFF file, or the Exif of another.
type tree struct {
	*survey
	whole span
	order binary.ByteOrder
	own   bool // it is a file: without its pixels it is worth nothing
	seen  map[int64]bool
	dng   bool
}

// entry is one of a directory.
type entry struct {
	raw   []byte // its 12 bytes
	unit  int64  // bytes of one value
	value span
}

// exif takes what describes a picture of another kind. After false nothing of it goes out.
func (s *survey) exif(p span) bool { return s.try(func() bool { return s.tree(p, false) }) }

// tiff takes a TIFF or a DNG. The raw files of makers are TIFF too, but cannot be read without their notes.
func (s *survey) tiff(p span) bool { return !s.begins(p.from(8), "CR\x02") && s.tree(p, true) }

func (s *survey) tree(p span, own bool) bool {
	t := &tree{survey: s, whole: p, order: be, own: own, seen: map[int64]bool{}}
	head := s.head(p, 8)
	switch {
	case len(head) < 8:
		return false
	case string(head[:4]) == "II*\x00":
		t.order = le
	case string(head[:4]) != "MM\x00*":
		return false
	}
	s.keep(span{p.at, p.at + 8})
	return t.directories(int64(t.order.Uint32(head[4:])))
}

// directories takes one and those that follow it.
func (t *tree) directories(offset int64) bool {
	for offset != 0 {
		if !t.try(func() (ok bool) { offset, ok = t.directory(offset); return ok }) {
			return false
		}
	}
	return true
}

// directory writes one anew, with its harmless entries alone, and returns where the next is.
func (t *tree) directory(offset int64) (next int64, ok bool) {
	count, fits := t.whole.part(offset, 2)
	if !fits || offset < 8 || t.seen[offset] {
		return 0, false
	}
	b := t.head(count, 2)
	if b == nil {
		return 0, false
	}
	t.seen[offset] = true
	table, fits := t.whole.part(offset+2, 12*int64(t.order.Uint16(b))+4)
	if !fits {
		return 0, false
	}
	raw := t.all(table)
	if raw == nil {
		return 0, false
	}
	entries, tags := t.entries(raw[:len(raw)-4], table.at)
	if !t.pictures(entries) && t.own {
		return 0, false
	}
	out := make([]byte, 2, 2+len(raw))
	for _, tag := range tags {
		if e, stays := entries[tag]; stays {
			if out = append(out, e.raw...); e.value.size() > 4 {
				t.keep(e.value)
			}
		}
	}
	t.order.PutUint16(out, uint16(len(out)/12))
	if !t.own { // in an Exif, only the preview follows
		t.write(count.at, append(out, 0, 0, 0, 0))
		return 0, true
	}
	t.write(count.at, append(out, raw[len(raw)-4:]...))
	return int64(t.order.Uint32(raw[len(raw)-4:])), true
}

// entries returns the harmless ones of a table that stands at a place, and their order.
func (t *tree) entries(table []byte, at int64) (byTag map[uint16]entry, tags []uint16) {
	units := [...]int64{1: 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4}
	byTag = map[uint16]entry{}
	for raw := range slices.Chunk(table, 12) {
		tag, kind, fits := t.order.Uint16(raw), int(t.order.Uint16(raw[2:])), true
		at += 12
		if _, twice := byTag[tag]; twice || !harmless(tag) || kind == 0 || kind >= len(units) {
			continue
		}
		size := units[kind] * int64(t.order.Uint32(raw[4:]))
		e := entry{raw, units[kind], span{at - 4, at - 4 + size}}
		if size > 4 {
			e.value, fits = t.whole.part(int64(t.order.Uint32(raw[8:])), size)
		}
		if fits {
			byTag[tag], tags = e, append(tags, tag)
		}
	}
	return byTag, tags
}

// numbers returns the values of an entry that has whole ones.
func (t *tree) numbers(e entry) (list []int64) {
	if e.unit != 2 && e.unit != 4 {
		return nil
	}
	for b := range slices.Chunk(t.all(e.value), int(e.unit)) {
		if e.unit == 2 {
			list = append(list, int64(t.order.Uint16(b)))
		} else {
			list = append(list, int64(t.order.Uint32(b)))
		}
	}
	return list
}

// pictures takes what the entries of a directory lead to, and removes those whose part is not
// understood. False: that was pixels.
func (t *tree) pictures(entries map[uint16]entry) (whole bool) {
	_, dng := entries[tagDNG]
	t.dng, whole = t.dng || dng, true
	for _, tag := range []uint16{tagExif, tagInterop, tagBelow} {
		e, has := entries[tag]
		if has && !t.try(func() bool { return (tag != tagBelow || t.dng) && t.below(e, tag == tagBelow) }) {
			delete(entries, tag)
			whole = whole && tag != tagBelow
		}
	}
	// A preview goes out as zeros. In a DNG it stays: the raw pixels beside it are never edited.
	if reduced := append(t.numbers(entries[tagSubfileType]), 0)[0]&1 != 0; !t.own || reduced && !t.dng {
		return whole
	}
	coding := append(t.numbers(entries[tagCompression]), 1)[0]
	for where, sizes := range map[uint16]uint16{tagStrips: tagStripSizes, tagTiles: tagTileSizes} {
		if e, has := entries[where]; has && !t.try(func() bool { return t.pieces(t.numbers(e), t.numbers(entries[sizes]), coding) }) {
			whole = false
		}
	}
	return whole
}

// below takes the directories that an entry leads to. Only those of pictures have followers.
func (t *tree) below(e entry, pictures bool) bool {
	offsets := t.numbers(e)
	return len(offsets) > 0 && !slices.ContainsFunc(offsets, func(offset int64) bool {
		if pictures {
			return !t.directories(offset)
		}
		_, ok := t.directory(offset)
		return !ok
	})
}

// pieces takes the strips or tiles of a picture. Each may be a JPEG with an Exif of its own.
func (t *tree) pieces(offsets, sizes []int64, coding int64) bool {
	if len(offsets) != len(sizes) || len(offsets) == 0 {
		return false
	}
	for i := range offsets {
		p, ok := t.whole.part(offsets[i], sizes[i])
		switch {
		case !ok:
		case slices.Contains([]int64{1, 2, 3, 4, 5, 8, 32773, 32946}, coding), coding == 52546 && t.begins(p, "\xff\x0a"): // bare JPEG XL
			t.keep(p)
		case coding == 6, coding == 7, coding == 34892:
			ok = t.photo(p)
		default:
			ok = false
		}
		if !ok {
			return false
		}
	}
	return true
}

package redact

import (
	"encoding/binary"
	"slices"
)

// Tags of TIFF 6.0, Exif 2.32 and DNG 1.7 that lead to other parts of the file.
const (
	tagSubfileType     = 254 // bit 0: a reduced copy of another picture
	tagCompression     = 259
	tagStripOffsets    = 273
	tagStripByteCounts = 279
	tagTileOffsets     = 324
	tagTileByteCounts  = 325
	tagSubIFDs         = 330 // SubIFDs
	tagExifIFD         = 34665
	tagInteropIFD      = 40965
	tagDNGVersion      = 50706
)

// isAllowedTag reports whether a tag goes out: how the pixels are to be read, when the picture was
// taken, with which model, and how that was set. The preview (513, 514) does not: it may show what
// was cropped or painted over.
func isAllowedTag(tag uint16) bool {
	in := func(first, last uint16) bool { return tag >= first && tag <= last }
	switch tag {
	case 269, 270, 285, 288, 289, 315, 316, 333, 337: // names, titles, artist, computer
		return false
	case 50735, 50740, 50781, 50827, 50828, 50933, 50971: // serial number, the maker's own data, the file that it was made of
		return false
	case 347, 33421, 33422, 33434, 33437, 34675, 34850, 34855, 34864, 36864, 36867, 36868, 37121, 37122, 42034, 42035, 42036, 42080, tagExifIFD, tagInteropIFD:
		return true
	}
	return in(254, 341) || in(529, 532) || in(36880, 36882) || in(37377, 37386) || in(37520, 37522) ||
		in(40960, 40963) || in(41486, 41488) || in(41495, 41495) || in(41728, 41730) || in(41985, 41994) || in(tagDNGVersion, 52544)
}

// tiffParser is a TIFF file, or the Exif of another.
type tiffParser struct {
	*analyzer
	extent      byteSpan
	byteOrder   binary.ByteOrder
	standalone  bool // it is a file: without its pixels it is worth nothing
	visitedIFDs map[int64]bool
	isDNG       bool
}

// ifdEntry is one of a directory.
type ifdEntry struct {
	raw       []byte // its 12 bytes
	valueSize int64  // bytes of one value
	valueSpan byteSpan
}

// parseExif takes what describes a picture of another kind. After false nothing of it goes out.
func (s *analyzer) parseExif(p byteSpan) bool {
	return s.tryParse(func() bool { return s.parseTIFFStructure(p, false) })
}

// parseTIFF takes a TIFF or a DNG. The raw files of makers are TIFF too, but cannot be read without their notes.
func (s *analyzer) parseTIFF(p byteSpan) bool {
	return !s.hasPrefix(p.sliceFrom(8), "CR\x02") && s.parseTIFFStructure(p, true)
}

func (s *analyzer) parseTIFFStructure(p byteSpan, standalone bool) bool {
	t := &tiffParser{analyzer: s, extent: p, byteOrder: bigEndian, standalone: standalone, visitedIFDs: map[int64]bool{}}
	head := s.peek(p, 8)
	switch {
	case len(head) < 8:
		return false
	case string(head[:4]) == "II*\x00":
		t.byteOrder = littleEndian
	case string(head[:4]) != "MM\x00*":
		return false
	}
	s.keepSpan(byteSpan{p.start, p.start + 8})
	return t.parseIFDChain(int64(t.byteOrder.Uint32(head[4:])))
}

// parseIFDChain takes one and those that follow it.
func (t *tiffParser) parseIFDChain(offset int64) bool {
	for offset != 0 {
		if !t.tryParse(func() (ok bool) { offset, ok = t.rewriteIFD(offset); return ok }) {
			return false
		}
	}
	return true
}

// rewriteIFD writes one anew, with its harmless entries alone, and returns where the next is.
func (t *tiffParser) rewriteIFD(offset int64) (next int64, ok bool) {
	count, fits := t.extent.subspan(offset, 2)
	if !fits || offset < 8 || t.visitedIFDs[offset] {
		return 0, false
	}
	b := t.peek(count, 2)
	if b == nil {
		return 0, false
	}
	t.visitedIFDs[offset] = true
	table, fits := t.extent.subspan(offset+2, 12*int64(t.byteOrder.Uint16(b))+4)
	if !fits {
		return 0, false
	}
	raw := t.readAll(table)
	if raw == nil {
		return 0, false
	}
	entries, tags := t.allowedEntries(raw[:len(raw)-4], table.start)
	if !t.parseReferencedData(entries) && t.standalone {
		return 0, false
	}
	out := make([]byte, 2, 2+len(raw))
	for _, tag := range tags {
		if e, allowed := entries[tag]; allowed {
			if out = append(out, e.raw...); e.valueSpan.size() > 4 {
				t.keepSpan(e.valueSpan)
			}
		}
	}
	t.byteOrder.PutUint16(out, uint16(len(out)/12))
	if !t.standalone { // in an Exif, only the preview follows
		t.addPatch(count.start, append(out, 0, 0, 0, 0))
		return 0, true
	}
	t.addPatch(count.start, append(out, raw[len(raw)-4:]...))
	return int64(t.byteOrder.Uint32(raw[len(raw)-4:])), true
}

// allowedEntries returns the harmless ones of a table that stands at a place, and their order.
func (t *tiffParser) allowedEntries(table []byte, at int64) (byTag map[uint16]ifdEntry, tags []uint16) {
	units := [...]int64{1: 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4}
	byTag = map[uint16]ifdEntry{}
	for raw := range slices.Chunk(table, 12) {
		tag, kind, fits := t.byteOrder.Uint16(raw), int(t.byteOrder.Uint16(raw[2:])), true
		at += 12
		if _, duplicate := byTag[tag]; duplicate || !isAllowedTag(tag) || kind == 0 || kind >= len(units) {
			continue
		}
		size := units[kind] * int64(t.byteOrder.Uint32(raw[4:]))
		e := ifdEntry{raw, units[kind], byteSpan{at - 4, at - 4 + size}}
		if size > 4 {
			e.valueSpan, fits = t.extent.subspan(int64(t.byteOrder.Uint32(raw[8:])), size)
		}
		if fits {
			byTag[tag], tags = e, append(tags, tag)
		}
	}
	return byTag, tags
}

// intValues returns the values of an entry that has whole ones.
func (t *tiffParser) intValues(e ifdEntry) (list []int64) {
	if e.valueSize != 2 && e.valueSize != 4 {
		return nil
	}
	for b := range slices.Chunk(t.readAll(e.valueSpan), int(e.valueSize)) {
		if e.valueSize == 2 {
			list = append(list, int64(t.byteOrder.Uint16(b)))
		} else {
			list = append(list, int64(t.byteOrder.Uint32(b)))
		}
	}
	return list
}

// parseReferencedData takes what the entries of a directory lead to, and removes those whose part is not
// understood. False: that was pixels.
func (t *tiffParser) parseReferencedData(entries map[uint16]ifdEntry) (complete bool) {
	_, dng := entries[tagDNGVersion]
	t.isDNG, complete = t.isDNG || dng, true
	for _, tag := range []uint16{tagExifIFD, tagInteropIFD, tagSubIFDs} {
		e, has := entries[tag]
		if has && !t.tryParse(func() bool { return (tag != tagSubIFDs || t.isDNG) && t.parseSubIFDs(e, tag == tagSubIFDs) }) {
			delete(entries, tag)
			complete = complete && tag != tagSubIFDs
		}
	}
	// A preview goes out as zeros. In a DNG it stays: the raw pixels beside it are never edited.
	if reduced := append(t.intValues(entries[tagSubfileType]), 0)[0]&1 != 0; !t.standalone || reduced && !t.isDNG {
		return complete
	}
	compression := append(t.intValues(entries[tagCompression]), 1)[0]
	for where, sizes := range map[uint16]uint16{tagStripOffsets: tagStripByteCounts, tagTileOffsets: tagTileByteCounts} {
		if e, has := entries[where]; has && !t.tryParse(func() bool { return t.keepStripsOrTiles(t.intValues(e), t.intValues(entries[sizes]), compression) }) {
			complete = false
		}
	}
	return complete
}

// parseSubIFDs takes the directories that an entry leads to. Only those of pictures have followers.
func (t *tiffParser) parseSubIFDs(e ifdEntry, isImage bool) bool {
	offsets := t.intValues(e)
	return len(offsets) > 0 && !slices.ContainsFunc(offsets, func(offset int64) bool {
		if isImage {
			return !t.parseIFDChain(offset)
		}
		_, ok := t.rewriteIFD(offset)
		return !ok
	})
}

// keepStripsOrTiles takes the strips or tiles of a picture. Each may be a JPEG with an Exif of its own.
func (t *tiffParser) keepStripsOrTiles(offsets, sizes []int64, compression int64) bool {
	if len(offsets) != len(sizes) || len(offsets) == 0 {
		return false
	}
	for i := range offsets {
		p, ok := t.extent.subspan(offsets[i], sizes[i])
		switch {
		case !ok:
		case slices.Contains([]int64{1, 2, 3, 4, 5, 8, 32773, 32946}, compression), compression == 52546 && t.hasPrefix(p, "\xff\x0a"): // bare JPEG XL
			t.keepSpan(p)
		case compression == 6, compression == 7, compression == 34892:
			ok = t.parseJPEGWithTrailer(p)
		default:
			ok = false
		}
		if !ok {
			return false
		}
	}
	return true
}

package redact

import (
	"encoding/binary"
	"slices"
)

// Tags of TIFF 6.0, Exif 2.32 and DNG 1.7 that describe or point to other parts of the file.
const (
	tagSubfileType     = 254 // bit 0 marks a reduced-size copy of another image
	tagCompression     = 259
	tagStripOffsets    = 273
	tagStripByteCounts = 279
	tagTileOffsets     = 324
	tagTileByteCounts  = 325
	tagSubIFDs         = 330
	tagExifIFD         = 34665
	tagInteropIFD      = 40965
	tagDNGVersion      = 50706
)

// isAllowedTag reports whether a tag is kept. The allowed tags describe the pixel format, the
// capture time, the camera model and the camera settings. The thumbnail (tags 513 and 514) is not
// allowed, because it may show what was cropped or painted over.
func isAllowedTag(tag uint16) bool {
	in := func(first, last uint16) bool { return tag >= first && tag <= last }
	switch tag {
	case 269, 270, 285, 288, 289, 315, 316, 333, 337: // names, titles, artist and host computer
		return false
	case 50735, 50740, 50781, 50827, 50828, 50933, 50971: // serial number, private vendor data and the original raw file
		return false
	case 347, 33421, 33422, 33434, 33437, 34675, 34850, 34855, 34864, 36864, 36867, 36868, 37121, 37122, 42034, 42035, 42036, 42080, tagExifIFD, tagInteropIFD:
		return true
	}
	return in(254, 341) || in(529, 532) || in(36880, 36882) || in(37377, 37386) || in(37520, 37522) ||
		in(40960, 40963) || in(41486, 41488) || in(41495, 41495) || in(41728, 41730) || in(41985, 41994) || in(tagDNGVersion, 52544)
}

// tiffParser handles a TIFF structure, which is either a TIFF file or the Exif data of another
// file.
type tiffParser struct {
	*analyzer
	extent      byteSpan
	byteOrder   binary.ByteOrder
	standalone  bool // true for a TIFF file, whose pixels must be kept; false for Exif data
	visitedIFDs map[int64]bool
	isDNG       bool
}

// ifdEntry is an entry of a TIFF image file directory (IFD).
type ifdEntry struct {
	raw       []byte // the 12 bytes of the entry
	valueSize int64  // size of one value in bytes
	valueSpan byteSpan
}

// parseExif marks the bytes that survive redaction in the Exif data p, which is embedded in a
// non-TIFF image. If it returns false, all of the Exif data is zeroed.
func (s *analyzer) parseExif(p byteSpan) bool {
	return s.tryParse(func() bool { return s.parseTIFFStructure(p, false) })
}

// parseTIFF marks the bytes of a TIFF or DNG file that survive redaction. It rejects camera
// vendors' raw formats such as CR2. They are also TIFF, but they cannot be decoded without their
// maker notes, which redaction removes.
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

// parseIFDChain redacts the TIFF image file directory (IFD) at offset and all IFDs that are chained
// to it. It returns false if one of them cannot be parsed.
func (t *tiffParser) parseIFDChain(offset int64) bool {
	for offset != 0 {
		if !t.tryParse(func() (ok bool) { offset, ok = t.rewriteIFD(offset); return ok }) {
			return false
		}
	}
	return true
}

// rewriteIFD rewrites an IFD so that it contains only the allowed entries. It returns the offset of
// the next IFD.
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
	if !t.standalone { // in Exif data, the next IFD holds only the thumbnail
		t.addPatch(count.start, append(out, 0, 0, 0, 0))
		return 0, true
	}
	t.addPatch(count.start, append(out, raw[len(raw)-4:]...))
	return int64(t.byteOrder.Uint32(raw[len(raw)-4:])), true
}

// allowedEntries returns the entries of a TIFF directory (IFD) table whose tags survive redaction,
// and those tags in their original order. The parameter at is the file offset of the table.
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

// intValues returns the values of an entry that holds integers.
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

// parseReferencedData redacts the sub-IFDs and the image data that the entries of a TIFF directory
// (IFD) point to. It deletes an entry from the map if its sub-IFDs cannot be parsed. It returns
// false if image data could not be parsed.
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
	// A reduced-size preview image is zeroed, because it may show what was edited out of the main
	// image. A DNG file is the exception: its raw pixels are never edited, so its preview reveals
	// nothing more than they do.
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

// parseSubIFDs redacts the TIFF directories (IFDs) that the entry e points to. If isImage is set,
// they describe images, and the IFDs chained to them are redacted too. Other kinds of IFD cannot
// have a chain.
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

// keepStripsOrTiles marks the pixel data of a TIFF image, which is stored in strips or tiles, to be
// kept in the redacted file. A strip or tile that is itself a JPEG image is redacted as one,
// because it may have its own Exif data.
func (t *tiffParser) keepStripsOrTiles(offsets, sizes []int64, compression int64) bool {
	if len(offsets) != len(sizes) || len(offsets) == 0 {
		return false
	}
	for i := range offsets {
		p, ok := t.extent.subspan(offsets[i], sizes[i])
		switch {
		case !ok:
		case slices.Contains([]int64{1, 2, 3, 4, 5, 8, 32773, 32946}, compression), compression == 52546 && t.hasPrefix(p, "\xff\x0a"): // a bare JPEG XL codestream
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

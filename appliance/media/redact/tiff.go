package redact

import (
	"math"
	"slices"

	"redhen/appliance/media/tiff"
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
	case 50838, 50839, 50844, 50909: // ImageJ's copy of the metadata, and georeferencing
		return false
	case 347, 33421, 33422, 33434, 33437, 34675, 34850, 34855, 34864, 36864, 36867, 36868, 37121, 37122, 42034, 42035, 42036, 42080, tiff.TagExifIFD, tiff.TagInteropIFD:
		return true
	}
	return in(254, 341) || in(529, 532) || in(36880, 36882) || in(37377, 37386) || in(37520, 37522) ||
		in(40960, 40963) || in(41486, 41488) || in(41495, 41495) || in(41728, 41730) || in(41985, 41994) || in(tiff.TagDNGVersion, 52544)
}

// tiffParser handles a TIFF structure, which is either a TIFF file or the Exif data of another
// file.
type tiffParser struct {
	*analyzer
	extent      byteSpan
	reader      tiff.Reader
	isTIFFFile  bool // true for a TIFF file, whose pixels must be kept; false for Exif data
	visitedIFDs map[int64]bool
	isDNG       bool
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
	t := &tiffParser{analyzer: s, extent: p, isTIFFFile: standalone, visitedIFDs: map[int64]bool{}}
	t.reader = tiff.Reader{Read: t.readRange, ByteOrder: bigEndian, MaxEntries: math.MaxUint16}
	head := s.peek(p, tiff.HeaderSize)
	switch {
	case len(head) < tiff.HeaderSize:
		return false
	case string(head[:4]) == "II*\x00":
		t.reader.ByteOrder = littleEndian
	case string(head[:4]) != "MM\x00*":
		return false
	}
	s.keepSpan(byteSpan{p.start, p.start + tiff.HeaderSize})
	return t.parseIFDChain(t.reader.FirstIFDOffset(head))
}

// readRange returns a copy of the n bytes at offset in the TIFF structure, or nil if they cannot
// all be read.
func (t *tiffParser) readRange(offset, n int64) []byte {
	if p, fits := t.extent.subspan(offset, n); fits {
		return t.readAll(p)
	}
	return nil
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
	if offset < tiff.HeaderSize || t.visitedIFDs[offset] {
		return 0, false
	}
	t.visitedIFDs[offset] = true
	ifd := t.reader.ReadIFD(offset)
	if !ifd.IsComplete {
		return 0, false
	}
	entries, tags := t.allowedEntries(ifd)
	if !t.parseReferencedData(entries) && t.isTIFFFile {
		return 0, false
	}
	out := make([]byte, 2, 2+tiff.EntrySize*len(tags)+4)
	for _, tag := range tags {
		if e, allowed := entries[tag]; allowed {
			out = append(out, e.Raw...)
			if values, _ := t.extent.subspan(e.ValueRange()); values.size() > 4 {
				t.keepSpan(values)
			}
		}
	}
	t.reader.ByteOrder.PutUint16(out, uint16(len(out)/tiff.EntrySize))
	if t.isTIFFFile { // in Exif data, the next IFD holds only the thumbnail
		next = ifd.NextOffset
	}
	out = append(out, 0, 0, 0, 0)
	t.reader.ByteOrder.PutUint32(out[len(out)-4:], uint32(next))
	t.addPatch(t.extent.start+offset, out)
	return next, true
}

// allowedEntries returns the entries of a TIFF directory (IFD) whose tags survive redaction, and
// those tags in their original order.
func (t *tiffParser) allowedEntries(ifd tiff.IFD) (byTag map[uint16]tiff.Entry, tags []uint16) {
	byTag = map[uint16]tiff.Entry{}
	for _, e := range ifd.Entries {
		_, duplicate := byTag[e.Tag]
		if _, fits := t.extent.subspan(e.ValueRange()); fits && !duplicate && isAllowedTag(e.Tag) && e.ValueSize() > 0 {
			byTag[e.Tag], tags = e, append(tags, e.Tag)
		}
	}
	return byTag, tags
}

// intValues returns the values of an entry that holds integers. It returns nil for the zero Entry,
// which stands for a missing tag.
func (t *tiffParser) intValues(e tiff.Entry) []int64 {
	if e.Raw == nil {
		return nil
	}
	offset, size := e.ValueRange()
	return t.reader.ReadInts(offset, size, e.ValueSize())
}

// parseReferencedData redacts the sub-IFDs and the image data that the entries of a TIFF directory
// (IFD) point to. It deletes an entry from the map if its sub-IFDs cannot be parsed. It returns
// false if image data could not be parsed.
func (t *tiffParser) parseReferencedData(entries map[uint16]tiff.Entry) (complete bool) {
	_, dng := entries[tiff.TagDNGVersion]
	t.isDNG, complete = t.isDNG || dng, true
	for _, tag := range []uint16{tiff.TagExifIFD, tiff.TagInteropIFD, tiff.TagSubIFDs} {
		e, has := entries[tag]
		if has && !t.tryParse(func() bool { return (tag != tiff.TagSubIFDs || t.isDNG) && t.redactSubIFDs(e, tag == tiff.TagSubIFDs) }) {
			delete(entries, tag)
			complete = complete && tag != tiff.TagSubIFDs
		}
	}
	// A reduced-size preview image is zeroed, because it may show what was edited out of the main
	// image. A DNG file is the exception: its raw pixels are never edited, so its preview reveals
	// nothing more than they do.
	if reduced := append(t.intValues(entries[tiff.TagSubfileType]), 0)[0]&1 != 0; !t.isTIFFFile || reduced && !t.isDNG {
		return complete
	}
	compression := append(t.intValues(entries[tiff.TagCompression]), 1)[0]
	for where, sizes := range map[uint16]uint16{tiff.TagStripOffsets: tiff.TagStripByteCounts, tiff.TagTileOffsets: tiff.TagTileByteCounts} {
		if e, has := entries[where]; has && !t.tryParse(func() bool { return t.keepStripsOrTiles(t.intValues(e), t.intValues(entries[sizes]), compression) }) {
			complete = false
		}
	}
	return complete
}

// redactSubIFDs redacts the TIFF directories (IFDs) that the entry e points to. If isImage is set,
// they describe images, and the IFDs chained to them are redacted too. Other kinds of IFD cannot
// have a chain.
func (t *tiffParser) redactSubIFDs(e tiff.Entry, isImage bool) bool {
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
		case slices.Contains([]int64{1, 2, 3, 4, 5, 8, 32773, 32946}, compression), compression == 52546 && t.hasPrefix(p, "\xff\x0a"): // 52546 is JPEG XL, which is kept only as a bare codestream without a container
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

package photometa

import (
	"bytes"
	"strconv"
	"time"
)

// This file parses the camera raw formats that are not plain TIFF. The layouts and tag numbers are
// those of ExifTool's tag tables FujiFilm, PanasonicRaw, MinoltaRaw, SigmaRaw and CanonRaw.

// maxRawEntries is the number of entries that are read from one directory of a raw file.
const maxRawEntries = 64

// parseRAF parses a Fujifilm file, which keeps its metadata in a JPEG preview.
func (s *stillParser) parseRAF(p fileSection) {
	const tagCroppedSize = 0x111
	s.parseJPEG(p.subsection(p.bigEndianAt(84, 4), p.bigEndianAt(88, 4)))
	directory := p.subsection(p.bigEndianAt(92, 4), p.bigEndianAt(96, 4))
	f := directory.readFields(min(directory.size, 256))
	for f.Bytes(4); len(f.Unread) > 0; {
		if tag, value := f.Int(2), f.Bytes(f.Int(2)); tag == tagCroppedSize && len(value) == 4 {
			// The diagonal sensors of old models have a size whose shape is not that of the photo.
			if width := int(bigEndian.Uint16(value[2:])); s.Width > 0 && width > s.Width {
				s.Width, s.Height = width, width*s.Height/s.Width
			}
		}
	}
}

// parseRW2 parses a Panasonic or Leica file. Its JPEG preview has the complete Exif data.
func (s *stillParser) parseRW2(p fileSection) {
	const tagTop, tagLeft, tagBottom, tagRight, tagPreview = 4, 5, 6, 7, 0x2e
	s.parseTIFF(p)
	main := firstIFD(p)
	s.parseJPEG(main.tagData(p, tagPreview))
	if width := main.intTag(tagRight) - main.intTag(tagLeft); width > 0 {
		s.Width, s.Height = int(width), int(main.intTag(tagBottom)-main.intTag(tagTop))
	}
}

// parseMRW parses a Minolta file, in which one of the leading blocks is a TIFF structure.
func (s *stillParser) parseMRW(p fileSection) {
	p = p.subsection(8, p.bigEndianAt(4, 4))
	for range maxRawEntries {
		size := p.bigEndianAt(4, 4)
		if p.hasPrefix("\x00TTW") {
			s.parseTIFF(p.subsection(8, size))
			return
		}
		p = p.sliceFrom(8 + size)
	}
}

// parseX3F parses a Sigma file. Newer models write a JPEG preview with Exif data, and older models
// only a list of properties in UTF-16.
func (s *stillParser) parseX3F(p fileSection) {
	const imageHeaderSize, timeProperty = 28, "\x00\x00T\x00I\x00M\x00E\x00\x00\x00"
	directory := p.sliceFrom(p.littleEndianAt(p.size-4, 4))
	for i := range min(directory.littleEndianAt(8, 4), maxRawEntries) {
		body := p.subsection(directory.littleEndianAt(12+12*i, 4), directory.littleEndianAt(16+12*i, 4))
		if preview := body.sliceFrom(imageHeaderSize); preview.hasPrefix("\xff\xd8") {
			s.parseJPEG(preview)
		} else if body.hasPrefix("SECp") {
			_, rest, _ := bytes.Cut(body.readAll(), []byte(timeProperty))
			digits, _, _ := bytes.Cut(rest, []byte{0, 0})
			seconds, _ := strconv.ParseUint(string(bytes.ReplaceAll(digits, []byte{0}, nil)), 10, 32) // zero is rejected
			s.setRawTimestamp(int64(seconds))
		}
	}
}

// parseCRW parses a Canon file in the Camera Image File Format (CIFF).
func (s *stillParser) parseCRW(p fileSection) {
	const tagImageProperties, tagCamera, tagMakeAndModel, tagTime, tagImageInfo = 0x300a, 0x2807, 0x080a, 0x180e, 0x1810
	properties := findCIFFRecord(p.sliceFrom(p.littleEndianAt(2, 4)), tagImageProperties)
	s.setRawTimestamp(findCIFFRecord(properties, tagTime).littleEndianAt(0, 4))
	info := findCIFFRecord(properties, tagImageInfo)
	s.Width, s.Height = int(info.littleEndianAt(0, 4)), int(info.littleEndianAt(4, 4))
	s.Orientation = map[int32]int{90: 6, 180: 3, 270: 8, -90: 8}[int32(info.littleEndianAt(12, 4))]
	manufacturer, model, _ := bytes.Cut(findCIFFRecord(findCIFFRecord(properties, tagCamera), tagMakeAndModel).readPrefix(maxTextTagBytes), []byte{0})
	s.Camera = cameraName(cleanText(manufacturer), cleanText(model))
}

// findCIFFRecord returns a record of a CIFF heap, which ends with the offset of its directory.
func findCIFFRecord(heap fileSection, tag int64) fileSection {
	directory := heap.sliceFrom(heap.littleEndianAt(heap.size-4, 4))
	for i := range min(directory.littleEndianAt(0, 2), maxRawEntries) {
		if entry := directory.sliceFrom(2 + 10*i); entry.littleEndianAt(0, 2) == tag {
			return heap.subsection(entry.littleEndianAt(6, 4), entry.littleEndianAt(2, 4))
		}
	}
	return heap.subsection(0, 0)
}

// setRawTimestamp records a capture time that is given in seconds since 1970, in local time.
func (s *stillParser) setRawTimestamp(seconds int64) {
	if isPlausibleDate(time.Unix(seconds, 0).UTC()) {
		s.formatDates.original = Date{Unix: seconds, Source: DateFromCapture}
	}
}

package photometa

import (
	"encoding/binary"
	"strings"
	"time"
)

// Tags defined by TIFF 6.0 and Exif 2.32.
const (
	tagWidth             = 0x0100
	tagHeight            = 0x0101
	tagOrientation       = 0x0112
	tagDateTimeModified  = 0x0132
	tagSubIFDs           = 0x014a // a camera raw file stores its full-size image in a nested directory (sub-IFD)
	tagThumbnailOffset   = 0x0201
	tagThumbnailLength   = 0x0202
	tagExifIFD           = 0x8769
	tagDateTimeOriginal  = 0x9003
	tagDateTimeDigitized = 0x9004

	tiffTypeShort = 3
	maxTagsPerIFD = 1024
)

// tiffIFD is a TIFF image file directory (IFD), which is a list of tags.
type tiffIFD struct {
	tiffData      fileSection
	byteOrder     binary.ByteOrder
	entries       []byte // 12 bytes per entry
	nextIFDOffset int64
}

// firstIFD returns the first image file directory (IFD) of a TIFF structure. The IFD is empty if p
// is too short to hold one.
func firstIFD(p fileSection) tiffIFD {
	head := p.readBytes(0, 8)
	if head == nil {
		return tiffIFD{}
	}
	d := tiffIFD{tiffData: p, byteOrder: bigEndian}
	if head[0] == 'I' {
		d.byteOrder = littleEndian
	}
	return d.ifdAt(int64(d.byteOrder.Uint32(head[4:])))
}

// ifdAt returns the image file directory (IFD) at the given offset in the same TIFF structure as d.
func (d tiffIFD) ifdAt(at int64) tiffIFD {
	o := tiffIFD{tiffData: d.tiffData, byteOrder: d.byteOrder}
	if at < 8 {
		return o
	}
	count := d.tiffData.readBytes(at, 2)
	if count == nil {
		return o
	}
	n := 12 * min(int64(d.byteOrder.Uint16(count)), maxTagsPerIFD)
	o.entries = d.tiffData.readBytes(at+2, n)
	if next := d.tiffData.readBytes(at+2+n, 4); next != nil {
		o.nextIFDOffset = int64(d.byteOrder.Uint32(next))
	}
	return o
}

// lookupTag returns the value of a tag, or the offset of its values, and the number of values. Both
// results are zero if the tag is absent.
func (d tiffIFD) lookupTag(tag uint16) (value, count int64) {
	for e := d.entries; len(e) >= 12; e = e[12:] {
		if d.byteOrder.Uint16(e) != tag {
			continue
		}
		if count = int64(d.byteOrder.Uint32(e[4:])); d.byteOrder.Uint16(e[2:]) == tiffTypeShort {
			return int64(d.byteOrder.Uint16(e[8:])), count
		}
		return int64(d.byteOrder.Uint32(e[8:])), count
	}
	return 0, 0
}

func (d tiffIFD) intTag(tag uint16) int64 {
	v, _ := d.lookupTag(tag)
	return v
}

func (d tiffIFD) dateTag(tag uint16) time.Time {
	at, n := d.lookupTag(tag)
	if n < 19 {
		return time.Time{}
	}
	return parseDateTime(string(d.tiffData.readBytes(at, 19)))
}

// parseDateTime parses a date and time of 19 characters and ignores the separators between the
// numbers. It returns the zero time if the text is invalid or the date is implausible.
func parseDateTime(text string) time.Time {
	if len(text) < 19 {
		return time.Time{}
	}
	digits := strings.Join([]string{text[:4], text[5:7], text[8:10], text[11:13], text[14:16], text[17:19]}, "")
	if t, err := time.Parse("20060102150405", digits); err == nil && isPlausibleDate(t) {
		return t
	}
	return time.Time{}
}

// parseExif reads the date, the orientation and the thumbnail location from Exif data. It returns
// the data's first image file directory (IFD).
func (f *Metadata) parseExif(p fileSection) tiffIFD {
	if string(p.readBytes(0, 6)) == "Exif\x00\x00" {
		p = p.sliceFrom(6)
	}
	main := firstIFD(p)
	exifIFD := main.ifdAt(main.intTag(tagExifIFD))
	for _, t := range []time.Time{main.dateTag(tagDateTimeModified), exifIFD.dateTag(tagDateTimeDigitized), main.dateTag(tagDateTimeOriginal), exifIFD.dateTag(tagDateTimeOriginal)} {
		if !t.IsZero() {
			f.TakenAt = t
		}
	}
	if orientation := main.intTag(tagOrientation); 1 <= orientation && orientation <= 8 {
		f.Orientation = int(orientation)
	}
	second := main.ifdAt(main.nextIFDOffset)
	if thumbnail := p.subsection(second.intTag(tagThumbnailOffset), second.intTag(tagThumbnailLength)); thumbnail.size > 0 {
		f.ThumbnailRange = ByteRange{thumbnail.offset, thumbnail.size}
	}
	return main
}

// parseTIFF parses a TIFF file and records the size of the largest image in it.
func (f *Metadata) parseTIFF(p fileSection) {
	main := f.parseExif(p)
	all := []tiffIFD{main}
	if at, n := main.lookupTag(tagSubIFDs); n == 1 {
		all = append(all, main.ifdAt(at))
	} else if n > 1 {
		for list := p.readBytes(at, 4*min(n, 8)); len(list) > 0; list = list[4:] {
			all = append(all, main.ifdAt(int64(main.byteOrder.Uint32(list))))
		}
	}
	for _, d := range all {
		if w, h := d.intTag(tagWidth), d.intTag(tagHeight); w > int64(f.Width) && max(w, h) <= maxDimension {
			f.Width, f.Height = int(w), int(h)
		}
	}
	f.applyOrientation()
}

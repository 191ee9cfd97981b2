package raster

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"slices"

	"redhen/appliance/media/tiff"
)

// TIFF tags that describe how pixels are stored.
const (
	tagBitsPerSample   = 258
	tagPhotometric     = 262
	tagFillOrder       = 266
	tagSamplesPerPixel = 277
	tagRowsPerStrip    = 278
	tagPlanarConfig    = 284
	tagGroup3Options   = 292
	tagPredictor       = 317
	tagColorMap        = 320
	tagTileWidth       = 322
	tagTileHeight      = 323
	tagExtraSamples    = 338
	tagSampleFormat    = 339
	tagJPEGTables      = 347
	tagSubsampling     = 530
	tagReferenceLevels = 532
	tagICCProfile      = 34675
)

const (
	maxDirectories = 32
	maxEntries     = 512
)

// tiffFile is a TIFF or BigTIFF structure. Package tiff, which serves metadata, does not read the
// 64-bit offsets of BigTIFF.
type tiffFile struct {
	file      *io.SectionReader
	order     binary.ByteOrder
	wordBytes int64 // the size of an offset: 4, or 8 in BigTIFF
}

// directory is an image file directory (IFD).
type directory struct {
	tiffFile
	entries map[uint16][]byte // by tag
	next    int64
}

// ExifOrientation returns the orientation in Exif data, from 1 to 8, or zero if it is missing or
// invalid.
func ExifOrientation(exif []byte) int {
	return firstDirectory(io.NewSectionReader(bytes.NewReader(exif), 0, int64(len(exif)))).orientation()
}

// firstDirectory returns the main directory of a file. It is empty if the file is not a TIFF.
func firstDirectory(file *io.SectionReader) directory {
	const bigTIFFMagic = 43
	f, head := tiffFile{file, binary.BigEndian, 4}, readAt(file, 0, 16)
	if hasPrefix(head, "II") {
		f.order = binary.LittleEndian
	} else if !hasPrefix(head, "MM") {
		return directory{}
	}
	if f.order.Uint16(head[2:]) == bigTIFFMagic {
		f.wordBytes = 8
	}
	return f.readDirectory(f.parseInt(head[f.wordBytes:][:f.wordBytes]))
}

// readDirectories returns the main directory of a file and those that are nested in it or follow
// it.
func readDirectories(file *io.SectionReader) []directory {
	dirs := []directory{firstDirectory(file)}
	for i := 0; i < len(dirs); i++ {
		for _, offset := range append(dirs[i].values(tiff.TagSubIFDs, maxDirectories), dirs[i].next) {
			if offset > 0 && len(dirs) < maxDirectories { // the limit also ends cycles
				dirs = append(dirs, dirs[i].readDirectory(offset))
			}
		}
	}
	return slices.DeleteFunc(dirs, func(d directory) bool { return len(d.entries) == 0 })
}

func (f tiffFile) readDirectory(offset int64) directory {
	countBytes, entryBytes := int64(2), 4+2*f.wordBytes
	if f.wordBytes == 8 {
		countBytes = 8
	}
	d, count := directory{tiffFile: f, entries: map[uint16][]byte{}}, f.parseInt(readAt(f.file, offset, countBytes))
	if count == 0 || count > maxEntries {
		return d
	}
	for entry := range slices.Chunk(readAt(f.file, offset+countBytes, count*entryBytes), int(entryBytes)) {
		d.entries[f.order.Uint16(entry)] = entry
	}
	d.next = f.parseInt(readAt(f.file, offset+countBytes+count*entryBytes, f.wordBytes))
	return d
}

// parseInt parses an unsigned integer of any width. The result is never negative.
func (f tiffFile) parseInt(b []byte) (v int64) {
	for i := range b {
		if f.order == binary.LittleEndian {
			i = len(b) - 1 - i
		}
		v = v<<8 | int64(b[i])
	}
	return max(v, 0)
}

func (d directory) has(tag uint16) bool { return d.entries[tag] != nil }

// valueBytes returns the size of one value of a tag. It is 1 unless the type is a wider number.
func (d directory) valueBytes(tag uint16) int64 {
	sizes := [...]int64{3: 2, 4: 4, 5: 8, 8: 2, 9: 4, 13: 4, 16: 8, 18: 8}
	if e := d.entries[tag]; e != nil && int(d.order.Uint16(e[2:])) < len(sizes) {
		return max(1, sizes[d.order.Uint16(e[2:])])
	}
	return 1
}

// bytes returns up to limit bytes of the values of a tag, or nil if they cannot be read.
func (d directory) bytes(tag uint16, limit int64) []byte {
	e := d.entries[tag]
	if e == nil {
		return nil
	}
	size, field := min(d.parseInt(e[4:][:d.wordBytes]), math.MaxInt32)*d.valueBytes(tag), e[4+d.wordBytes:]
	if size <= d.wordBytes {
		return field[:min(size, limit)]
	}
	return readAt(d.file, d.parseInt(field), min(size, limit))
}

// values returns up to limit values of a tag.
func (d directory) values(tag uint16, limit int) (list []int64) {
	width := d.valueBytes(tag)
	for b := range slices.Chunk(d.bytes(tag, int64(limit)*width), int(width)) {
		list = append(list, d.parseInt(b))
	}
	return list
}

// value returns the first value of a tag, or fallback if there is none.
func (d directory) value(tag uint16, fallback int) int {
	if list := d.values(tag, 1); len(list) > 0 {
		return int(min(list[0], math.MaxInt32))
	}
	return fallback
}

func (d directory) orientation() int {
	if o := d.value(tiff.TagOrientation, 0); o <= 8 {
		return o
	}
	return 0
}

// tileRanges returns the offsets and lengths of up to limit strips or tiles.
func (d directory) tileRanges(limit int) (offsets, lengths []int64) {
	if d.has(tiff.TagTileOffsets) {
		return d.values(tiff.TagTileOffsets, limit), d.values(tiff.TagTileByteCounts, limit)
	}
	return d.values(tiff.TagStripOffsets, limit), d.values(tiff.TagStripByteCounts, limit)
}

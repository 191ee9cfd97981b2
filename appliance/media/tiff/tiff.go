// Package tiff parses the image file directories (IFDs) of TIFF 6.0, which are also the format of
// Exif data and of many camera raw files. It does not decode pixels. It follows no offsets by
// itself, so a caller that follows them must guard against cycles.
package tiff

import (
	"encoding/binary"
	"slices"
)

// Tags of TIFF 6.0, Exif 2.32 and DNG 1.7.
const (
	TagSubfileType       = 254 // bit 0 marks a reduced-size copy of another image
	TagWidth             = 256
	TagHeight            = 257
	TagCompression       = 259
	TagMake              = 271
	TagModel             = 272
	TagStripOffsets      = 273
	TagOrientation       = 274
	TagStripByteCounts   = 279
	TagDateTimeModified  = 306
	TagTileOffsets       = 324
	TagTileByteCounts    = 325
	TagSubIFDs           = 330 // a camera raw file stores its full-size image in a nested IFD
	TagThumbnailOffset   = 513
	TagThumbnailLength   = 514
	TagExifIFD           = 34665
	TagGPSIFD            = 34853
	TagDateTimeOriginal  = 36867
	TagDateTimeDigitized = 36868
	TagInteropIFD        = 40965
	TagDNGVersion        = 50706
)

// Tags for the UTC offsets of the Exif dates, and tags that hold other kinds of metadata.
const (
	TagXMP                 = 700
	TagIPTC                = 33723
	TagPhotoshopResources  = 34377
	TagOffsetTime          = 36880
	TagOffsetTimeOriginal  = 36881
	TagOffsetTimeDigitized = 36882
	TagMakerNote           = 37500
)

// Tags of the GPS IFD of Exif 2.32.
const (
	TagGPSLatitudeRef  = 1
	TagGPSLatitude     = 2
	TagGPSLongitudeRef = 3
	TagGPSLongitude    = 4
	TagGPSTimeStamp    = 7
	TagGPSDateStamp    = 29
)

// Sizes in bytes of the file header and of an IFD entry.
const (
	HeaderSize = 8
	EntrySize  = 12
)

// Reader reads one TIFF structure. All offsets are relative to the start of its header.
type Reader struct {
	// Read returns the n bytes at offset at, or nil if they cannot all be read. The bytes must stay
	// valid after later calls.
	Read      func(at, n int64) []byte
	ByteOrder binary.ByteOrder
	// MaxEntries limits the number of entries that are read from one IFD. It must be set.
	MaxEntries int
}

// FirstIFDOffset returns the offset of the first IFD, given a header of [HeaderSize] bytes.
func (r Reader) FirstIFDOffset(header []byte) int64 { return int64(r.ByteOrder.Uint32(header[4:])) }

// IFD is an image file directory, which is a list of tagged values.
type IFD struct {
	Entries           []Entry // in file order, with duplicates; empty if they cannot all be read
	NextOffset        int64   // the offset of the next IFD, or zero
	IsComplete        bool    // every entry and the offset of the next IFD were read
	HasTooManyEntries bool    // the IFD has more than MaxEntries entries and was read as if it had that many
}

// ReadIFD reads the IFD at the given offset. Offset zero stands for a missing IFD, which is empty.
func (r Reader) ReadIFD(offset int64) (d IFD) {
	if offset <= 0 {
		return d
	}
	head := r.Read(offset, 2)
	if head == nil {
		return d
	}
	count := int(r.ByteOrder.Uint16(head))
	at, size := offset+2, int64(EntrySize*min(count, r.MaxEntries))
	for raw := range slices.Chunk(r.Read(at, size), EntrySize) {
		d.Entries = append(d.Entries, Entry{r.ByteOrder.Uint16(raw), raw, at, r.ByteOrder})
		at += EntrySize
	}
	if next := r.Read(offset+2+size, 4); next != nil {
		d.NextOffset, d.IsComplete = int64(r.ByteOrder.Uint32(next)), len(d.Entries) == count
	}
	d.HasTooManyEntries = count > r.MaxEntries
	return d
}

// Entry is an entry of an IFD. Its last four bytes, the value field, hold the values if they fit,
// and the offset of the values otherwise.
type Entry struct {
	Tag       uint16
	Raw       []byte // all bytes of the entry
	offset    int64
	byteOrder binary.ByteOrder
}

// ValueCount returns the number of values.
func (e Entry) ValueCount() int64 { return int64(e.byteOrder.Uint32(e.Raw[4:])) }

// ShortValue returns the first two bytes of the value field as an integer, whatever the entry's type.
func (e Entry) ShortValue() int64 { return int64(e.byteOrder.Uint16(e.Raw[8:])) }

// IntValue returns the value field as an integer: two bytes for the type SHORT, and four otherwise.
func (e Entry) IntValue() int64 {
	const typeShort = 3
	if e.byteOrder.Uint16(e.Raw[2:]) == typeShort {
		return e.ShortValue()
	}
	return int64(e.byteOrder.Uint32(e.Raw[8:]))
}

// ValueSize returns the size of one value in bytes, or zero if the entry's type is unknown.
func (e Entry) ValueSize() int64 {
	sizes := [...]int64{1: 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4}
	if valueType := int(e.byteOrder.Uint16(e.Raw[2:])); valueType < len(sizes) {
		return sizes[valueType]
	}
	return 0
}

// ValueRange returns the offset and the total size of the values. They may lie outside the file.
func (e Entry) ValueRange() (offset, size int64) {
	if size = e.ValueSize() * e.ValueCount(); size > 4 {
		return int64(e.byteOrder.Uint32(e.Raw[8:])), size
	}
	return e.offset + 8, size
}

// ReadInts reads size bytes at offset as integers of width bytes each. It returns nil if they
// cannot be read, or if width is neither 2 nor 4. The size must be a multiple of width.
func (r Reader) ReadInts(offset, size, width int64) (list []int64) {
	if width != 2 && width != 4 {
		return nil
	}
	for b := range slices.Chunk(r.Read(offset, size), int(width)) {
		if width == 2 {
			list = append(list, int64(r.ByteOrder.Uint16(b)))
		} else {
			list = append(list, int64(r.ByteOrder.Uint32(b)))
		}
	}
	return list
}

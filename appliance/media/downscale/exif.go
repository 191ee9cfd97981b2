package downscale

import (
	"bytes"
	"encoding/binary"
)

// Constants for reading Exif 2.32 data, which uses the TIFF 6.0 format.
const (
	tagOrientation = 0x0112

	maxIFDEntries = 512
)

// exifOrientation returns the Exif orientation, from 1 to 8. It returns 1 (upright) if the value is
// missing or invalid.
func exifOrientation(tiff []byte) (orientation int) {
	if len(tiff) < 8 {
		return 1
	}
	var order binary.ByteOrder = binary.BigEndian
	if bytes.HasPrefix(tiff, []byte("II")) {
		order = binary.LittleEndian
	}
	main, _ := readIFD(tiff, order, order.Uint32(tiff[4:]))
	if orientation = int(main[tagOrientation] >> 16); order == binary.LittleEndian {
		orientation = int(main[tagOrientation] & 0xffff)
	}
	if orientation < 1 || orientation > 8 {
		return 1
	}
	return orientation
}

// extractJPEGExif returns the payload of a JPEG's Exif segment, or nil if there is none before the
// image data.
func extractJPEGExif(b []byte) []byte {
	if !bytes.HasPrefix(b, []byte("\xff\xd8")) {
		return nil
	}
	for b = b[2:]; len(b) >= 4 && b[0] == 0xff && b[1] >= 0xe0; {
		n := 2 + int(binary.BigEndian.Uint16(b[2:]))
		if n < 4 || n > len(b) {
			return nil
		}
		if body, ok := bytes.CutPrefix(b[4:n:n], []byte("Exif\x00\x00")); ok && b[1] == 0xe1 {
			return body
		}
		b = b[n:]
	}
	return nil
}

// readIFD reads the TIFF image file directory (IFD) at the given offset. It returns the raw
// four-byte value field of each entry by tag, which is meaningful for numeric values, and the
// offset of the next IFD.
func readIFD(tiff []byte, order binary.ByteOrder, offset uint32) (values map[uint16]uint32, next uint32) {
	if offset == 0 || uint64(offset)+2 > uint64(len(tiff)) {
		return nil, 0
	}
	n := int(order.Uint16(tiff[offset:]))
	rest := tiff[offset+2:]
	if n > maxIFDEntries || len(rest) < 12*n {
		return nil, 0
	}
	values = map[uint16]uint32{}
	for i := range n {
		entry := rest[12*i:]
		values[order.Uint16(entry)] = order.Uint32(entry[8:])
	}
	if rest = rest[12*n:]; len(rest) >= 4 {
		next = order.Uint32(rest)
	}
	return values, next
}

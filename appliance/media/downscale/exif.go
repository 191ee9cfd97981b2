package downscale

import (
	"bytes"
	"encoding/binary"
)

// Tags of Exif 2.32, in TIFF 6.0.
const (
	tagTurn = 0x0112 // orientation

	maxTags = 512
)

// orientationOf finds how a photo is turned, 1 for upright.
func orientationOf(tiff []byte) (turn int) {
	if len(tiff) < 8 {
		return 1
	}
	var order binary.ByteOrder = binary.BigEndian
	if bytes.HasPrefix(tiff, []byte("II")) {
		order = binary.LittleEndian
	}
	main, _ := tags(tiff, order, order.Uint32(tiff[4:]))
	if turn = int(main[tagTurn] >> 16); order == binary.LittleEndian {
		turn = int(main[tagTurn] & 0xffff)
	}
	if turn < 1 || turn > 8 {
		return 1
	}
	return turn
}

// exifOf is the Exif part of a JPEG, nil when it has none before its picture begins.
func exifOf(b []byte) []byte {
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

// tags reads the entries of one directory whose value is a number, as their four bytes
// stand, and where the next directory is.
func tags(tiff []byte, order binary.ByteOrder, at uint32) (list map[uint16]uint32, next uint32) {
	if at == 0 || uint64(at)+2 > uint64(len(tiff)) {
		return nil, 0
	}
	n := int(order.Uint16(tiff[at:]))
	rest := tiff[at+2:]
	if n > maxTags || len(rest) < 12*n {
		return nil, 0
	}
	list = map[uint16]uint32{}
	for i := range n {
		entry := rest[12*i:]
		list[order.Uint16(entry)] = order.Uint32(entry[8:])
	}
	if rest = rest[12*n:]; len(rest) >= 4 {
		next = order.Uint32(rest)
	}
	return list, next
}

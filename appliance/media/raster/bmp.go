package raster

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"

	"redhen/appliance/media/jfif"
	"redhen/appliance/media/srgb"
)

// bmpHeader is the start of Microsoft's BITMAPV4HEADER. Shorter headers are prefixes of it, except
// for the core header of OS/2 1.x.
type bmpHeader struct {
	Size          uint32
	Width, Height int32 // the rows are stored from the bottom up, unless Height is negative
	_, Bits       uint16
	Compression   uint32
	_             [20]byte
	Masks         [4]uint32 // red, green, blue and alpha
}

// Values of bmpHeader.Compression.
const (
	bmpUncompressed = iota
	bmpRLE8
	bmpRLE4
	bmpBitFields
)

const (
	bmpFileHeaderBytes = 14
	bmpCoreHeaderBytes = 12
	bmpMaxHeaderBytes  = 124
)

// openBMP opens a Windows or OS/2 bitmap, or the first bitmap of an OS/2 bitmap array.
func openBMP(file *io.SectionReader) (*Image, error) {
	head := make([]byte, 2*bmpFileHeaderBytes+bmpMaxHeaderBytes+4*256)
	file.ReadAt(head, 0) // a file may be shorter than the largest header and palette
	if hasPrefix(head, "BA") {
		head = head[bmpFileHeaderBytes:]
	}
	h, palette, err := parseBMPHeader(head[bmpFileHeaderBytes:])
	if err != nil {
		return nil, err
	}
	img := &Image{Width: int(h.Width), Height: int(max(h.Height, -h.Height)), Colors: srgb.ColorSpace{Model: srgb.RGB}}
	if h.Height > 0 {
		img.Orientation = 4 // mirrored from top to bottom
	}
	img.Decode = func(_ float64, memory int, rows jfif.RowSink) error {
		r := bufio.NewReaderSize(tail(file, int64(binary.LittleEndian.Uint32(head[10:]))), readBufferBytes)
		return h.decode(r, img, palette, memory, rows)
	}
	return img, img.checkSize()
}

func parseBMPHeader(b []byte) (h bmpHeader, palette *[256][3]byte, err error) {
	order, entryBytes := binary.LittleEndian, 4
	if _, err := binary.Decode(b, order, &h); err != nil || h.Size < bmpCoreHeaderBytes || h.Size > bmpMaxHeaderBytes {
		return h, nil, fmt.Errorf("%w: BMP header", errCorrupt)
	}
	if h.Size == bmpCoreHeaderBytes {
		h, entryBytes = bmpHeader{Size: h.Size, Width: int32(order.Uint16(b[4:])), Height: int32(order.Uint16(b[6:])), Bits: order.Uint16(b[10:])}, 3
	}
	switch {
	case h.Compression == bmpUncompressed && h.Bits == 16:
		h.Masks = [4]uint32{0x7c00, 0x3e0, 0x1f}
	case h.Compression == bmpUncompressed:
		h.Masks = [4]uint32{0xff0000, 0xff00, 0xff}
	case int(h.Size) < binary.Size(h): // only three masks follow the header
		h.Masks[3] = 0
	}
	palette = new([256][3]byte)
	for i := range palette {
		entry := b[int(h.Size)+i*entryBytes:]
		palette[i] = [3]byte{entry[2], entry[1], entry[0]}
	}
	return h, palette, nil
}

func (h bmpHeader) decode(r io.Reader, img *Image, palette *[256][3]byte, memory int, rows jfif.RowSink) error {
	f := sampleFormat{bits: int(h.Bits), perPixel: 1, channels: 3, palette: palette, rowBytes: 4 * ceilDiv(img.Width*int(h.Bits), 32)}
	switch {
	case h.Compression == bmpUncompressed && 1 <= h.Bits && h.Bits <= 8:
		return f.decode(r, img.Width, img.Height, 0, rows)
	case (h.Compression == bmpUncompressed || h.Compression == bmpBitFields) && (h.Bits == 16 || h.Bits == 24 || h.Bits == 32):
		return h.decodeBitFields(r, img, f.rowBytes, rows)
	case (h.Compression == bmpRLE8 && h.Bits == 8 || h.Compression == bmpRLE4 && h.Bits == 4) && img.Width*img.Height <= memory:
		indexes, err := expandBMPRuns(r, img.Width, img.Height, f.bits)
		if err != nil {
			return err
		}
		f.bits, f.rowBytes = 8, 0
		return f.decode(bytes.NewReader(indexes), img.Width, img.Height, 0, rows)
	}
	return fmt.Errorf("%w: BMP with %d bits and compression %d", errUnsupported, h.Bits, h.Compression)
}

func (h bmpHeader) decodeBitFields(r io.Reader, img *Image, rowBytes int, rows jfif.RowSink) error {
	writers := []func([]byte){rows(0, 1, 1), rows(1, 1, 1), rows(2, 1, 1)}
	raw, out := make([]byte, rowBytes+2), make([]byte, img.Width) // the last pixel is also read as 32 bits
	for range img.Height {
		if _, err := io.ReadFull(r, raw[:rowBytes]); err != nil {
			return err
		}
		for c, write := range writers {
			for x := range out {
				pixel := binary.LittleEndian.Uint32(raw[x*int(h.Bits/8):])
				out[x] = overWhite(bitField(pixel, h.Masks[c]), bitField(pixel, h.Masks[3]))
			}
			write(out)
		}
	}
	return nil
}

// bitField scales the bits that mask selects to 8 bits. It returns 255 if the mask is empty.
func bitField(pixel, mask uint32) byte {
	if mask == 0 {
		return 255
	}
	shift := bits.TrailingZeros32(mask)
	return byte(pixel & mask >> shift * 255 / (mask >> shift))
}

// expandBMPRuns decompresses RLE4 or RLE8 data to one palette index per byte.
func expandBMPRuns(r io.Reader, width, height, depth int) (indexes []byte, err error) {
	const endOfRow, endOfImage, move = 0, 1, 2
	indexes, buffer := make([]byte, width*height), make([]byte, 256)
	for x, y := 0, 0; y < height && err == nil; {
		_, err = io.ReadFull(r, buffer[:2])
		count, code, pattern := int(buffer[0]), int(buffer[1]), buffer[1:2]
		switch {
		case count > 0 || err != nil:
		case code == endOfRow:
			x, y = 0, y+1
		case code == endOfImage:
			y = height
		case code == move:
			_, err = io.ReadFull(r, buffer[:2])
			x, y = min(x+int(buffer[0]), width), y+int(buffer[1])
		default: // literal pixels, padded to 16 bits
			count, pattern = code, buffer[:2*ceilDiv(code*depth, 16)]
			_, err = io.ReadFull(r, pattern)
		}
		for bit := 0; bit < count*depth && x < width; bit, x = bit+depth, x+1 {
			indexes[y*width+x] = pattern[bit/8%len(pattern)] << (bit % 8) >> (8 - depth)
		}
	}
	return indexes, err
}

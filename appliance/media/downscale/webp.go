package downscale

import (
	"bytes"
	"encoding/binary"
	"image"
)

// findWebPChunk returns the payload of the named RIFF chunk of a WebP file (RFC 9649), or nil if
// there is none.
func findWebPChunk(b []byte, name string) []byte {
	for b = b[min(12, len(b)):]; len(b) >= 8; {
		n := int(min(uint64(binary.LittleEndian.Uint32(b[4:])), uint64(len(b)-8)))
		if string(b[:4]) == name {
			return bytes.TrimPrefix(b[8:][:n], []byte("Exif\x00\x00"))
		}
		b = b[min(8+n+n&1, len(b)):]
	}
	return nil
}

// expandToFullRange rescales the samples of a lossy WebP image in place to the full range of 0 to
// 255. Lossy WebP uses 16 for black and 235 for white, but the decoder returns an ordinary
// image.YCbCr, which is taken to be full range.
func expandToFullRange(img image.Image) {
	if withAlpha, ok := img.(*image.NYCbCrA); ok {
		img = &withAlpha.YCbCr
	}
	p, ok := img.(*image.YCbCr)
	if !ok {
		return
	}
	for i, v := range p.Y {
		p.Y[i] = byte(min(max(((int(v)-16)*255+109)/219, 0), 255))
	}
	for _, plane := range [][]byte{p.Cb, p.Cr} {
		for i, v := range plane {
			plane[i] = byte(min(max((int(v)*255-128*31+112)/224, 0), 255))
		}
	}
}

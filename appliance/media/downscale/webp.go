package downscale

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	"slices"

	"redhen/appliance/media/srgb"
	"redhen/provision/safeimage"
)

const (
	webPHeaderBytes      = 10 // the payload of a VP8X chunk
	webPFrameHeaderBytes = 16 // the start of an ANMF chunk: position, size, duration and flags
)

func webPColorSpace(b []byte) srgb.ColorSpace {
	return srgb.ColorSpace{ICCProfile: findWebPChunk(b, "ICCP")}
}

// decodeWebP decodes a still WebP image or the first frame of an animation.
func decodeWebP(b []byte) (image.Image, error) {
	header, frame := findWebPChunk(b, "VP8X"), findWebPChunk(b, "ANMF")
	isAnimated := len(header) >= webPHeaderBytes && len(frame) >= webPFrameHeaderBytes
	if isAnimated {
		b = frameAsStillWebP(frame)
	}
	img, err := safeimage.Decode(b)
	if err != nil {
		return nil, err
	}
	if expandToFullRange(img); !isAnimated {
		return img, nil
	}
	canvas := image.Rect(0, 0, 1+uint24(header[4:]), 1+uint24(header[7:]))
	if max(canvas.Dx(), canvas.Dy()) > 1<<14 || canvas.Dx()*canvas.Dy() > safeimage.MaxPixels {
		return nil, safeimage.ErrTooLarge
	}
	return frameOnCanvas{img, canvas.Sub(image.Pt(2*uint24(frame), 2*uint24(frame[3:])))}, nil
}

func uint24(b []byte) int { return int(b[0]) | int(b[1])<<8 | int(b[2])<<16 }

// frameAsStillWebP converts the payload of an ANMF chunk to a WebP file, because the decoder does
// not support animations.
func frameAsStillWebP(frame []byte) []byte {
	const hasAlpha = 1 << 4
	flags, size, chunks := make([]byte, 4), frame[6:12], frame[webPFrameHeaderBytes:]
	if bytes.HasPrefix(chunks, []byte("ALPH")) {
		flags[0] = hasAlpha
	}
	b := slices.Concat([]byte("RIFFsizeWEBPVP8X\x0a\x00\x00\x00"), flags, size, chunks)
	binary.LittleEndian.PutUint32(b[4:], uint32(len(b)-8))
	return b
}

// frameOnCanvas extends a frame to the canvas of its animation with transparent pixels.
type frameOnCanvas struct {
	frame  image.Image
	canvas image.Rectangle // in the coordinates of the frame
}

func (f frameOnCanvas) ColorModel() color.Model { return color.RGBAModel }
func (f frameOnCanvas) Bounds() image.Rectangle { return f.canvas }

func (f frameOnCanvas) At(x, y int) color.Color {
	if !image.Pt(x, y).In(f.frame.Bounds()) {
		return color.Transparent
	}
	return f.frame.At(x, y)
}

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

package raster

import (
	"encoding/binary"
	"io"
	"math"

	"redhen/appliance/media/jfif"
	"redhen/appliance/media/srgb"
)

// Values of the TIFF tags Predictor and ExtraSamples.
const (
	predictorHorizontal = 2
	predictorFloat      = 3

	alphaPremultiplied = 1
	alphaStraight      = 2
)

// sampleFormat describes rows of interleaved, uncompressed samples.
type sampleFormat struct {
	order     binary.ByteOrder
	bits      int // per sample: 1 to 16, or 32
	perPixel  int // samples per pixel
	channels  int // output channels
	rowBytes  int // the length of a padded row; zero if rows are padded only to whole bytes
	predictor int
	alpha     int // the kind of alpha in the sample after the colour channels, or zero
	isFloat   bool
	isLinear  bool          // the output is the square root of the samples; see preserveShadows
	flipBits  [4]byte       // XOR mask for each channel, for inverted and signed samples
	palette   *[256][3]byte // if not nil, the first sample is an index
}

// preserveShadows arranges for deep samples in linear light to be reduced to 8 bits with a gamma of
// 2. Linear 8-bit samples would have visible bands in dark areas.
func (f *sampleFormat) preserveShadows(colors *srgb.ColorSpace) {
	if f.bits > 8 && (colors.IsLinear() || f.isFloat && colors.ICCProfile == nil) {
		f.isLinear, colors.Gamma = true, 2
	}
}

// decode reads an image from r and passes its channels to rows, numbered from firstChannel on.
func (f sampleFormat) decode(r io.Reader, width, height, firstChannel int, rows jfif.RowSink) error {
	writers := make([]func([]byte), f.channels)
	for c := range writers {
		writers[c] = rows(firstChannel+c, 1, 1)
	}
	raw := make([]byte, max(f.rowBytes, ceilDiv(width*f.perPixel*f.bits, 8)))
	values, samples, out := make([]uint32, width*f.perPixel), make([]byte, width*f.perPixel), make([]byte, width)
	for range height {
		if _, err := io.ReadFull(r, raw); err != nil {
			return err
		}
		f.unpack(values, raw)
		f.reduce(samples, values)
		for c, write := range writers {
			f.extractChannel(out, samples, c, f.flipBits[firstChannel+c])
			write(out)
		}
	}
	return nil
}

// unpack splits a row into samples and reverses the predictor (TIFF 6.0, section 14).
func (f *sampleFormat) unpack(values []uint32, raw []byte) {
	if f.predictor == predictorFloat && f.isFloat {
		f.unpackBytePlanes(values, raw)
		return
	}
	mask := ^uint32(0) >> (32 - f.bits)
	for i := range values {
		var v uint32
		switch f.bits {
		case 8:
			v = uint32(raw[i])
		case 16:
			v = uint32(f.order.Uint16(raw[2*i:]))
		case 32:
			v = f.order.Uint32(raw[4*i:])
		default:
			for bit := i * f.bits; bit < (i+1)*f.bits; bit++ {
				v = v<<1 | uint32(raw[bit>>3]>>(7-bit&7)&1)
			}
		}
		if f.predictor == predictorHorizontal && i >= f.perPixel {
			v = (v + values[i-f.perPixel]) & mask
		}
		values[i] = v
	}
}

// unpackBytePlanes reverses the floating-point predictor (Adobe TIFF Technical Note 3).
func (f *sampleFormat) unpackBytePlanes(values []uint32, raw []byte) {
	for i := f.perPixel; i < len(raw); i++ {
		raw[i] += raw[i-f.perPixel]
	}
	clear(values)
	for plane := range f.bits / 8 {
		for i := range values {
			values[i] = values[i]<<8 | uint32(raw[plane*len(values)+i])
		}
	}
}

// reduce scales samples to 8 bits. It leaves palette indexes as they are.
func (f *sampleFormat) reduce(samples []byte, values []uint32) {
	scale := 255 / float32(^uint32(0)>>(32-f.bits))
	for i, v := range values {
		switch {
		case f.bits == 8 || f.palette != nil:
			samples[i] = byte(v)
		case f.isFloat && f.bits == 16: // widen the half-precision number and correct its exponent
			samples[i] = f.quantize(math.Float32frombits(v>>15<<31|v&0x7fff<<13) * 0x1p112)
		case f.isFloat:
			samples[i] = f.quantize(math.Float32frombits(v))
		case f.isLinear:
			samples[i] = f.quantize(float32(v) * scale / 255)
		default:
			samples[i] = byte(float32(v)*scale + 0.5)
		}
	}
}

func (f *sampleFormat) quantize(v float32) byte {
	if v = min(max(v, 0), 1); f.isLinear {
		v = float32(math.Sqrt(float64(v)))
	}
	return byte(255*v + 0.5)
}

// extractChannel copies channel c out of interleaved samples. Transparent areas become white.
func (f *sampleFormat) extractChannel(out, samples []byte, c int, flipBits byte) {
	for x := range out {
		switch pixel := samples[x*f.perPixel:]; {
		case f.palette != nil:
			out[x] = f.palette[pixel[0]][c]
		case f.alpha == alphaPremultiplied:
			out[x] = min(pixel[c], pixel[f.channels]) + ^pixel[f.channels]
		case f.alpha == alphaStraight:
			out[x] = overWhite(pixel[c], pixel[f.channels])
		default:
			out[x] = pixel[c] ^ flipBits
		}
	}
}

func overWhite(v, alpha byte) byte { return ^byte(uint(^v) * uint(alpha) / 255) }

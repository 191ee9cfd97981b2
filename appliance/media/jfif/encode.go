package jfif

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/jpeg"
	"math"
	"math/bits"
	"slices"
)

// Encode returns img as a baseline JPEG with the same headers and tables as [jpeg.Encode], which
// takes about twice as long. The image must use 4:2:0 subsampling, start at the origin, and have
// sides of 1 to 65,535 pixels.
func Encode(img *image.YCbCr, quality int) []byte {
	width, height := img.Rect.Dx(), img.Rect.Dy()
	headers, tables := standardHeaders(width, height, quality)
	luma := newPlaneEncoder(tables, 0, img.Y, img.YStride, width, height)
	blue := newPlaneEncoder(tables, 1, img.Cb, img.CStride, ceilDiv(width, 2), ceilDiv(height, 2))
	red := newPlaneEncoder(tables, 1, img.Cr, img.CStride, ceilDiv(width, 2), ceilDiv(height, 2))
	w := &bitWriter{}
	for y := 0; y < height; y += 16 {
		for x := 0; x < width; x += 16 {
			for i := range 4 {
				luma.writeBlock(w, x+i%2*8, y+i/2*8)
			}
			blue.writeBlock(w, x/2, y/2)
			red.writeBlock(w, x/2, y/2)
		}
	}
	return slices.Concat(headers, w.finishScan(), []byte{0xff, markerEndOfImage})
}

// standardHeaders returns everything that the standard library writes before the scan data of a
// colour image, and a decoder that holds the tables in it, which are those of annex K.
func standardHeaders(width, height, quality int) ([]byte, *Decoder) {
	var b bytes.Buffer
	jpeg.Encode(&b, image.NewRGBA(image.Rect(0, 0, 1, 1)), &jpeg.Options{Quality: quality}) // writing to a buffer never fails
	file := b.Bytes()
	tables, _ := Open(bytes.NewReader(file)) // the file is valid
	end := 2
	for marker := byte(0); marker != markerStartOfScan; end += 2 + int(binary.BigEndian.Uint16(file[end+2:])) {
		if marker = file[end+1]; marker == markerBaselineFrame {
			binary.BigEndian.PutUint16(file[end+5:], uint16(height))
			binary.BigEndian.PutUint16(file[end+7:], uint16(width))
		}
	}
	return file[:end], tables
}

// huffmanCode is the code of one symbol.
type huffmanCode struct{ bits, length uint16 }

// codes returns the code of each symbol.
func (h *huffmanTable) codes() (all [256]huffmanCode) {
	for length := 1; length <= 16; length++ {
		for code := 2 * h.codeLimit[length-1]; code < h.codeLimit[length]; code++ {
			all[h.symbols[code+h.symbolOffset[length]]] = huffmanCode{uint16(code), uint16(length)}
		}
	}
	return all
}

// bitWriter collects the entropy-coded data of a scan.
type bitWriter struct {
	data         []byte
	bitBuffer    uint64 // the low bufferedBits bits are not in data yet
	bufferedBits int
}

// writeValue writes the symbol for a run of zeros and the size of v, and then the bits of v (F.1.2).
func (w *bitWriter) writeValue(codes *[256]huffmanCode, zeroRun int, v int32) {
	size := bits.Len32(uint32(max(v, -v))) & 15
	code := codes[byte(zeroRun<<4|size)]
	w.bitBuffer = (w.bitBuffer<<(code.length&31)|uint64(code.bits))<<size | uint64(v+v>>31)&(1<<size-1)
	if w.bufferedBits += int(code.length) + size; w.bufferedBits >= 32 {
		w.bufferedBits -= 32
		w.data = binary.BigEndian.AppendUint32(w.data, uint32(w.bitBuffer>>w.bufferedBits))
	}
}

// finishScan pads the data with one bits and returns it with byte stuffing (F.1.2.3).
func (w *bitWriter) finishScan() []byte {
	for n := w.bufferedBits; n > 0; n -= 8 {
		w.data = append(w.data, byte((w.bitBuffer<<8|0xff)>>n))
	}
	return bytes.ReplaceAll(w.data, []byte{0xff}, []byte{0xff, 0})
}

// planeEncoder encodes the blocks of one colour component.
type planeEncoder struct {
	samples               []byte
	stride, width, height int
	quantFactors          [64]float32 // in zigzag order; they also undo the scaling of forwardDCT
	dcCodes, acCodes      [256]huffmanCode
	prevDC                int32
}

func newPlaneEncoder(tables *Decoder, tableID int, samples []byte, stride, width, height int) *planeEncoder {
	p := &planeEncoder{samples: samples, stride: stride, width: width, height: height}
	p.dcCodes, p.acCodes = tables.huffmanTables[0][tableID].codes(), tables.huffmanTables[1][tableID].codes()
	scale := [8]float64{1}
	for k := 1; k < 8; k++ {
		scale[k] = math.Sqrt2 * math.Cos(float64(k)*math.Pi/16)
	}
	for k, step := range tables.quantTables[tableID] {
		p.quantFactors[k] = float32(1 / (8 * scale[zigzagOrder[k]&7] * scale[zigzagOrder[k]>>3] * float64(step)))
	}
	return p
}

// writeBlock encodes the block whose top left sample is at x and y.
func (p *planeEncoder) writeBlock(w *bitWriter, x, y int) {
	var coeffs [64]int32
	nonzeroMask := p.quantizeBlock(&coeffs, x, y)
	w.writeValue(&p.dcCodes, 0, coeffs[0]-p.prevDC)
	p.prevDC = coeffs[0]
	last := 0
	for mask := nonzeroMask &^ 1; mask != 0; mask &= mask - 1 {
		k := bits.TrailingZeros64(mask)
		for ; k-last > 16; last += 16 {
			w.writeValue(&p.acCodes, 15, 0) // 16 zeros
		}
		w.writeValue(&p.acCodes, k-last-1, coeffs[k&63])
		last = k
	}
	if last < 63 {
		w.writeValue(&p.acCodes, 0, 0) // end of block
	}
}

// quantizeBlock computes the quantized coefficients of a block in zigzag order. It returns a mask
// with a bit for each nonzero coefficient.
func (p *planeEncoder) quantizeBlock(coeffs *[64]int32, x, y int) (nonzeroMask uint64) {
	var block, transposed [64]float32
	for j := range 8 {
		row := p.samples[min(y+j, p.height-1)*p.stride:][:p.width]
		for i := range 8 {
			block[8*j+i] = float32(row[min(x+i, len(row)-1)]) // the last row and column are repeated
		}
	}
	forwardDCT(&transposed, &block)
	forwardDCT(&block, &transposed)
	block[0] -= 64 * 128 // the level shift
	for k := 63; k >= 0; k-- {
		const bias = 1 << 12 // makes the value positive, so that the conversion rounds down
		v := int32(block[zigzagOrder[k]&63]*p.quantFactors[k]+(bias+0.5)) - bias
		coeffs[k], nonzeroMask = v, nonzeroMask<<1|uint64(uint32(v|-v)>>31)
	}
	return nonzeroMask
}

// forwardDCT transforms each row of in into a column of out. It uses the factorization of Arai,
// Agui and Nakajima, which leaves each frequency scaled by a constant.
func forwardDCT(out, in *[64]float32) {
	const cos2, cos4, cos6 = 0.92387953, math.Sqrt2 / 2, 0.38268343 // cos(k*pi/16)
	for i := range 8 {
		r := (*[8]float32)(in[8*i:])
		s0, s1, s2, s3 := r[0]+r[7], r[1]+r[6], r[2]+r[5], r[3]+r[4]
		d0, d1, d2, d3 := r[0]-r[7], r[1]-r[6], r[2]-r[5], r[3]-r[4]
		even := ((s0 - s3) + (s1 - s2)) * cos4
		out[i], out[32+i], out[16+i], out[48+i] = (s0+s3)+(s1+s2), (s0+s3)-(s1+s2), s0-s3+even, s0-s3-even
		inner, middle, outer := d3+d2, (d2+d1)*cos4, d1+d0
		a, b := inner*cos2-outer*cos6, inner*cos6+outer*cos2
		out[8+i], out[56+i], out[40+i], out[24+i] = d0+middle+b, d0+middle-b, d0-middle+a, d0-middle-a
	}
}

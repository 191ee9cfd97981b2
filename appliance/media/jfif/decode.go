package jfif

import (
	"fmt"
	"math"
)

// zigzagOrder maps the index of a coefficient in zigzag order to its position in the block (JPEG
// standard T.81, figure A.6).
const zigzagOrder = "\x00\x01\x08\x10\x09\x02\x03\x0a\x11\x18\x20\x19\x12\x0b\x04\x05\x0c\x13\x1a\x21\x28\x30\x29\x22\x1b\x14\x0d\x06\x07\x0e\x15\x1c" +
	"\x23\x2a\x31\x38\x39\x32\x2b\x24\x1d\x16\x0f\x17\x1e\x25\x2c\x33\x3a\x3b\x34\x2d\x26\x1f\x27\x2e\x35\x3c\x3d\x36\x2f\x37\x3e\x3f"

// component is one colour component of the image, such as Y, Cb or Cr.
type component struct {
	id, quantTableID     byte
	hSampling, vSampling int // blocks per minimum coded unit (MCU), horizontally and vertically

	dcTable, acTable *huffmanTable // Huffman tables of the current scan
	prevDC           int           // DC coefficient of the previous block

	coeffs       []int16  // the DCT coefficients, decodedBlockSize*decodedBlockSize for each block
	nonzeroMasks []uint64 // coeffBlock.nonzeroMask of each block, for progressive images
	rowSamples   []byte   // samples of one row of blocks
	writeRow     func(row []byte)
}

// RowSink returns the function that receives the rows of one plane of the colour model, such as
// Y (0), Cb (1) or Cr (2). The samples of that plane are stepX and stepY pixels apart. Both the
// length and the number of the rows may exceed the size of the image.
type RowSink func(plane int, stepX, stepY float64) func(row []byte)

// Decode decodes the image and passes its rows to the functions that rows returns. It may be called
// only once. The argument memory limits the decoder's buffers, in bytes. The output is at least
// scale times the original size if that limit allows, and smaller otherwise.
func (d *Decoder) Decode(scale float64, memory int, rows RowSink) error {
	s, err := d.parseScanHeader()
	if err != nil {
		return err
	}
	singleScan := !d.progressive && len(s.components) == len(d.components)
	mcuRows := d.mcuRows
	if singleScan {
		mcuRows = 1
	}
	if err := d.allocBuffers(scale, memory, mcuRows, rows); err != nil {
		return err
	}
	if singleScan {
		return d.streamScan(s)
	}
	if err := d.readAllScans(); err != nil {
		return err
	}
	for y := range d.mcuRows {
		d.emitMCURow(y)
	}
	return nil
}

// streamScan decodes an image that has a single scan. It tolerates corrupt or missing data in the
// last tenth of the image, which becomes grey, because such a photo is still worth showing.
func (d *Decoder) streamScan(s scanHeader) error {
	remaining := d.mcuRows
	err := d.readScan(s, func() {
		d.emitMCURow(0)
		remaining--
	})
	if remaining > d.mcuRows/10 {
		return err
	}
	for range remaining {
		d.emitMCURow(0)
	}
	return nil
}

// allocBuffers chooses the size to which each 8x8 block is decoded, so that the output reaches
// scale as far as the limit of memory bytes allows. It then allocates the buffers for mcuRows rows
// of minimum coded units (MCUs).
func (d *Decoder) allocBuffers(scale float64, memory, mcuRows int, rows RowSink) error {
	blocks := 0
	for _, c := range d.components {
		blocks += mcuRows * d.mcuColumns * c.hSampling * c.vSampling
	}
	if 2*blocks > memory {
		return fmt.Errorf("%w: %d blocks", ErrTooLarge, blocks)
	}
	for d.decodedBlockSize = 1; d.decodedBlockSize < 8 && float64(d.decodedBlockSize) < 8*scale && 8*d.decodedBlockSize*d.decodedBlockSize+8 <= memory/blocks; {
		d.decodedBlockSize *= 2
	}
	for k := range d.coeffIndex {
		x, y := int(zigzagOrder[k]&7), int(zigzagOrder[k]>>3)
		if d.coeffIndex[k] = -1; max(x, y) < d.decodedBlockSize {
			d.coeffIndex[k] = int8(y*d.decodedBlockSize + x)
		}
	}
	for i := range d.components {
		c := &d.components[i]
		c.coeffs, c.rowSamples = make([]int16, mcuRows*d.mcuColumns*c.hSampling*c.vSampling*d.decodedBlockSize*d.decodedBlockSize), make([]byte, d.mcuColumns*c.hSampling*d.decodedBlockSize*d.decodedBlockSize)
		if d.progressive && d.decodedBlockSize > 1 {
			c.nonzeroMasks = make([]uint64, mcuRows*d.mcuColumns*c.hSampling*c.vSampling)
		}
		c.writeRow = rows(i, float64(8*d.maxHSampling)/float64(d.decodedBlockSize*c.hSampling), float64(8*d.maxVSampling)/float64(d.decodedBlockSize*c.vSampling))
	}
	return nil
}

// readAllScans reads the remaining scans of the JPEG image. If each 8x8 block is decoded to a
// single pixel, it skips the scans of AC coefficients, which contribute nothing then.
func (d *Decoder) readAllScans() error {
	for n := 0; d.nextScanHeader != nil; n++ {
		s, err := d.parseScanHeader()
		if err != nil {
			return err
		}
		if n == maxScans {
			return fmt.Errorf("%w: over %d scans", ErrTooLarge, n)
		}
		if s.spectralStart == 0 || d.decodedBlockSize > 1 {
			if err := d.readScan(s, func() {}); err != nil {
				return err
			}
		}
		if err := d.readToNextScan(); err != nil {
			return err
		}
	}
	return nil
}

// emitMCURow converts row y of minimum coded units (MCUs) to samples, passes the samples to each
// component's writeRow function, and clears the row's coefficients.
func (d *Decoder) emitMCURow(y int) {
	t := newInverseDCT(d.decodedBlockSize)
	for _, c := range d.components {
		for k, slot := range d.coeffIndex {
			if slot >= 0 {
				t.quantFactors[slot] = float32(d.quantTables[c.quantTableID][k])
			}
		}
		stride := len(c.rowSamples) / d.decodedBlockSize
		for j := range c.vSampling {
			coeffs := c.coeffs[(y*c.vSampling+j)*len(c.rowSamples):][:len(c.rowSamples)]
			for x := 0; x < stride; x += d.decodedBlockSize {
				t.transformBlock(c.rowSamples[x:], stride, coeffs[x*d.decodedBlockSize:])
			}
			clear(coeffs)
			for row := range d.decodedBlockSize {
				c.writeRow(c.rowSamples[row*stride:][:stride])
			}
		}
	}
}

// inverseDCT is a scaled inverse discrete cosine transform (JPEG standard T.81, A.3.3). It computes
// size*size samples from the size*size lowest-frequency coefficients of a block.
type inverseDCT struct {
	size         int
	cosines      [8][8]float32 // indexed by frequency, then by position
	quantFactors [64]float32
}

func newInverseDCT(size int) *inverseDCT {
	t := &inverseDCT{size: size}
	for x := range size {
		t.cosines[0][x] = math.Sqrt2 / 4
		for u := 1; u < size; u++ {
			t.cosines[u][x] = float32(math.Cos(float64((2*x+1)*u)*math.Pi/float64(2*size)) / 2)
		}
	}
	return t
}

// transformBlock dequantizes the coefficients of one block and writes the resulting samples to out.
func (t *inverseDCT) transformBlock(out []byte, stride int, coeffs []int16) {
	n := t.size
	if n == 1 {
		out[0] = clampSample(float32(coeffs[0]) * t.quantFactors[0] / 8)
		return
	}
	if n == 4 {
		t.transformHalfSize(out, stride, (*[16]int16)(coeffs))
		return
	}
	var rowSums [8][8]float32
	used := 0
	for v := range n {
		for u, c := range coeffs[v*n:][:n] {
			if c != 0 {
				addScaled(&rowSums[v], &t.cosines[u], float32(c)*t.quantFactors[v*n+u])
				used = v + 1
			}
		}
	}
	for y := range n {
		var sum [8]float32
		for v := range used {
			addScaled(&sum, &rowSums[v], t.cosines[v][y])
		}
		row := out[y*stride:][:n]
		for x := range row {
			row[x] = clampSample(sum[x&7])
		}
	}
}

// transformHalfSize is the fast path of transformBlock for 4x4 samples, the size at which a photo
// of 12 megapixels is decoded for a screen.
func (t *inverseDCT) transformHalfSize(out []byte, stride int, coeffs *[16]int16) {
	var m [16]float32
	at := func(i int) float32 { return float32(coeffs[i]) * t.quantFactors[i] }
	for x := range 4 {
		m[x], m[4+x], m[8+x], m[12+x] = inverseDCT4(at(x), at(4+x), at(8+x), at(12+x))
	}
	for y := range 4 {
		a, b, c, d := inverseDCT4(m[4*y], m[4*y+1], m[4*y+2], m[4*y+3])
		row := out[y*stride:][:4]
		row[0], row[1], row[2], row[3] = clampSample(a), clampSample(b), clampSample(c), clampSample(d)
	}
}

// inverseDCT4 is the one-dimensional inverse DCT of four coefficients.
func inverseDCT4(a, b, c, d float32) (_, _, _, _ float32) {
	const cos1, cos2, cos3 = 0.46193977, math.Sqrt2 / 4, 0.19134172 // cos(k*pi/8)/2
	even0, even1, odd0, odd1 := (a+c)*cos2, (a-c)*cos2, b*cos1+d*cos3, b*cos3-d*cos1
	return even0 + odd0, even1 + odd1, even1 - odd1, even0 - odd0
}

// addScaled adds from, multiplied by factor, to the vector to.
func addScaled(to, from *[8]float32, factor float32) {
	to[0], to[1], to[2], to[3] = to[0]+from[0]*factor, to[1]+from[1]*factor, to[2]+from[2]*factor, to[3]+from[3]*factor
	to[4], to[5], to[6], to[7] = to[4]+from[4]*factor, to[5]+from[5]*factor, to[6]+from[6]*factor, to[7]+from[7]*factor
}

// clampSample applies the level shift of 128, then rounds and clamps the result to a byte.
func clampSample(v float32) byte { return byte(min(max(int32(v+128.5), 0), 255)) }

package jfif

import (
	"fmt"
	"math"
)

// zigzag is where each coefficient stands in its block (figure A.6).
const zigzag = "\x00\x01\x08\x10\x09\x02\x03\x0a\x11\x18\x20\x19\x12\x0b\x04\x05\x0c\x13\x1a\x21\x28\x30\x29\x22\x1b\x14\x0d\x06\x07\x0e\x15\x1c" +
	"\x23\x2a\x31\x38\x39\x32\x2b\x24\x1d\x16\x0f\x17\x1e\x25\x2c\x33\x3a\x3b\x34\x2d\x26\x1f\x27\x2e\x35\x3c\x3d\x36\x2f\x37\x3e\x3f"

// component is Y, Cb or Cr.
type component struct {
	id, quantizer byte
	h, v          int // its blocks in an MCU

	first, others *huffman // of this scan
	last          int      // the first coefficient of the last block

	kept []int16  // side by side coefficients for each block
	set  []uint64 // block.set for each, if the picture is progressive
	pix  []byte   // the samples of a row of blocks
	out  func(row []byte)
}

// Rows returns what takes the rows of Y (0), Cb (1) or Cr (2), whose samples are stepX and
// stepY pixels apart. Rows and their number may go beyond the picture.
type Rows func(plane int, stepX, stepY float64) func(row []byte)

// Decode decodes the picture, once, at no less than scale times its size if that can be done
// in memory bytes, else smaller.
func (p *Picture) Decode(scale float64, memory int, rows Rows) error {
	s, err := p.parseScan()
	if err != nil {
		return err
	}
	atOnce := !p.progressive && len(s.components) == len(p.components)
	held := p.rows
	if atOnce {
		held = 1
	}
	if err := p.prepare(scale, memory, held, rows); err != nil {
		return err
	}
	if atOnce {
		return p.read(s, func() { p.emit(0) })
	}
	if err := p.readAll(); err != nil {
		return err
	}
	for y := range p.rows {
		p.emit(y)
	}
	return nil
}

// prepare chooses the side of a block, and takes the memory for so many rows of MCUs.
func (p *Picture) prepare(scale float64, memory, held int, rows Rows) error {
	blocks := 0
	for _, c := range p.components {
		blocks += held * p.columns * c.h * c.v
	}
	if 2*blocks > memory {
		return fmt.Errorf("%w: %d blocks", ErrTooLarge, blocks)
	}
	for p.side = 1; p.side < 8 && float64(p.side) < 8*scale && 8*p.side*p.side+8 <= memory/blocks; {
		p.side *= 2
	}
	for k := range p.slots {
		x, y := int(zigzag[k]&7), int(zigzag[k]>>3)
		if p.slots[k] = -1; max(x, y) < p.side {
			p.slots[k] = int8(y*p.side + x)
		}
	}
	for i := range p.components {
		c := &p.components[i]
		c.kept, c.pix = make([]int16, held*p.columns*c.h*c.v*p.side*p.side), make([]byte, p.columns*c.h*p.side*p.side)
		if p.progressive && p.side > 1 {
			c.set = make([]uint64, held*p.columns*c.h*c.v)
		}
		c.out = rows(i, float64(8*p.maxH)/float64(p.side*c.h), float64(8*p.maxV)/float64(p.side*c.v))
	}
	return nil
}

// readAll reads the scans that say something at this size.
func (p *Picture) readAll() error {
	for n := 0; p.header != nil; n++ {
		s, err := p.parseScan()
		if err != nil {
			return err
		}
		if n == maxScans {
			return fmt.Errorf("%w: over %d scans", ErrTooLarge, n)
		}
		if s.from == 0 || p.side > 1 {
			if err := p.read(s, func() {}); err != nil {
				return err
			}
		}
		if err := p.toScan(); err != nil {
			return err
		}
	}
	return nil
}

// emit hands the samples of a row of MCUs out, and clears its coefficients.
func (p *Picture) emit(y int) {
	t := newTransform(p.side)
	for _, c := range p.components {
		for k, slot := range p.slots {
			if slot >= 0 {
				t.factors[slot] = float32(p.quantizers[c.quantizer][k])
			}
		}
		stride := len(c.pix) / p.side
		for j := range c.v {
			kept := c.kept[(y*c.v+j)*len(c.pix):][:len(c.pix)]
			for x := 0; x < stride; x += p.side {
				t.inverse(c.pix[x:], stride, kept[x*p.side:])
			}
			clear(kept)
			for row := range p.side {
				c.out(c.pix[row*stride:][:stride])
			}
		}
	}
}

// transform makes side by side samples of as many of the lowest coefficients (A.3.3).
type transform struct {
	side    int
	waves   [8][8]float32 // by frequency and place
	factors [64]float32
}

func newTransform(side int) *transform {
	t := &transform{side: side}
	for x := range side {
		t.waves[0][x] = math.Sqrt2 / 4
		for u := 1; u < side; u++ {
			t.waves[u][x] = float32(math.Cos(float64((2*x+1)*u)*math.Pi/float64(2*side)) / 2)
		}
	}
	return t
}

func (t *transform) inverse(out []byte, stride int, kept []int16) {
	n := t.side
	if n == 1 {
		out[0] = level(float32(kept[0]) * t.factors[0] / 8)
		return
	}
	var across [8][8]float32
	used := 0
	for v := range n {
		for u, c := range kept[v*n:][:n] {
			if c != 0 {
				add(&across[v], &t.waves[u], float32(c)*t.factors[v*n+u])
				used = v + 1
			}
		}
	}
	for y := range n {
		var sum [8]float32
		for v := range used {
			add(&sum, &across[v], t.waves[v][y])
		}
		row := out[y*stride:][:n]
		for x := range row {
			row[x] = level(sum[x&7])
		}
	}
}

func add(to, from *[8]float32, times float32) {
	to[0], to[1], to[2], to[3] = to[0]+from[0]*times, to[1]+from[1]*times, to[2]+from[2]*times, to[3]+from[3]*times
	to[4], to[5], to[6], to[7] = to[4]+from[4]*times, to[5]+from[5]*times, to[6]+from[6]*times, to[7]+from[7]*times
}

func level(v float32) byte { return byte(min(max(int32(v+128.5), 0), 255)) }

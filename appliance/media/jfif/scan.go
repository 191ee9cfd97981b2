package jfif

import (
	"fmt"
	"slices"
)

// scan is the header of one pass over the picture (B.2.3).
type scan struct {
	components []*component
	from, to   int // the coefficients, in the zigzag
	shift      int
	refines    bool
}

func (p *Picture) parseScan() (s scan, err error) {
	b := p.header
	if len(b) < 6 || len(b) != 4+2*int(b[0]) || int(b[0]) > len(p.components) {
		return s, fmt.Errorf("%w: header of a scan", ErrBroken)
	}
	for b = b[1:]; len(b) > 3; b = b[2:] {
		i := slices.IndexFunc(p.components, func(c component) bool { return c.id == b[0] })
		if i < 0 || b[1]&0xcc != 0 {
			return s, fmt.Errorf("%w: component of a scan", ErrBroken)
		}
		c := &p.components[i]
		c.first, c.others, c.last = &p.tables[0][b[1]>>4], &p.tables[1][b[1]&15], 0
		s.components = append(s.components, c)
	}
	if s.to = 63; p.progressive {
		s.from, s.to, s.shift, s.refines = int(b[0]), int(b[1]), int(b[2]&15), b[2]>>4 != 0
		if s.from > s.to || s.to > 63 || s.from == 0 && s.to != 0 {
			return s, fmt.Errorf("%w: band of a scan", ErrBroken)
		}
	}
	return s, nil
}

// read reads a scan (A.2); done is called after each row of its MCUs.
func (p *Picture) read(s scan, done func()) error {
	columns, rows := p.columns, p.rows
	if c := s.components[0]; len(s.components) == 1 {
		columns, rows = ceil(p.Width*c.h, 8*p.maxH), ceil(p.Height*c.v, 8*p.maxV)
	}
	p.emptyRun = 0
	for y := range rows {
		for x := range columns {
			if n := y*columns + x; p.interval > 0 && n > 0 && n%p.interval == 0 {
				p.restart(&s)
			}
			p.readMCU(&s, x, y)
		}
		if p.in.broken() {
			return fmt.Errorf("%w: in row %d of %d", ErrBroken, y, rows)
		}
		done()
	}
	return nil
}

func (p *Picture) restart(s *scan) {
	p.in.bad = p.in.broken() || p.in.nextMarker()&^7 != markRestart
	p.emptyRun = 0
	for _, c := range s.components {
		c.last = 0
	}
}

func (p *Picture) readMCU(s *scan, x, y int) {
	if len(s.components) == 1 {
		p.readBlock(s, s.components[0], x, y)
		return
	}
	for _, c := range s.components {
		for j := range c.v {
			for i := range c.h {
				p.readBlock(s, c, x*c.h+i, y*c.v+j)
			}
		}
	}
}

func (p *Picture) readBlock(s *scan, c *component, x, y int) {
	n := y*p.columns*c.h + x
	if len(c.kept) == c.v*p.columns*c.h*p.side*p.side { // only one row of MCUs is kept
		n = y%c.v*p.columns*c.h + x
	}
	b := block{kept: c.kept[n*p.side*p.side:][:p.side*p.side]}
	if s.from == 0 {
		p.readFirst(s, c, b.kept)
	}
	if s.to == 0 {
		return
	}
	if p.progressive {
		b.set = c.set[n]
	}
	if s.refines {
		p.refine(s, c.others, &b)
	} else {
		p.readOthers(s, c.others, &b)
	}
	if p.progressive {
		c.set[n] = b.set
	}
}

// block is the coefficients that are kept of 8 by 8 samples, and a bit for each of all that is not zero.
type block struct {
	kept []int16
	set  uint64
}

// readFirst is F.2.2.1 and G.1.2.1.
func (p *Picture) readFirst(s *scan, c *component, kept []int16) {
	if !s.refines {
		_, size := p.in.symbol(c.first)
		c.last += p.in.signed(size)
		kept[0] = int16(c.last << s.shift)
	} else if p.in.bit() {
		kept[0] |= 1 << s.shift
	}
}

// readOthers is F.2.2.2 and G.1.2.2.
func (p *Picture) readOthers(s *scan, h *huffman, b *block) {
	if p.emptyRun > 0 {
		p.emptyRun--
		return
	}
	for k := max(s.from, 1); k <= s.to; k++ {
		run, size := p.in.symbol(h)
		if size == 0 && run < 15 {
			p.emptyRun = 1<<run - 1 + p.in.take(run)
			return
		}
		if k += run; size > 0 {
			p.put(b, k&63, p.in.signed(size)<<(s.shift&15))
		}
	}
}

func (p *Picture) put(b *block, k, v int) {
	b.set |= 1 << k
	if slot := p.slots[k]; slot >= 0 {
		b.kept[slot] = int16(v)
	}
}

// refine is G.1.2.3.
func (p *Picture) refine(s *scan, h *huffman, b *block) {
	k := s.from
	for ; p.emptyRun == 0 && k <= s.to; k++ {
		run, size := p.in.symbol(h)
		if size == 0 && run < 15 {
			p.emptyRun = 1<<run + p.in.take(run)
			break
		}
		v := p.in.signed(min(size, 1)) << s.shift
		if k = p.passZeros(s, b, k, run); v != 0 && k <= s.to {
			p.put(b, k, v)
		}
	}
	if p.emptyRun > 0 {
		p.emptyRun--
		if b.set>>k != 0 {
			p.passZeros(s, b, k, 64)
		}
	}
}

// passZeros goes from k over so many zeros, to the next. Each other coefficient on the way gets one more bit.
func (p *Picture) passZeros(s *scan, b *block, k, zeros int) int {
	for ; k <= s.to; k++ {
		if b.set>>(k&63)&1 == 0 {
			if zeros--; zeros < 0 {
				break
			}
		} else if slot := p.slots[k&63]; p.in.bit() && slot >= 0 {
			b.kept[slot] += (b.kept[slot]>>15 | 1) << s.shift
		}
	}
	return k
}

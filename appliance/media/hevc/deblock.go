package hevc

// edge is a piece of the border between two blocks, as long as a cell.
type edge struct {
	pix           []uint16
	across, along int  // the steps over it and along it
	top           int  // the highest value of a sample
	before, after bool // which sides may change
}

// deblock smooths all edges to the left of blocks, or all above them (8.7.2). Between
// intra blocks the strength is always 2.
func (d *decoder) deblock(side uint8) {
	dx, dy := one(side == edgeLeft), one(side == edgeAbove)
	for y := 0; y < d.sps.height; y += 4 << dy {
		for x := 0; x < d.sps.width; x += 4 << dx {
			if d.cell(x, y).marks&side != 0 {
				d.smoothEdge(x, y, dx, dy)
			}
		}
	}
}

func (d *decoder) smoothEdge(x, y, dx, dy int) {
	before, after, f := d.cell(x-dx, y-dy), d.cell(x, y), &d.tree(x, y).slice.filter
	qp := (int(before.qp) + int(after.qp) + 1) >> 1
	for c := range d.planes {
		p := &d.planes[c]
		if (x>>p.ShiftX*dx+y>>p.ShiftY*dy)&7 != 0 {
			return
		}
		e := edge{p.Pix, dx + dy*p.Stride, dy + dx*p.Stride, 1<<p.Depth - 1, before.marks&unfiltered == 0, after.marks&unfiltered == 0}
		at := y>>p.ShiftY*p.Stride + x>>p.ShiftX
		if c > 0 {
			tc := clippings[clip(d.chromaQP(qp+d.pps.chromaQP[c-1])+2+f.tc, 0, 53)]
			e.chroma(at, 4>>(dx*p.ShiftY+dy*p.ShiftX), tc<<(p.Depth-8))
		} else if q := min(qp+f.beta, 51); q >= 16 {
			e.luma(at, max(q-10, 2*q-38)<<(p.Depth-8), clippings[clip(qp+2+f.tc, 0, 53)]<<(p.Depth-8))
		}
	}
}

// sample is one from the edge on, or before it where i is negative.
func (e *edge) sample(at, i int) int { return int(e.pix[at+i*e.across]) }

func (e *edge) set(at, i, v int) { e.pix[at+i*e.across] = uint16(clip(v, 0, e.top)) }

// bends tells how far from straight a line is, before the edge and after it.
func (e *edge) bends(at int) (p, q int) {
	return abs(e.sample(at, -3) - 2*e.sample(at, -2) + e.sample(at, -1)), abs(e.sample(at, 2) - 2*e.sample(at, 1) + e.sample(at, 0))
}

// luma is 8.7.2.5.3.
func (e *edge) luma(at, beta, tc int) {
	last := at + 3*e.along
	p0, q0 := e.bends(at)
	p3, q3 := e.bends(last)
	if p0+q0+p3+q3 >= beta {
		return
	}
	strong, calm := e.even(at, p0+q0, beta, tc) && e.even(last, p3+q3, beta, tc), (beta+beta>>1)>>3
	for ; at <= last; at += e.along {
		if strong {
			e.strong(at, 2*tc)
		} else {
			e.weak(at, tc, p0+p3 < calm, q0+q3 < calm)
		}
	}
}

// even is 8.7.2.5.6.
func (e *edge) even(at, bend, beta, tc int) bool {
	p, q := e.sample(at, -1), e.sample(at, 0)
	return 2*bend < beta>>2 && abs(e.sample(at, -4)-p)+abs(e.sample(at, 3)-q) < beta>>3 && abs(p-q) < (5*tc+1)>>1
}

// strong and weak are 8.7.2.5.7.
func (e *edge) strong(at, limit int) {
	p0, p1, p2, q0, q1, q2 := e.sample(at, -1), e.sample(at, -2), e.sample(at, -3), e.sample(at, 0), e.sample(at, 1), e.sample(at, 2)
	if e.before {
		e.set(at, -1, clip((p2+2*p1+2*p0+2*q0+q1+4)>>3, p0-limit, p0+limit))
		e.set(at, -2, clip((p2+p1+p0+q0+2)>>2, p1-limit, p1+limit))
		e.set(at, -3, clip((2*e.sample(at, -4)+3*p2+p1+p0+q0+4)>>3, p2-limit, p2+limit))
	}
	if e.after {
		e.set(at, 0, clip((q2+2*q1+2*q0+2*p0+p1+4)>>3, q0-limit, q0+limit))
		e.set(at, 1, clip((q2+q1+q0+p0+2)>>2, q1-limit, q1+limit))
		e.set(at, 2, clip((2*e.sample(at, 3)+3*q2+q1+q0+p0+4)>>3, q2-limit, q2+limit))
	}
}

func (e *edge) weak(at, tc int, calmBefore, calmAfter bool) {
	p0, p1, q0, q1 := e.sample(at, -1), e.sample(at, -2), e.sample(at, 0), e.sample(at, 1)
	delta := (9*(q0-p0) - 3*(q1-p1) + 8) >> 4
	if abs(delta) >= 10*tc {
		return
	}
	delta, tc = clip(delta, -tc, tc), tc>>1
	if e.before {
		if e.set(at, -1, p0+delta); calmBefore {
			e.set(at, -2, p1+clip(((e.sample(at, -3)+p0+1)>>1-p1+delta)>>1, -tc, tc))
		}
	}
	if e.after {
		if e.set(at, 0, q0-delta); calmAfter {
			e.set(at, 1, q1+clip(((e.sample(at, 2)+q0+1)>>1-q1-delta)>>1, -tc, tc))
		}
	}
}

// chroma is 8.7.2.5.8.
func (e *edge) chroma(at, lines, tc int) {
	for ; lines > 0; at, lines = at+e.along, lines-1 {
		p, q := e.sample(at, -1), e.sample(at, 0)
		delta := clip(((q-p)<<2+e.sample(at, -2)-e.sample(at, 1)+4)>>3, -tc, tc)
		if e.before {
			e.set(at, -1, p+delta)
		}
		if e.after {
			e.set(at, 0, q-delta)
		}
	}
}

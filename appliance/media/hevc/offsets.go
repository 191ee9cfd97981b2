package hevc

// Kinds of offsets; zero is none.
const (
	byBand = 1
	byEdge = 2
)

// offsets is what is added to one plane of a tree at the very end: SAO (8.7.3).
type offsets struct {
	kind  uint8
	which uint8 // the first band, or the direction
	by    [4]int8
}

// parseOffsets is 7.3.8.3.
func (d *decoder) parseOffsets(at int) {
	all := &d.trees[at].offsets
	switch {
	case d.slice.offsets == [2]bool{}:
	case d.hasLeft && d.flag(ctxMerge):
		*all = d.trees[at-1].offsets
	case d.hasAbove && d.flag(ctxMerge):
		*all = d.trees[at-d.columns].offsets
	default:
		for c := range d.planes {
			if c == 2 {
				all[2] = all[1]
			} else if d.slice.offsets[c] && d.flag(ctxOffsetType) {
				all[c].kind = uint8(byBand + d.plain(1))
			}
			if all[c].kind != 0 {
				d.parseAmounts(&all[c], c)
			}
		}
	}
}

func (d *decoder) parseAmounts(o *offsets, c int) {
	for i := range o.by {
		o.by[i] = int8(d.ones(1<<(min(d.planes[c].Depth, 10)-5) - 1))
	}
	if o.kind == byEdge {
		if o.by[2], o.by[3] = -o.by[2], -o.by[3]; c < 2 {
			o.which = uint8(d.plain(2))
		}
		return
	}
	for i, v := range o.by {
		if v != 0 && d.plain(1) == 1 {
			o.by[i] = -v
		}
	}
	o.which = uint8(d.plain(5))
}

// addOffsets goes through a plane row by row, and keeps two rows as they were.
func (d *decoder) addOffsets(c int) {
	p := &d.planes[c]
	width := 1 << d.sps.ctb >> p.ShiftX
	was := [3][]uint16{make([]uint16, p.Width), make([]uint16, p.Width)} // above, here, below
	for y := range p.Height {
		row := p.Pix[y*p.Stride:][:p.Width]
		was = [3][]uint16{was[1], was[0], p.Pix[(y+1)*p.Stride:]}
		copy(was[1], row)
		for x := 0; x < p.Width; x += width {
			end := min(x+width, p.Width)
			switch o := &d.tree(x<<p.ShiftX, y<<p.ShiftY).offsets[c]; o.kind {
			case byBand:
				o.addBands(row[x:end], p.Depth)
			case byEdge:
				d.addEdges(p, o, &was, x, end, y)
			}
		}
		for x := 0; d.spared && x < p.Width; x++ {
			if d.cell(x<<p.ShiftX, y<<p.ShiftY).marks&unfiltered != 0 {
				row[x] = was[1][x]
			}
		}
	}
}

func (o *offsets) addBands(row []uint16, depth int) {
	for x, v := range row {
		if band := (uint8(v>>(depth-5)) - o.which) & 31; band < 4 {
			row[x] = uint16(clip(int(v)+int(o.by[band]), 0, 1<<depth-1))
		}
	}
}

// addEdges changes the samples of one row of a tree by how they stand between two neighbours.
// Only the first and the last can have other trees for neighbours than the rest.
func (d *decoder) addEdges(p *Plane, o *offsets, was *[3][]uint16, from, to, y int) {
	dx, dy := [4]int{1, 0, 1, -1}[o.which], one(o.which > 0)
	by, top := [8]int{int(o.by[0]), int(o.by[1]), 0, int(o.by[2]), int(o.by[3])}, 1<<p.Depth-1
	for _, part := range [3][2]int{{from, from + 1}, {from + 1, to - 1}, {to - 1, to}} {
		x, n := part[0], part[1]-part[0]
		if !d.reaches(p, x, y, x-dx, y-dy) || !d.reaches(p, x, y, x+dx, y+dy) {
			continue
		}
		out, before, after := p.Pix[y*p.Stride+x:][:n], was[1-dy][x-dx:][:n], was[1+dy][x+dx:][:n]
		for i, v := range was[1][x:][:n] {
			shape := 2 + one(v > before[i]) - one(v < before[i]) + one(v > after[i]) - one(v < after[i])
			out[i] = uint16(clip(int(v)+by[shape&7], 0, top))
		}
	}
}

// reaches reports whether the sample at x and y may look at that at u and v.
func (d *decoder) reaches(p *Plane, x, y, u, v int) bool {
	if u < 0 || v < 0 || u >= p.Width || v >= p.Height {
		return false
	}
	if d.region == 1 {
		return true
	}
	a, b := d.tree(x<<p.ShiftX, y<<p.ShiftY), d.tree(u<<p.ShiftX, v<<p.ShiftY)
	if a.region < b.region {
		a, b = b, a
	}
	return d.joined(a, b)
}

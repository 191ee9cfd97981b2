package hevc

import "slices"

// coefficients is how far the reading of a block has come (7.3.8.11). They come in groups of
// 4 by 4, from the last to the first.
type coefficients struct {
	block
	order   int
	chroma  int // 1 for Cb and Cr
	coded   [9][9]bool
	large   bool // the last group had a level above one
	factor  int64
	weights *weights

	count  int // of this group, that are not zero
	places [16]int
	levels [16]int
}

// residual reads what the prediction of a block lacks, and adds it.
func (d *decoder) residual(b block) {
	c := coefficients{block: b, order: d.orderOf(b), chroma: min(b.plane, 1)}
	skip := d.pps.skips && !d.unit.lossless && b.size == 2 && d.flag(ctxSkip+c.chroma)
	qp := d.qpOf(b.plane)
	if c.factor = int64(levelScale[qp%6] << (qp / 6)); d.scaling != nil {
		c.weights = &d.scaling[b.size-2][b.plane]
	}
	last, groups := d.lastPlace(&c), scans[b.size-2][c.order]
	first := slices.Index(groups, place{last.x >> 2, last.y >> 2})
	d.lastX, d.lastY = 0, 0
	for i := first; i >= 0; i-- {
		from := 15
		if c.count = 0; i == first {
			c.places[0], c.count = slices.Index(scans[2][c.order], place{last.x & 3, last.y & 3}), 1
			from = c.places[0] - 1
		}
		if d.significant(&c, groups[i], from, 0 < i && i < first); c.count > 0 {
			d.readLevels(&c, i == 0)
			d.scale(&c, groups[i])
		}
	}
	d.transform(b, skip)
}

// orderOf is scanIdx (7.4.9.11).
func (d *decoder) orderOf(b block) int {
	switch {
	case b.size > 3 || b.size == 3 && b.plane > 0 && d.sps.chroma != 3:
		return diagonal
	case abs(b.mode-modeHorizontal) <= 4:
		return byColumns
	case abs(b.mode-modeVertical) <= 4:
		return byRows
	}
	return diagonal
}

// qpOf is the quantizer of a plane, from zero on (8.6.1).
func (d *decoder) qpOf(plane int) int {
	below := 6 * (d.planes[plane].Depth - 8)
	if plane == 0 {
		return d.qp + below
	}
	return d.chromaQP(clip(d.qp+d.slice.chromaQP[plane-1], -below, 57)) + below
}

func (d *decoder) chromaQP(qp int) int {
	switch {
	case d.sps.chroma != 1 || qp < 30:
		return min(qp, 51)
	case qp > 43:
		return qp - 6
	}
	return chromaQPs[qp-30]
}

// lastPlace reads where the last coefficient is (9.3.4.2.3).
func (d *decoder) lastPlace(c *coefficients) place {
	offset, shift := 3*(c.size-2)+(c.size-1)>>2, (c.size+1)>>2
	if c.chroma == 1 {
		offset, shift = 15, c.size-2
	}
	var at [2]int
	for i, context := range [2]int{ctxLastX, ctxLastY} {
		for at[i] < 2*c.size-1 && d.flag(context+offset+at[i]>>shift) {
			at[i]++
		}
	}
	for i, v := range at {
		if v > 3 {
			at[i] = (2+v&1)<<(v>>1-1) + d.plain(v>>1-1)
		}
	}
	if c.order == byColumns {
		return place{uint8(at[1]), uint8(at[0])}
	}
	return place{uint8(at[0]), uint8(at[1])}
}

// significant reads which places of a group are not zero. One in the middle first says whether any is.
func (d *decoder) significant(c *coefficients, g place, from int, middle bool) {
	around := one(c.coded[g.y][g.x+1]) + 2*one(c.coded[g.y+1][g.x])
	if middle && !d.flag(ctxGroup+2*c.chroma+min(around, 1)) {
		return
	}
	c.coded[g.y][g.x] = true
	corner := ctxSignificant + 27*c.chroma
	base, table := corner, &significance[around]
	switch {
	case c.size == 2:
		table = &significance[4]
	case c.chroma == 1:
		base += 9 + 3*one(c.size > 3)
	case c.size == 3:
		base += 9 + 6*one(c.order != diagonal) + 3*one(g != place{})
	default:
		base += 21 + 3*one(g != place{})
	}
	scan := scans[2][c.order]
	for n := from; n > 0; n-- {
		c.places[c.count&15] = n
		c.count += d.bit(base + int(table[(scan[n].y*4+scan[n].x)&15]))
	}
	if g != (place{}) {
		corner = base + int(table[0])
	}
	if from >= 0 && (middle && c.count == 0 || d.flag(corner)) {
		c.places[c.count] = 0
		c.count++
	}
}

// readLevels reads the values of a group's coefficients, with their signs.
func (d *decoder) readLevels(c *coefficients, corner bool) {
	firstLarge := d.smallLevels(c, corner)
	hidden := d.pps.hiddenSigns && !d.unit.lossless && c.places[0]-c.places[c.count-1] > 3
	signs := d.plain(c.count-one(hidden)) << one(hidden)
	rice, sum := 0, 0
	for i, level := range c.levels[:c.count] {
		if i >= 8 || level == 2+one(i == firstLarge) {
			if level += d.remainder(rice); level > 3<<rice {
				rice = min(rice+1, 4)
			}
		}
		if sum += level; hidden && i == c.count-1 {
			signs |= sum & 1
		}
		c.levels[i] = level * (1 - 2*(signs>>(c.count-1-i)&1))
	}
}

// smallLevels reads which of the first eight are above one, and if the first such is above
// two; it returns which that is (9.3.4.2.6).
func (d *decoder) smallLevels(c *coefficients, corner bool) (firstLarge int) {
	set := 2*one(!corner && c.chroma == 0) + one(c.large) + 4*c.chroma
	firstLarge = -1
	for i := range c.count {
		if c.levels[i] = 1; i >= 8 {
			continue
		}
		if d.flag(ctxAboveOne + 4*set + min(i+1, 3)*one(firstLarge < 0)) {
			if c.levels[i] = 2; firstLarge < 0 {
				firstLarge = i
			}
		}
	}
	if c.large = firstLarge >= 0; c.large {
		c.levels[firstLarge] += d.bit(ctxAboveTwo + set)
	}
	return firstLarge
}

// remainder is coeff_abs_level_remaining (9.3.3.11).
func (d *decoder) remainder(rice int) int {
	n := d.ones(22) // 16 bits need no more
	if n <= 3 {
		return n<<rice + d.plain(rice)
	}
	return (1<<(n-3)+2)<<rice + d.plain(n-3+rice)
}

// scale puts the coefficients of a group into their block (8.6.3).
func (d *decoder) scale(c *coefficients, g place) {
	shift, scan := uint(d.planes[c.plane].Depth+c.size-5)&63, scans[2][c.order]
	for i, level := range c.levels[:c.count] {
		at := scan[c.places[i]]
		x, y, v := int(g.x*4+at.x), int(g.y*4+at.y), int64(level)
		if weight := 16; !d.unit.lossless {
			if c.weights != nil {
				weight = c.weights.at(x, y, c.size)
			}
			v = (v*int64(weight)*c.factor + 1<<shift>>1) >> shift
		}
		d.levels[y*32+x] = int32(min(max(v, -32768), 32767))
		d.lastX, d.lastY = max(d.lastX, x), max(d.lastY, y)
	}
}

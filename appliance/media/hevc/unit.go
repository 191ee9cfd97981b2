package hevc

import "slices"

// Modes of prediction; the others are angles, too.
const (
	modePlanar     = 0
	modeDC         = 1
	modeHorizontal = 10
	modeVertical   = 26
	modeLast       = 34
)

// unit is the coding unit that is being decoded.
type unit struct {
	x, y, size  int
	lossless    bool
	quartered   bool
	chromaModes [4]int // of its quarters
}

// quadtree is 7.3.8.4.
func (d *decoder) quadtree(x, y, size int) {
	s := d.sps
	if x >= s.width || y >= s.height {
		return
	}
	split := size > s.minCoding
	if split && x+1<<size <= s.width && y+1<<size <= s.height {
		depth := uint8(s.ctb - size)
		left := (d.inside(x) || d.hasLeft) && d.cell(x-1, y).depth > depth
		above := (d.inside(y) || d.hasAbove) && d.cell(x, y-1).depth > depth
		split = d.flag(ctxSplitCoding + one(left) + one(above))
	}
	if size >= s.ctb-d.pps.deltaDepth {
		d.beginGroup(x, y)
	}
	if !split {
		d.codingUnit(x, y, size)
		return
	}
	for i := range 4 {
		d.quadtree(x+i&1<<(size-1), y+i>>1<<(size-1), size-1)
	}
}

// beginGroup guesses the quantizer of a group of units from its neighbours (8.6.1).
func (d *decoder) beginGroup(x, y int) {
	left, above := d.qp, d.qp
	if d.inside(x) {
		left = int(d.cell(x-1, y).qp)
	}
	if d.inside(y) {
		above = int(d.cell(x, y-1).qp)
	}
	d.guessedQP, d.hasDelta = (left+above+1)>>1, false
}

// codingUnit is 7.3.8.5.
func (d *decoder) codingUnit(x, y, size int) {
	if !d.hasDelta {
		d.qp = d.guessedQP
	}
	u := &d.unit
	*u = unit{x: x, y: y, size: size, lossless: d.pps.lossless && d.flag(ctxLossless)}
	u.quartered = size == d.sps.minCoding && !d.flag(ctxParts)
	raw := !u.quartered && d.sps.minRaw <= size && size <= d.sps.maxRaw && d.ends()
	if raw {
		d.rawUnit()
	} else {
		d.lumaModes()
		d.chromaModes()
		d.transformTree(x, y, size, [2]int{1, 1})
	}
	var marks uint8
	if u.lossless || raw && d.sps.rawUnfiltered {
		marks, d.spared = unfiltered, true
	}
	for j := 0; j < 1<<size; j += 4 {
		row := d.row(x, y+j, size)
		for i := range row {
			row[i].depth, row[i].qp = uint8(d.sps.ctb-size), int8(d.qp)
			row[i].marks |= marks
		}
	}
}

// rawUnit reads samples as they are: PCM (7.3.8.7).
func (d *decoder) rawUnit() {
	u, r := d.unit, &reader{b: d.rest()}
	for c, p := range d.planes {
		depth := d.sps.rawDepth[min(c, 1)]
		for y := u.y >> p.ShiftY; y < (u.y+1<<u.size)>>p.ShiftY; y++ {
			for x := u.x >> p.ShiftX; x < (u.x+1<<u.size)>>p.ShiftX; x++ {
				p.Pix[y*p.Stride+x] = uint16(r.bits(depth) << (p.Depth - depth))
			}
		}
	}
	d.start(r.b[min(r.at/8, len(r.b)):])
	d.setMode(u.x, u.y, u.size, modeDC)
	d.decoded(u.x, u.y, u.size)
}

// lumaModes is 8.4.2.
func (d *decoder) lumaModes() {
	u := &d.unit
	parts, size := 1+3*one(u.quartered), u.size-one(u.quartered)
	var isLikely [4]bool
	for i := range parts {
		isLikely[i] = d.flag(ctxLikelyMode)
	}
	for i := range parts {
		x, y := u.x+i&1<<size, u.y+i>>1<<size
		likely := d.likelyModes(x, y)
		if isLikely[i] {
			d.setMode(x, y, size, likely[d.ones(2)])
			continue
		}
		mode := d.plain(5)
		slices.Sort(likely[:])
		for _, m := range likely {
			mode += one(mode >= m)
		}
		d.setMode(x, y, size, mode)
	}
}

func (d *decoder) likelyModes(x, y int) [3]int {
	a, b := modeDC, modeDC
	if d.inside(x) || d.hasLeft {
		a = int(d.cell(x-1, y).mode)
	}
	if d.inside(y) {
		b = int(d.cell(x, y-1).mode)
	}
	switch {
	case a == b && a < 2:
		return [3]int{modePlanar, modeDC, modeVertical}
	case a == b:
		return [3]int{a, 2 + (a+29)%32, 2 + (a-1)%32}
	case a != modePlanar && b != modePlanar:
		return [3]int{a, b, modePlanar}
	case a != modeDC && b != modeDC:
		return [3]int{a, b, modeDC}
	}
	return [3]int{a, b, modeVertical}
}

func (d *decoder) setMode(x, y, size, mode int) {
	for j := 0; j < 1<<size; j += 4 {
		row := d.row(x, y+j, size)
		for i := range row {
			row[i].mode = uint8(mode)
		}
	}
}

// chromaModes is 8.4.3.
func (d *decoder) chromaModes() {
	u := &d.unit
	for i := range 4 * one(d.sps.chroma != 0) {
		if i > 0 && !(u.quartered && d.sps.chroma == 3) {
			u.chromaModes[i] = u.chromaModes[0]
			continue
		}
		luma := int(d.cell(u.x+i&1<<(u.size-1), u.y+i>>1<<(u.size-1)).mode)
		mode := luma
		if d.flag(ctxChromaMode) {
			if mode = [4]int{modePlanar, modeVertical, modeHorizontal, modeDC}[d.plain(2)]; mode == luma {
				mode = modeLast
			}
		}
		if d.sps.chroma == 2 {
			mode = narrowModes[mode]
		}
		u.chromaModes[i] = mode
	}
}

// transformTree is 7.3.8.8. For Cb and Cr, coded has a bit for each block with coefficients:
// 4:2:2 has two, one above the other.
func (d *decoder) transformTree(x, y, size int, coded [2]int) {
	s, u := d.sps, &d.unit
	depth := u.size - size
	split := size > s.maxBlock || u.quartered && depth == 0
	if !split && size > s.minBlock && depth < s.maxSplits+one(u.quartered) {
		split = d.flag(ctxSplitBlock + 5 - size)
	}
	for c := range coded {
		if s.chroma == 0 {
			coded[c] = 0
		} else if coded[c] != 0 && (size > 2 || s.chroma == 3) {
			if coded[c] = d.bit(ctxChromaCoded + depth); s.chroma == 2 && (!split || size == 3) {
				coded[c] |= d.bit(ctxChromaCoded+depth) << 1
			}
		}
	}
	if !split {
		d.transformUnit(x, y, size, d.flag(ctxLumaCoded+one(depth == 0)), coded)
		return
	}
	for i := range 4 {
		d.transformTree(x+i&1<<(size-1), y+i>>1<<(size-1), size-1, coded)
	}
}

// transformUnit is 7.3.8.10.
func (d *decoder) transformUnit(x, y, size int, luma bool, coded [2]int) {
	s, u := d.sps, &d.unit
	if d.pps.deltaQP && !d.hasDelta && (luma || coded != [2]int{}) {
		d.deltaQP()
	}
	d.block(block{0, x, y, size, int(d.cell(x, y).mode)}, luma)
	d.decoded(x, y, size)
	if size == 2 && s.chroma != 3 { // four of them share their chroma, which comes with the last
		if x&y&4 == 0 {
			return
		}
		x, y, size = x-4, y-4, 3
	}
	mode := u.chromaModes[(y-u.y)>>(u.size-1)*2+(x-u.x)>>(u.size-1)]
	size -= s.shiftX
	for c := 1; c < len(d.planes); c++ {
		for i := range 1 + one(s.chroma == 2) {
			d.block(block{c, x >> s.shiftX, y>>s.shiftY + i<<size, size, mode}, coded[c-1]>>i&1 == 1)
		}
	}
}

// deltaQP is 7.3.8.14 and 8.6.1.
func (d *decoder) deltaQP() {
	delta := 0
	for delta < 5 && d.flag(ctxDeltaQP+min(delta, 1)) {
		delta++
	}
	if delta == 5 {
		n := d.ones(8)
		delta += 1<<n - 1 + d.plain(n)
	}
	if delta > 0 && d.plain(1) == 1 {
		delta = -delta
	}
	below := 6 * (d.sps.depth[0] - 8)
	all := 52 + below
	d.qp, d.hasDelta = ((d.guessedQP+delta+below)%all+all)%all-below, true
}

// decoded notes that others may be predicted from a block, and which of its edges are smoothed (8.7.2).
func (d *decoder) decoded(x, y, size int) {
	var left, above uint8
	if !d.slice.filter.off {
		if x > 0 && (d.inside(x) || d.joined(d.tree(x, y), d.tree(x-1, y))) {
			left = edgeLeft
		}
		if y > 0 && (d.inside(y) || d.joined(d.tree(x, y), d.tree(x, y-1))) {
			above = edgeAbove
		}
	}
	for j := 0; j < 1<<size; j, above = j+4, 0 {
		row := d.row(x, y+j, size)
		row[0].marks |= left
		for i := range row {
			row[i].region = d.region
			row[i].marks |= above
		}
	}
}

package hevc

import (
	"math/bits"
	"slices"
)

// residualState is the state for parsing the coefficients of one block (H.265, 7.3.8.11).
// Coefficients are coded in sub-blocks of 4 by 4, from the last to the first.
type residualState struct {
	transformBlock
	scanOrder       int
	isChroma        int // 1 for Cb and Cr, 0 for luma
	codedSubBlocks  [9][9]bool
	prevHadGreater1 bool // the previous sub-block had a coefficient with a magnitude above one
	scaleFactor     int64
	scalingMatrix   *scalingMatrix

	nonZeroCoeffCount int // non-zero coefficients in the current sub-block
	scanPositions     [16]int
	coeffLevels       [16]int
}

// decodeResidual decodes the residual of a block and adds it to the prediction.
func (d *decoder) decodeResidual(b transformBlock) {
	c := residualState{transformBlock: b, scanOrder: d.scanOrderFor(b), isChroma: min(b.plane, 1)}
	skip := d.pps.transformSkipEnabled && !d.cu.lossless && b.log2Size == 2 && d.decodeFlag(ctxTransformSkip+c.isChroma)
	qp := d.planeQP(b.plane)
	if c.scaleFactor = int64(levelScale[qp%6] << (qp / 6)); d.scalingLists != nil {
		c.scalingMatrix = &d.scalingLists[b.log2Size-2][b.plane]
	}
	last, subBlocks := d.decodeLastPosition(&c), scanTables[b.log2Size-2][c.scanOrder]
	first := slices.Index(subBlocks, scanPosition{last.x >> 2, last.y >> 2})
	d.maxCoeffX, d.maxCoeffY = 0, 0
	for i := first; i >= 0; i-- {
		from := 15
		if c.nonZeroCoeffCount = 0; i == first {
			c.scanPositions[0], c.nonZeroCoeffCount = slices.Index(scanTables[2][c.scanOrder], scanPosition{last.x & 3, last.y & 3}), 1
			from = c.scanPositions[0] - 1
		}
		if d.decodeSignificanceMap(&c, subBlocks[i], from, 0 < i && i < first); c.nonZeroCoeffCount > 0 {
			d.decodeLevels(&c, i == 0)
			d.dequantize(&c, subBlocks[i])
		}
	}
	d.transformAndAdd(b, skip)
}

// scanOrderFor returns the coefficient scan order of a block, scanIdx (H.265, 7.4.9.11).
func (d *decoder) scanOrderFor(b transformBlock) int {
	switch {
	case b.log2Size > 3 || b.log2Size == 3 && b.plane > 0 && d.sps.chromaFormat != 3:
		return scanDiagonal
	case abs(b.mode-modeHorizontal) <= 4:
		return scanVertical
	case abs(b.mode-modeVertical) <= 4:
		return scanHorizontal
	}
	return scanDiagonal
}

// planeQP returns the quantization parameter (QP) of a plane, offset so that it starts at zero
// (H.265, 8.6.1).
func (d *decoder) planeQP(plane int) int {
	bitDepthOffset := 6 * (d.planes[plane].BitDepth - 8)
	if plane == 0 {
		return d.qp + bitDepthOffset
	}
	return d.mapChromaQP(clamp(d.qp+d.sliceHeader.chromaQPOffsets[plane-1], -bitDepthOffset, 57)) + bitDepthOffset
}

func (d *decoder) mapChromaQP(qp int) int {
	switch {
	case d.sps.chromaFormat != 1 || qp < 30:
		return min(qp, 51)
	case qp > 43:
		return qp - 6
	}
	return chromaQPTable[qp-30]
}

// decodeLastPosition decodes the position of the last significant coefficient (H.265, 9.3.4.2.3).
func (d *decoder) decodeLastPosition(c *residualState) scanPosition {
	offset, shift := 3*(c.log2Size-2)+(c.log2Size-1)>>2, (c.log2Size+1)>>2
	if c.isChroma == 1 {
		offset, shift = 15, c.log2Size-2
	}
	var at [2]int
	for i, context := range [2]int{ctxLastCoeffX, ctxLastCoeffY} {
		for at[i] < 2*c.log2Size-1 && d.decodeFlag(context+offset+at[i]>>shift) {
			at[i]++
		}
	}
	for i, v := range at {
		if v > 3 {
			at[i] = (2+v&1)<<(v>>1-1) + d.decodeBypass(v>>1-1)
		}
	}
	if c.scanOrder == scanVertical {
		return scanPosition{uint8(at[1]), uint8(at[0])}
	}
	return scanPosition{uint8(at[0]), uint8(at[1])}
}

// decodeSignificanceMap decodes which coefficients of the sub-block at g are non-zero, from the
// scan position from down to 0. middle says that the sub-block is neither the first nor the last.
// Such a sub-block starts with a flag that says whether it has any non-zero coefficient.
func (d *decoder) decodeSignificanceMap(c *residualState, g scanPosition, from int, middle bool) {
	codedNeighbours := boolToInt(c.codedSubBlocks[g.y][g.x+1]) + 2*boolToInt(c.codedSubBlocks[g.y+1][g.x])
	if middle && !d.decodeFlag(ctxCodedSubBlock+2*c.isChroma+min(codedNeighbours, 1)) {
		return
	}
	c.codedSubBlocks[g.y][g.x] = true
	dcContext := ctxSignificantCoeff + 27*c.isChroma
	base, table := dcContext, &significanceContextMap[codedNeighbours]
	switch {
	case c.log2Size == 2:
		table = &significanceContextMap[4]
	case c.isChroma == 1:
		base += 9 + 3*boolToInt(c.log2Size > 3)
	case c.log2Size == 3:
		base += 9 + 6*boolToInt(c.scanOrder != scanDiagonal) + 3*boolToInt(g != scanPosition{})
	default:
		base += 21 + 3*boolToInt(g != scanPosition{})
	}
	scan := scanTables[2][c.scanOrder]
	for n := from; n > 0; n-- {
		c.scanPositions[c.nonZeroCoeffCount&15] = n
		c.nonZeroCoeffCount += d.decodeBin(base + int(table[(scan[n].y*4+scan[n].x)&15]))
	}
	if g != (scanPosition{}) {
		dcContext = base + int(table[0])
	}
	if from >= 0 && (middle && c.nonZeroCoeffCount == 0 || d.decodeFlag(dcContext)) {
		c.scanPositions[c.nonZeroCoeffCount] = 0
		c.nonZeroCoeffCount++
	}
}

// decodeLevels decodes the magnitudes and signs of the coefficients of a sub-block.
func (d *decoder) decodeLevels(c *residualState, isDCSubBlock bool) {
	firstGreater1 := d.decodeGreaterFlags(c, isDCSubBlock)
	hidden := d.pps.signHidingEnabled && !d.cu.lossless && c.scanPositions[0]-c.scanPositions[c.nonZeroCoeffCount-1] > 3
	signs := d.decodeBypass(c.nonZeroCoeffCount-boolToInt(hidden)) << boolToInt(hidden)
	rice, sum := 0, 0
	for i, level := range c.coeffLevels[:c.nonZeroCoeffCount] {
		if i >= 8 || level == 2+boolToInt(i == firstGreater1) {
			if level += d.decodeLevelRemainder(rice); level > 3<<rice {
				rice = min(rice+1, 4)
			}
		}
		if sum += level; hidden && i == c.nonZeroCoeffCount-1 {
			signs |= sum & 1
		}
		c.coeffLevels[i] = level * (1 - 2*(signs>>(c.nonZeroCoeffCount-1-i)&1))
	}
}

// decodeGreaterFlags decodes which of the first eight non-zero coefficients of a sub-block have a
// magnitude above one, and whether the first of those has a magnitude above two. It returns the
// index of that first coefficient, or -1 if there is none (H.265, 9.3.4.2.6).
func (d *decoder) decodeGreaterFlags(c *residualState, isDCSubBlock bool) (firstGreater1 int) {
	set := 2*boolToInt(!isDCSubBlock && c.isChroma == 0) + boolToInt(c.prevHadGreater1) + 4*c.isChroma
	var flags uint8
	context := 1 // counts up to 3, and stays 0 after the first magnitude above one
	for i := range c.nonZeroCoeffCount {
		if c.coeffLevels[i] = 1; i < 8 {
			bin := d.decodeBin(ctxLevelGreater1 + 4*set + context)
			c.coeffLevels[i], flags = 1+bin, flags|uint8(bin)<<i
			context = min(i+2, 3) * boolToInt(flags == 0)
		}
	}
	firstGreater1 = -1
	if c.prevHadGreater1 = flags != 0; c.prevHadGreater1 {
		firstGreater1 = bits.TrailingZeros8(flags)
		c.coeffLevels[firstGreater1] += d.decodeBin(ctxLevelGreater2 + set)
	}
	return firstGreater1
}

// decodeLevelRemainder decodes coeff_abs_level_remaining, the part of a coefficient's magnitude
// that the preceding flags do not cover. rice is the Rice parameter of the code (H.265, 9.3.3.11).
func (d *decoder) decodeLevelRemainder(rice int) int {
	n := d.decodeBypassUnary(22) // a prefix of 22 bits is enough for 16-bit coefficients
	if n <= 3 {
		return n<<rice + d.decodeBypass(rice)
	}
	return (1<<(n-3)+2)<<rice + d.decodeBypass(n-3+rice)
}

// dequantize scales the coefficients of a sub-block and stores them in d.coeffs (H.265, 8.6.3).
func (d *decoder) dequantize(c *residualState, g scanPosition) {
	shift, scan := uint(d.planes[c.plane].BitDepth+c.log2Size-5)&63, scanTables[2][c.scanOrder]
	for i, level := range c.coeffLevels[:c.nonZeroCoeffCount] {
		at := scan[c.scanPositions[i]]
		x, y, v := int(g.x*4+at.x), int(g.y*4+at.y), int64(level)
		if weight := 16; !d.cu.lossless {
			if c.scalingMatrix != nil {
				weight = c.scalingMatrix.weightAt(x, y, c.log2Size)
			}
			v = (v*int64(weight)*c.scaleFactor + 1<<shift>>1) >> shift
		}
		d.coeffs[y*32+x] = int32(min(max(v, -32768), 32767))
		d.maxCoeffX, d.maxCoeffY = max(d.maxCoeffX, x), max(d.maxCoeffY, y)
	}
}

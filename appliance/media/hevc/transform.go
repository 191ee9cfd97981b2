package hevc

// valuePair holds two signed 32-bit values. Adding pairs, or multiplying a pair by an integer, acts
// on both values, so one pass of a linear transform processes two lines of a block. The sums of a
// transform need at most 28 bits.
type valuePair int64

func newValuePair(first, second int32) valuePair { return valuePair(first) + valuePair(second)<<32 }

func (p valuePair) first() int32  { return int32(p) }
func (p valuePair) second() int32 { return int32((p + 1<<31) >> 32) }

// linePair holds two adjacent rows or columns of a block.
type linePair [32]valuePair

// transformAndAdd applies the inverse transform to the coefficients in d.coeffs, adds the result to
// the samples of a block, and clears the coefficients (H.265, 8.6.2, 8.6.4).
func (d *decoder) transformAndAdd(b transformBlock, skip bool) {
	p, n := &d.planes[b.plane], 1<<b.log2Size
	shift := uint(20 - p.BitDepth)
	switch {
	case d.cu.lossless:
		skip, shift = true, 0
	case skip:
		shift -= 7
	default:
		d.transformColumns(b)
	}
	var residual linePair
	for y := 0; y < n; y += 2 {
		if skip {
			for x := range n {
				residual[x] = newValuePair(d.coeffs[y*32+x], d.coeffs[y*32+32+x])
			}
		} else {
			inverseTransform(&residual, &d.firstTransformPass[y/2], b, d.maxCoeffX+1)
		}
		p.addResidual((b.y+y)*p.Stride+b.x, residual[:n], shift)
	}
	for y := range d.maxCoeffY + 1 {
		clear(d.coeffs[y*32:][:d.maxCoeffX+1])
	}
}

// addResidual shifts two rows of residuals right and adds them to the samples at the index at and
// to those below them.
func (p *Plane) addResidual(at int, residual []valuePair, shift uint) {
	upper, lower := p.Pix[at:][:len(residual)], p.Pix[at+p.Stride:][:len(residual)]
	round, maxSample := int32(1)<<shift>>1, int32(1)<<p.BitDepth-1
	for x, v := range residual {
		upper[x] = uint16(min(max(int32(upper[x])+(v.first()+round)>>(shift&31), 0), maxSample))
		lower[x] = uint16(min(max(int32(lower[x])+(v.second()+round)>>(shift&31), 0), maxSample))
	}
}

// transformColumns transforms the columns of d.coeffs up to d.maxCoeffX into d.firstTransformPass.
func (d *decoder) transformColumns(b transformBlock) {
	scale := func(v int32) int32 { return min(max((v+64)>>7, -32768), 32767) }
	var in, out linePair
	for x := 0; x <= d.maxCoeffX; x += 2 {
		for y := range d.maxCoeffY + 1 {
			in[y] = newValuePair(d.coeffs[y*32+x], d.coeffs[y*32+x+1])
		}
		inverseTransform(&out, &in, b, d.maxCoeffY+1)
		for i := range 1 << b.log2Size / 2 {
			rows, upper, lower := &d.firstTransformPass[i], out[2*i], out[2*i+1]
			rows[x] = newValuePair(scale(upper.first()), scale(lower.first()))
			rows[x+1] = newValuePair(scale(upper.second()), scale(lower.second()))
		}
	}
}

// inverseTransform computes the one-dimensional inverse DST or DCT for the block b. It reads the
// first count coefficients and takes the others to be zero.
//
// The DCT uses the even-odd decomposition: the even coefficients form a DCT of half the size, and
// the contribution of the odd ones changes its sign in the mirrored half of the output.
func inverseTransform(out, in *linePair, b transformBlock, count int) {
	step := 1 << (b.log2Size & 7) / 4
	var c [4]valuePair
	for i, k := 0, 0; k < count; i, k = i+1, k+step {
		c[i&3] = in[k&31]
	}
	if b.plane == 0 && b.log2Size == 2 {
		out[0], out[1] = 29*c[0]+74*c[1]+84*c[2]+55*c[3], 55*c[0]+74*c[1]-29*c[2]-84*c[3]
		out[2], out[3] = 74*(c[0]-c[2]+c[3]), 84*c[0]-74*c[1]+55*c[2]-29*c[3]
		return
	}
	even0, even1, odd0, odd1 := 64*(c[0]+c[2]), 64*(c[0]-c[2]), 83*c[1]+36*c[3], 36*c[1]-83*c[3]
	out[0], out[1], out[2], out[3] = even0+odd0, even1+odd1, even1-odd1, even0-odd0
	for half := 4; step > 1; half, step = 2*half, step/2 {
		for i := 0; i < half; i += 4 {
			s0, s1, s2, s3 := sumOddCoefficients(in[:count], step, 32>>(b.log2Size&7), i)
			low, high := (*[4]valuePair)(out[i&28:]), (*[4]valuePair)(out[(2*half-4-i)&28:])
			low[0], high[3] = low[0]+s0, low[0]-s0
			low[1], high[2] = low[1]+s1, low[1]-s1
			low[2], high[1] = low[2]+s2, low[2]-s2
			low[3], high[0] = low[3]+s3, low[3]-s3
		}
	}
}

// sumOddCoefficients returns what the coefficients at odd multiples of step/2 contribute to four
// outputs, starting at index i. Coefficient k belongs to row k*rowStep of dctMatrix.
func sumOddCoefficients(in []valuePair, step, rowStep, i int) (s0, s1, s2, s3 valuePair) {
	for k := uint(step) / 2; k < uint(len(in)); k += uint(step) {
		v, m := in[k], (*[4]int32)(dctMatrix[int(k)*rowStep&31][i&12:])
		s0, s1, s2, s3 = s0+v*valuePair(m[0]), s1+v*valuePair(m[1]), s2+v*valuePair(m[2]), s3+v*valuePair(m[3])
	}
	return s0, s1, s2, s3
}

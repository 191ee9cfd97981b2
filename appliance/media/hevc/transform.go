package hevc

// transform adds the coefficients in d.levels to the samples of a block, and clears them (8.6.2, 8.6.4).
func (d *decoder) transform(b block, skip bool) {
	p, n := &d.planes[b.plane], 1<<b.size
	sine, shift := b.plane == 0 && n == 4, uint(20-p.Depth)
	var buffer [32]int32
	line := buffer[:n]
	switch {
	case d.unit.lossless:
		skip, shift = true, 0
	case skip:
		shift -= 7
	default:
		for x := range d.lastX + 1 {
			inverse(line, d.levels[x:], 32, d.lastY+1, sine)
			for y, v := range line {
				d.half[y*32+x] = min(max((v+64)>>7, -32768), 32767)
			}
		}
	}
	round, top := int32(1)<<shift>>1, int32(1)<<p.Depth-1
	for y := range n {
		if skip {
			copy(line, d.levels[y*32:])
		} else {
			inverse(line, d.half[y*32:], 1, d.lastX+1, sine)
		}
		row := p.Pix[(b.y+y)*p.Stride+b.x:][:n]
		for x, v := range line {
			row[x] = uint16(min(max(int32(row[x])+(v+round)>>(shift&31), 0), top))
		}
	}
	for y := range d.lastY + 1 {
		clear(d.levels[y*32:][:d.lastX+1])
	}
}

// inverse transforms one line, of whose coefficients, step apart, only count are not zero.
func inverse(out, in []int32, step, count int, sine bool) {
	if sine {
		var a, b, c, d int32
		for k := range count {
			v, s := in[k*step], &sines[k]
			a, b, c, d = a+v*s[0], b+v*s[1], c+v*s[2], d+v*s[3]
		}
		out[0], out[1], out[2], out[3] = a, b, c, d
		return
	}
	n := len(out)
	every := 32 / n
	var sums [2][16]int32 // of even and of odd coefficients, which mirror with the other sign
	for k := range count {
		v := in[k*step]
		if v == 0 {
			continue
		}
		sum, c := &sums[k&1], &cosines[k*every]
		for i := 0; i < n/2; i += 2 {
			sum[i&14] += v * c[i&14]
			sum[i&14+1] += v * c[i&14+1]
		}
	}
	for i := range n / 2 {
		even, odd := sums[0][i&15], sums[1][i&15]
		out[i], out[n-1-i] = even+odd, even-odd
	}
}

package hevc

// block is a square of one plane, in its samples.
type block struct{ plane, x, y, size, mode int }

// rim is the samples around a block of n by n: up its left side from 2n below its top, the
// corner at 2n, and 2n along its top.
type rim [4*32 + 1]int32

func (d *decoder) block(b block, coded bool) {
	d.predict(b)
	if coded {
		d.residual(b)
	}
}

// predict is 8.4.4.2.
func (d *decoder) predict(b block) {
	p, n := &d.planes[b.plane], 1<<b.size
	var r rim
	d.gather(&r, b)
	far := min(abs(b.mode-modeVertical), abs(b.mode-modeHorizontal))
	if (b.plane == 0 || d.sps.chroma == 3) && b.mode != modeDC && n > 4 && far > [3]int{7, 1, 0}[b.size-3] {
		r.smooth(n, d.sps.strong && b.plane == 0 && n == 32, p.Depth)
	}
	out, soft := p.Pix[b.y*p.Stride+b.x:], b.plane == 0 && n < 32
	switch b.mode {
	case modePlanar:
		r.planar(out, p.Stride, b.size)
	case modeDC:
		r.flat(out, p.Stride, b.size, soft)
	default:
		r.angular(out, p, b, soft)
	}
}

// gather reads the rim; what is not there repeats what comes before it (8.4.4.2.2).
func (d *decoder) gather(r *rim, b block) {
	p, n := &d.planes[b.plane], 1<<b.size
	filled := 0
	take := func(i, count, x, y, step int) {
		if x < 0 || y < 0 || x >= p.Width || y >= p.Height || d.cell(x<<p.ShiftX, y<<p.ShiftY).region != d.region {
			return
		}
		for k := range count {
			r[i+k] = int32(p.Pix[y*p.Stride+x+k*step])
		}
		for k := filled; k < i; k++ {
			if r[k] = r[i]; filled > 0 {
				r[k] = r[filled-1]
			}
		}
		filled = i + count
	}
	for i, count := 0, 4>>p.ShiftY; i < 2*n; i += count {
		take(i, count, b.x-1, b.y+2*n-1-i, -p.Stride)
	}
	take(2*n, 1, b.x-1, b.y-1, 0)
	for i, count := 0, 4>>p.ShiftX; i < 2*n; i += count {
		take(2*n+1+i, count, b.x+i, b.y-1, 1)
	}
	last := int32(1) << (p.Depth - 1)
	if filled > 0 {
		last = r[filled-1]
	}
	for k := filled; k <= 4*n; k++ {
		r[k] = last
	}
}

// smooth is 8.4.4.2.3.
func (r *rim) smooth(n int, strong bool, depth int) {
	straight := func(from int) bool { return abs(int(r[from]+r[from+64]-2*r[from+32])) < 1<<(depth-5) }
	if strong && straight(0) && straight(64) {
		for i := int32(1); i < 64; i++ {
			r[i] = ((64-i)*r[0] + i*r[64] + 32) >> 6
			r[64+i] = ((64-i)*r[64] + i*r[128] + 32) >> 6
		}
		return
	}
	before := r[0]
	for i := 1; i < 4*n; i++ {
		before, r[i] = r[i], (before+2*r[i]+r[i+1]+2)>>2
	}
}

// planar is 8.4.4.2.4.
func (r *rim) planar(out []uint16, stride, size int) {
	n := 1 << size
	above, right, below := r[2*n+1:][:n], r[3*n+1], r[n-1]
	for y := range n {
		row, left := out[y*stride:][:n], r[2*n-1-y]
		sum, up := int32(n)*left+int32(y+1)*below+int32(n), int32(n-1-y)
		for x, v := range above {
			sum += right - left
			row[x] = uint16((sum + up*v) >> (uint(size+1) & 31))
		}
	}
}

// flat is 8.4.4.2.5.
func (r *rim) flat(out []uint16, stride, size int, soft bool) {
	n := 1 << size
	mean := int32(n)
	for i := range n {
		mean += r[n+i] + r[2*n+1+i]
	}
	mean >>= size + 1
	for x := range n {
		out[x] = uint16(mean)
	}
	for y := 1; y < n; y++ {
		copy(out[y*stride:], out[:n])
	}
	if !soft {
		return
	}
	out[0] = uint16((r[2*n-1] + 2*mean + r[2*n+1] + 2) >> 2)
	for i := 1; i < n; i++ {
		out[i] = uint16((r[2*n+1+i] + 3*mean + 2) >> 2)
		out[i*stride] = uint16((r[2*n-1-i] + 3*mean + 2) >> 2)
	}
}

// angular is 8.4.4.2.6. Modes that look to the left are those that look up, mirrored.
func (r *rim) angular(out []uint16, p *Plane, b block, soft bool) {
	n, angle := 1<<b.size, angles[b.mode]
	way, along, across := 1, 1, p.Stride
	if b.mode < 18 {
		way, along, across = -1, p.Stride, 1
	}
	var line [32 + 2*32 + 2]int32 // the corner is at 32
	for i := range 2*n + 1 {
		line[32+i] = r[2*n+way*i]
	}
	if reach := n * angle >> 5; reach < -1 {
		inverse := (8192 - angle/2) / -angle
		for i := 1; i < -reach; i++ {
			line[32-i] = r[2*n-way*((i*inverse+128)>>8)]
		}
	}
	for j := range n {
		from, part := line[33+(j+1)*angle>>5:][:n+1], int32((j+1)*angle&31)
		at, before := j*across, from[0]
		for _, v := range from[1:] {
			out[at] = uint16(before + (part*(v-before)+16)>>5)
			at, before = at+along, v
		}
	}
	if soft && angle == 0 {
		for j := range n {
			out[j*across] = uint16(clip(int(line[33]+(r[2*n-way*(j+1)]-r[2*n])>>1), 0, 1<<p.Depth-1))
		}
	}
}

package poster

import "math"

// heaven paints the sky down to the horizon, and the sun or the moon at a height. It returns that one's x.
func (c *canvas) heaven(horizon, sunY, radius float64) float64 {
	c.fill(box(-.01, -.01, c.w+.02, 1.02), func(y float64) (colour, float64) {
		t := y / horizon
		return c.zenith.to(c.sky, t*1.6).to(c.sky.to(c.horizon, t*2-1), t*1.5-.3), 1
	})
	if starry := map[Light]float64{Dusk: .4, Night: .9}[c.light]; starry > 0 {
		for range c.many(130) {
			y := c.between(0, horizon)
			c.fill(disc(c.between(0, c.w), y, c.between(.0006, .0019)), veil(c.sun, c.between(.4, 1), 0, horizon*starry))
		}
	}
	x := c.w * (.5 + math.Copysign(c.between(.1, .22), c.between(-1, 1)))
	c.glow(x, sunY, radius*5.5, c.horizon.to(c.sun, .4), .5)
	c.fill(disc(x, sunY, radius*1.45), thin(c.sun, .16))
	c.fill(disc(x, sunY, radius), flat(c.sun))
	return x
}

// streaks paints long, thin clouds between two heights.
func (c *canvas) streaks(top, bottom float64) {
	for range c.many(3) + 1 {
		x, y, w := c.between(0, c.w), c.between(top, bottom), c.between(.14, .3)
		for i := range 3 {
			dx, dy := c.between(-.1, .1), y+float64(i)*.011
			c.fill(blade(point{x + dx - w, dy}, point{x + dx + w, dy}, .014, -.004), thin(c.horizon, .3))
		}
	}
}

// clouds paints heaps of cloud with flat feet between two heights, away from the sun at x.
func (c *canvas) clouds(sun, top, bottom float64) {
	n := c.many(1.5) + 1
	for i := range n {
		x, y, w := c.w*(float64(i)+c.between(.1, .9))/float64(n), c.between(top, bottom), c.between(.11, .2)
		if math.Abs(x-sun) < w+.07 {
			x = sun + math.Copysign(w+.09, x-sun)
		}
		var puffs [7]point // where, and how large
		for j := range puffs {
			t := float64(j-3) / 4
			puffs[j] = point{t * w, w * c.between(.26, .42) * (1.1 - t*t)}
		}
		var s shape
		for dx := -w; dx <= w; dx += .001 {
			h := 0.
			for _, p := range puffs {
				if d := p.y*p.y - (dx-p.x)*(dx-p.x); d > 0 {
					h = max(h, math.Sqrt(d)+max(0, p.y-w*.22))
				}
			}
			s = append(s, point{x + dx, y - h})
		}
		c.fill(append(s, point{x + w, y}, point{x - w, y}), veil(c.sun, .95, y-w*.4, y+w*.22))
	}
}

// birds paints a flock around a point.
func (c *canvas) birds(x, y float64, n int) {
	for i := range n {
		at := point{x + (float64(i-n/2)+c.between(-.3, .3))*.045, y + c.between(-.05, .05)}
		size, lift := c.between(.011, .019), c.between(.2, .7)
		c.fill(blade(point{at.x + .001, at.y}, point{at.x - size, at.y - size*lift}, size*.2, size*.18), flat(c.land(.7)))
		c.fill(blade(point{at.x - .001, at.y}, point{at.x + size, at.y - size*lift}, size*.2, -size*.18), flat(c.land(.7)))
	}
}

func (c *canvas) balloons() {
	sun := c.heaven(.8, .66, .05)
	c.streaks(.2, .6)
	c.ranges(.74, .96, 4, .018)
	side := math.Copysign(1, c.w/2-sun)
	c.balloon(c.w*(.5-side*.36), .56, .028, 0xe9b44c)
	c.balloon(c.w*(.5-side*.22), .24, .06, 0x2a8c8c)
	c.balloon(c.w*(.5+side*.4), .64, .018, 0x2a8c8c)
	c.balloon(c.w*(.5+side*.13), .33, .16, 0xd0452b)
}

func (c *canvas) balloon(x, y, radius float64, rgb uint32) {
	put, dark := c.stamp(x, y, radius), c.lit(0x4a2c22)
	gore := func(from float64) (s shape) { // from a meridian to the right edge
		for i := -40; i <= 40; i++ {
			a := math.Abs(float64(i)) / 40 * 2.2
			s = append(s, point{math.Sin(a) * [2]float64{from, 1}[min(1, max(0, i))], -math.Cos(a)})
		}
		return append(s, point{.17, 1.3}, point{from * .17, 1.3})
	}
	put(outline(-.16, 1.3, -.14, 1.3, -.08, 1.55, .08, 1.55, .14, 1.3, .16, 1.3, .1, 1.57, -.1, 1.57), dark)
	put(outline(-.13, 1.53, .13, 1.53, .1, 1.72, -.1, 1.72), dark)
	for i := range 9 {
		col := [2]colour{c.lit(rgb), c.lit(0xfff3d6)}[i%2].to(c.near, float64(i*i)*.005)
		put(gore(-math.Cos(float64(i)*math.Pi/9)), col)
	}
}

package poster

import "math"

// ripples paints n glints for each square of water below the shore.
func (c *canvas) ripples(shore, n float64) {
	for range c.many(n) {
		t := c.between(.1, 1)
		x, y, w := c.between(0, c.w), shore+t*t*(1-shore), c.between(.02, .05)+t*.08
		c.fill(blade(point{x - w, y}, point{x + w, y}, .0015+t*.004, 0), thin(c.horizon, .22))
	}
}

// sea paints water below the horizon, with the road of the sun that stands at x.
func (c *canvas) sea(horizon, x float64) {
	deep := c.zenith.to(c.near, .55)
	c.fill(box(-.01, horizon, c.w+.02, 1), fade(c.sky.to(c.middle, .5), deep, horizon, 1))
	c.ripples(horizon, 70)
	for t := .05; t < 1; t += .014 {
		y, w := horizon+t*t*(1-horizon), c.between(.015, .07)*(1+t)
		at := x + c.between(-.08, .08)*t
		c.fill(blade(point{at - w, y}, point{at + w, y}, .002+t*.007, 0), thin(c.sun.to(c.horizon, t), .9-t*.6))
	}
}

func (c *canvas) sailing() {
	const horizon = .6
	sun := c.heaven(horizon, .5, .085)
	if c.light == Day {
		c.clouds(sun, .25, .45)
	} else {
		c.streaks(.2, .52)
	}
	edge := c.w * float64(int(2-2*sun/c.w))
	for i := range 2 {
		top, reach := c.ridge(.09-float64(i)*.025, .012, 3, .5), c.w*(.42-float64(i)*.16)
		c.fill(c.below(func(x float64) float64 {
			return horizon + .002 - top(x)*math.Sqrt(max(0, 1-math.Abs(x-edge)/reach))
		}, horizon+.003), flat(c.land(.15+float64(i)*.25)))
	}
	c.sea(horizon, sun)
	c.boat(sun+(sun-c.w/2)*.9, .635, .05)
	c.boat(c.w-sun, .8, .3)
	c.birds(sun, .24, 4)
}

func (c *canvas) boat(x, y, size float64) {
	put, sail := c.stamp(x, y, size), c.lit(0xfff8e8).to(c.sun, .4)
	for i := range 7 {
		at, w := y+size*float64(i)*.04, size*(.42-float64(i)*.05)
		dx := x + size*c.between(-.05, .05)
		c.fill(blade(point{dx - w, at}, point{dx + w, at}, size*.025, 0), thin(c.near, .45))
	}
	put(box(-.006, -1.04, .012, 1), c.near)
	put(append(blade(point{-.38, -.14}, point{-.02, -1}, 0, -.05)[:13], point{-.02, -.14}), sail)
	put(append(blade(point{.4, -.12}, point{.02, -.9}, 0, .06)[:13], point{.06, -.5}, point{.04, -.14}), c.lit(0xe8553a))
	put(outline(-.4, -.09, .46, -.11, .32, 0, -.34, 0), c.near)
}

func (c *canvas) cape() {
	const horizon, top = .66, .64
	sun := c.heaven(horizon, .52, .05)
	c.streaks(.12, .5)
	c.sea(horizon, sun)
	x, side := c.w-sun, math.Copysign(1, sun-c.w/2)
	for i := range 3 {
		in, y := float64(i)*.07, top+float64(i)*.11
		cliff := c.jag(point{x + side*(.12-in), y}, point{x + side*(.3-in*1.4), .92 + in}, .22, 4)
		c.fill(append(cliff, point{x, 1.1}, point{x - side*c.w, 1.1}, point{x - side*c.w, y - .06}, point{x - side*.1, y - .005}), flat(c.land(.68+float64(i)*.16)))
	}
	c.house(x-side*.12, top, .075, 0xf4ead6, c.lit(0xb83a26))
	c.lighthouse(x, top+.005, .4, side)
	c.birds(sun, .36, 3)
}

func (c *canvas) lighthouse(x, y, tall, side float64) {
	put, lamp := c.stamp(x, y, tall), y-tall*.85
	for _, open := range []float64{.05, .085, .12} {
		c.fill(outline(x, lamp, x+side*c.w, lamp-open*c.w-.04, x+side*c.w, lamp+open*c.w-.04), thin(c.sun, .08))
	}
	for i := range 5 {
		t := float64(i) / 5
		foot, col := .11-.045*t, [2]colour{c.lit(0xfffaf0), c.lit(0xd9402a)}[i%2]
		put(outline(-foot, -.78*t, foot, -.78*t, .065, -.78, -.065, -.78), col)
		put(outline(foot*.35, -.78*t, foot, -.78*t, .065, -.78, .023, -.78), col.to(c.near, .25))
	}
	c.glow(x, lamp, tall*.3, hex(0xffe9a8), .8)
	put(box(-.05, -.9, .1, .11), hex(0xfff3c0))
	put(box(-.095, -.8, .19, .026), c.near)
	put(outline(-.075, -.895, -.008, -.96, 0, -1.01, .008, -.96, .075, -.895), c.near)
	put(box(-.02, -.1, .04, .1), c.near)
}

func (c *canvas) city() {
	const quay = .72
	c.heaven(quay, .19, .055)
	c.streaks(.12, .4)
	for i := range 3 {
		for x := -.02; x < c.w; {
			w, middle := c.between(.04, .085), 1.15-math.Abs(x/c.w-.5)
			c.tower(x, quay, w, c.between(.35, 1)*middle*(.38-float64(i)*.1), float64(i)/2)
			x += w + c.between(-.004, .012)
		}
	}
	for x := .02; x < c.w; x += .06 {
		c.glow(x, quay-.016, .028, hex(0xffc866), .6)
		c.fill(disc(x, quay-.016, .0028), flat(hex(0xfff3c0)))
	}
	c.mirror(quay)
	c.fill(box(-.01, quay, c.w+.02, .3), func(y float64) (colour, float64) { return c.near, min(1, .25+(y-quay)*1.5) })
	c.fill(box(-.01, quay-.005, c.w+.02, .01), flat(c.near))
	c.ripples(quay, 30)
}

func (c *canvas) tower(x, foot, w, h, depth float64) {
	wall, top := flat(c.land(.15+depth*.72)), foot-h
	c.fill(box(x, top, w, h), wall)
	switch c.dice.IntN(5) {
	case 0:
		c.fill(outline(x, top+.001, x+w/2, top-w*c.between(.5, 1.6), x+w, top+.001), wall)
	case 1:
		c.fill(disc(x+w/2, top, w*.4), wall)
		c.fill(box(x+w/2-.001, top-w*.8, .002, w), wall)
	case 2:
		c.fill(box(x+w*.2, top-.02, w*.6, .021), wall)
	}
	across := int(w / .014)
	for y := top + .012; y < foot-.03; y += .019 {
		for i := range across {
			if c.dice.Float64() < .2+depth*.25 {
				c.fill(box(x+w*(float64(i)+1)/float64(across+1)-.0028, y, .0056, .009), thin(hex(0xffd27a), c.between(.6, 1)*(.35+depth*.65)))
			}
		}
	}
}

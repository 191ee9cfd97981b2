package poster

import (
	"math"
	"slices"
)

// ranges paints n ranges of hills in haze between two heights, and returns the nearest.
func (c *canvas) ranges(top, bottom float64, n int, rise float64) (l line) {
	step := (bottom - top) / float64(n-1)
	for i := range n {
		depth, y := float64(i)/float64(n-1), top+step*float64(i)
		l = c.ridge(y, rise, 1.1-depth*.6, .47-depth*.1)
		col := c.land(depth).to(c.horizon, .3*(1-depth*4))
		c.fill(c.below(l, min(1.01, y+step+4*rise)), fade(col, col.to(c.horizon, .42*(1-depth)), y-rise, y+step+rise))
	}
	return l
}

func (c *canvas) hills() {
	sun := c.heaven(.5, .3, .06)
	c.streaks(.1, .33)
	near := c.ranges(.44, .91, 6, .036)
	for range c.many(3) + 1 {
		x := c.between(0, c.w)
		for range 5 {
			x += c.between(.012, .04)
			c.fir(x, near(x)+.012, c.between(.06, .15), c.near)
		}
	}
	c.birds(c.w-sun, .22, 5)
}

// fir paints a tree whose foot is at x, y.
func (c *canvas) fir(x, y, height float64, col colour) {
	tiers := 5 + int(height*22)
	half := func(side float64) (s shape) {
		for i := range tiers {
			t := float64(i+1) / float64(tiers)
			w := side * (.015 + .19*t) * c.between(.82, 1.15)
			s = append(s, point{w, -1 + .9*t}, point{w * .42, -1 + .9*t - .012})
		}
		return append(s, point{side * .014, -.1}, point{side * .014, .1})
	}
	left := half(-1)
	slices.Reverse(left)
	c.stamp(x, y, height)(slices.Concat(left, shape{{0, -1}}, half(1)), col)
}

func (c *canvas) forest() {
	sun := c.heaven(.5, .24, .055)
	for i := range 5 {
		depth := float64(i) / 4
		y, tall := .46+depth*.56, .06+depth*depth*.24
		ground, col := c.ridge(y, .045, .5, .3), c.land(depth)
		c.fill(c.below(ground, min(1.01, y+.3)), flat(col))
		for x := 0.; x < c.w+.05; x += tall * c.between(.1, .3) {
			c.fir(x, ground(x)+tall*.18, tall*c.between(.7, 1.25), col)
		}
		if i < 4 {
			c.fill(box(-.01, y-tall, c.w+.02, tall+.31), veil(c.horizon, .8-depth*.4, y+.13, y-tall))
		}
	}
	c.birds(c.w-sun, .18, 4)
}

func (c *canvas) birches() {
	c.heaven(.7, .45, .07)
	for i := range 3 {
		depth := float64(i+1) / 3
		haze, y := .75*(1-depth)*1.3, .72+depth*.17
		c.fill(c.below(c.ridge(y-.04, .012, .8, .3), 1.01), fade(c.lit(0xd98a2b).to(c.horizon, haze), c.lit(0x8c3b1c).to(c.horizon, haze), y-.05, 1.05))
		for x := c.between(0, .1); x < c.w; x += c.between(.5, 1.3) * (.05 + depth*depth*.24) {
			c.birch(x, y+c.between(0, .04), .004+depth*depth*c.between(.011, .02), haze)
		}
		for range c.many(420) {
			at, a := point{c.between(0, c.w), math.Abs(c.dice.NormFloat64())*(.22-depth*.1) - .02}, c.between(.6, 2.5)
			size := .014 + .022*depth
			col := c.lit(0xf7c531).to(c.lit(0xcf5420), c.between(-.3, 1)).to(c.horizon, haze*.7)
			c.fill(blade(at, point{at.x + size*math.Cos(a), at.y + size*math.Sin(a)}, size*.6, 0), flat(col))
		}
	}
}

func (c *canvas) birch(x, foot, r, haze float64) {
	lean, bark := c.between(-.04, .04), c.near.to(c.far, haze*1.3)
	c.fill(outline(x-r, foot, x, foot+r*.3, x+r, foot, x+lean+r*.7, -.01, x+lean-r*.7, -.01), flat(hex(0xfffaf0).to(c.far, haze)))
	c.fill(outline(x+r*.35, foot+r*.2, x+r, foot, x+lean+r*.7, -.01, x+lean+r*.3, -.01), thin(c.middle, .25))
	for y := foot - .015; y > 0; y -= c.between(.015, .07) {
		up := 1 - y/foot
		edge := math.Copysign(r*(1-.3*up), c.between(-1, 1))
		from := point{x + lean*up + edge, y}
		c.fill(blade(from, point{from.x - edge*c.between(.7, 1.6), y + .002}, r*c.between(.15, .4), 0), flat(bark))
	}
}

func (c *canvas) dunes() {
	c.heaven(.56, .3, .075)
	for i := range 4 {
		y, rise := .56+float64(i)*.115, .02+float64(i)*.012
		crest, sand := c.ridge(y, rise, 1-float64(i)*.16, .22), c.lit(0xf7c27e).to(c.lit(0xe07f3c), float64(i)/3)
		c.fill(c.below(crest, min(1.01, y+.3)), fade(sand, sand.to(c.middle, .35), y-rise, y+.25))
		for x := -1.; x < c.w; x += .004 {
			if crest(x) < crest(x-.004) && crest(x) <= crest(x+.004) {
				c.lee(crest, x, .2+float64(i)*.04)
			}
		}
	}
}

// lee paints the shadow of a dune, from its top at x.
func (c *canvas) lee(crest line, x, deep float64) {
	var s shape
	for t := 1.; t > 0; t -= .02 {
		s = append(s, point{x + deep*(.35*math.Sin(t*6)*(1-t*.3)+t*t*.9), crest(x) + t*deep})
	}
	for dx := 0.; dx < deep*3.2; dx += .004 {
		s = append(s, point{x + dx, crest(x + dx)})
	}
	c.fill(s, veil(c.land(.7), .6, crest(x), crest(x)+deep*.9))
}

package poster

import "math"

// meadows paints rolling fields from the height top down, with a farm on the second.
func (c *canvas) meadows(top, farm float64, crops ...uint32) {
	c.fill(c.below(c.ridge(top-.03, .02, .9, .42), top+.2), fade(c.far, c.horizon, top-.06, top+.15))
	step := (1 - top) / float64(len(crops)+1)
	for i, crop := range crops {
		depth := float64(i) / float64(len(crops)-1)
		y := top + .03 + step*float64(i)*(.7+.4*depth)
		ground, col := c.ridge(y, .016+depth*.018, .62, .15), c.lit(crop).to(c.horizon, .35*(1-depth*1.5))
		leaf := c.lit(0x1f4a34).to(c.far, .55-depth)
		if i == 1 {
			c.house(farm, ground(farm)+.012, .07, 0xfaf0dc, c.lit(0xc0502e))
		}
		if i < 3 {
			c.cypresses(ground, math.Mod(farm+[]float64{.3 * c.w, .09, .55 * c.w}[i], c.w), .05+float64(i)*.035, leaf)
		}
		c.fill(c.below(ground, 1.01), fade(col, col.to(c.near, .28), y, y+step*2.6))
		if i%2 == 0 && i > 0 {
			c.furrows(ground, col.to(c.near, .5), depth)
		}
	}
}

// cypresses paints a row of slim trees on a line, from x on.
func (c *canvas) cypresses(ground line, x, tall float64, leaf colour) {
	tree := outline(0, -1.15, .02, -1.1, .17, -.3, .08, .05, -.08, .05, -.17, -.3, -.02, -1.1).round()
	for range 5 {
		c.stamp(x, ground(x)+.012, tall*c.between(.75, 1.1))(tree, leaf)
		x += tall * .32
	}
}

// furrows paints rows that come from the line towards the eye.
func (c *canvas) furrows(from line, col colour, depth float64) {
	aim := c.between(.2, .8) * c.w
	for x := 0.; x < c.w; x += .012 + depth*.02 {
		y, spread := from(x), (x-aim)*2.6
		c.fill(outline(x, y+.002, x+spread-.026, y+.4, x+spread+.026, y+.4), thin(col, .42))
	}
}

func (c *canvas) fields() {
	sun := c.heaven(.5, .27, .055)
	c.clouds(sun, .17, .36)
	last := [2]uint32{0xe9b23a, 0x9a72c8}[c.dice.IntN(2)]
	c.meadows(.5, c.w-sun, 0x9dbb68, 0xefc95c, 0x7fa84a, 0xc9c457, last)
}

func (c *canvas) poppies() {
	sun := c.heaven(.45, .2, .05)
	c.clouds(sun, .16, .3)
	c.meadows(.4, c.w-sun, 0xb5c772, 0xe6c860, 0x86ad52, 0x5f9347)
	n := c.many(330)
	for i := range n {
		t := math.Pow(float64(i)/float64(n), 4)
		x, y, r := c.between(0, c.w), .68+math.Sqrt(t)*.25+c.between(-.01, .05), .003+t*t*c.between(.015, .045)+t*.006
		c.fill(blade(point{x, y}, point{x + r*c.between(-1, 1), y + r*9}, r*.16, r*c.between(-.5, .5)), flat(c.lit(0x2c5a34)))
		put, red := c.stamp(x, y, r), c.lit(0xf0452a).to(c.lit(0xc5281e), c.dice.Float64())
		put(outline(-1.3, -.7, -.3, -1.1, .1, -.75, .7, -1.1, 1.3, -.4, .7, .7, -.7, .7).round(), red.to(c.near, .18))
		put(oval(0, -.2, .3, .26), c.near)
		put(outline(-1.25, -.4, -.3, -.1, .3, -.15, 1.2, -.3, .7, .85, -.7, .85).round(), red)
	}
}

func (c *canvas) yard() {
	sun := c.heaven(.55, .2, .06)
	c.clouds(sun, .16, .3)
	c.meadows(.44, c.w*.8, 0xa9c274, 0xd8c867, 0x9dbb68, 0x9dbb68)
	for _, y := range []float64{.64, .72} {
		c.fill(box(-.01, y, c.w+.02, .018), flat(c.lit(0xe6d9bd)))
	}
	for x := .02; x < c.w; x += .075 {
		c.stamp(x, .8+c.between(-.004, .004), .22)(outline(-.09, 0, -.09, -.9, 0, -1, .09, -.9, .09, 0), c.lit(0xfff8e6))
	}
	c.fill(c.below(c.ridge(.77, .006, 1, .3), 1.01), fade(c.lit(0x8fb04e), c.lit(0x3f7238), .76, 1))
	for range c.many(150) {
		x, y := c.between(0, c.w), c.between(.78, 1.03)
		c.fill(blade(point{x, y}, point{x + c.between(-.015, .015), y - c.between(.02, .05)}, .005, .003), thin(c.lit(0x2f6234), .55))
		if c.dice.IntN(6) == 0 {
			c.fill(disc(x, y-.02, .007), flat(c.lit(0xfffaf0)))
			c.fill(disc(x, y-.02, .003), flat(c.lit(0xf2b632)))
		}
	}
	size := min(.5, c.w*.56)
	c.fill(oval(c.w*.42, .915, size*.34, .016), thin(c.near, .3))
	c.hen(c.w*.42, .91, size)
	c.chick(c.w*.42+size*.5, .93, size*.2)
	c.chick(c.w*.42+size*.8, .9, -size*.17)
}

func (c *canvas) hen(x, y, size float64) {
	put := c.stamp(x, y, size)
	red, dark, comb, horn := c.lit(0xc2482a), c.lit(0x8a2c1c), c.lit(0xe8352b), c.lit(0xf2b03a)
	for _, at := range []float64{-.06, .07} {
		put(outline(at-.012, -.22, at+.012, -.22, at+.012, -.025, at+.1, -.005, at+.1, .01, at-.055, .01, at-.012, -.025), horn)
	}
	for i, tip := range []point{{-.4, -.88}, {-.52, -.8}, {-.58, -.66}, {-.55, -.52}} {
		put(blade(point{-.18, -.42}, tip, .13, .04), dark.to(red, float64(i%2)*.45))
	}
	for i, at := range []point{{.19, -.93}, {.25, -.965}, {.315, -.945}} {
		put(oval(at.x, at.y, .038, .05+float64(i%2)*.008), comb)
	}
	put(oval(.37, -.72, .028, .05), comb)
	put(outline(.36, -.85, .48, -.8, .36, -.76), horn)
	put(outline(-.44, -.72, -.2, -.56, .08, -.56, .12, -.93, .39, -.94, .37, -.7, .44, -.42, .22, -.15, -.16, -.14, -.4, -.36).round(), red)
	for i := range 4 {
		t := float64(i)
		put(blade(point{.19 + t*.04, -.72}, point{.12 + t*.078, -.53 + .02*math.Sin(t)}, .035, 0), red.to(horn, .45))
	}
	for i := range 3 {
		t := float64(2 - i)
		put(blade(point{.17, -.43}, point{-.29 + t*.05, -.47 + t*.075}, .12, -.06), dark.to(red, t*.2))
	}
	put(disc(.3, -.83, .019), hex(0x24140f))
	put(disc(.306, -.837, .006), hex(0xffffff))
}

func (c *canvas) chick(x, y, size float64) {
	put, down, horn := c.stamp(x, y, size), c.lit(0xffd955), c.lit(0xe8892a)
	put(box(-.1, -.2, .04, .2), horn)
	put(box(.07, -.2, .04, .2), horn)
	put(outline(.42, -.85, .62, -.77, .42, -.7), horn)
	put(outline(-.62, -.75, -.1, -.65, .45, -.7, .36, -.12, -.36, -.1).round(), down)
	put(disc(.22, -.78, .24), down)
	put(blade(point{.12, -.44}, point{-.3, -.47}, .16, -.06), down.to(horn, .4))
	put(disc(.3, -.82, .035), hex(0x24140f))
}

package poster

// jag returns the way from a to b, broken as rock is, without b.
func (c *canvas) jag(a, b point, sideways float64, times int) shape {
	if times == 0 {
		return shape{a}
	}
	t, size := c.between(.38, .62), b.y-a.y
	m := point{a.x + (b.x-a.x)*t + size*c.between(-sideways, sideways), a.y + size*(t+c.between(-.1, .1))}
	return append(c.jag(a, m, sideways, times-1), c.jag(m, b, sideways, times-1)...)
}

// peak paints a mountain of snow with a side in the sun and one in the shade.
func (c *canvas) peak(x, y, foot, haze float64) {
	h, top := foot-y, point{x, y}
	left, right, front := point{x - h*1.25, foot}, point{x + h*1.25, foot}, point{x + h*c.between(-.3, .2), foot}
	sunny, shady := hex(0xffffff).to(c.horizon, .5), c.middle.to(c.zenith, .45)
	mist := c.far.to(c.horizon, .3)
	east := c.jag(right, top, .16, 4)
	c.fill(append(append(c.jag(top, left, .16, 4), left), east...), fade(sunny.to(c.sky, haze), mist, y+h*.35, foot))
	shade := fade(shady.to(c.sky, haze), mist.to(shady, .35), y+h*.2, foot)
	c.fill(append(append(c.jag(top, front, .36, 4), front), east...), shade)
	for i := range 4 {
		down := .25 + float64(i)*.13
		from := point{x - h*down*c.between(.45, .8), y + h*down}
		to := point{from.x - h*.16, from.y + h*.26}
		c.fill(append(c.jag(from, to, .25, 2), c.jag(point{to.x + h*.09, to.y - h*.05}, from, .25, 2)...), shade)
	}
}

// alps paints mountains that stand at the height foot, the highest at x.
func (c *canvas) alps(x, foot, tall float64) {
	for at := c.between(-.1, .1); at < c.w+.2; at += c.between(.22, .4) {
		c.peak(at, foot-tall*c.between(.45, .7), foot, .4)
	}
	for at := x - 2.2; at < c.w+.4; at += 1.1 {
		c.peak(at+.38, foot-tall*.66, foot, .15)
		c.peak(at, foot-tall*c.between(.9, 1), foot, 0)
	}
}

func (c *canvas) snow() {
	sun := c.heaven(.62, .17, .04)
	c.alps(c.w-sun, .7, .48)
	white, blue := hex(0xffffff).to(c.horizon, .35).to(c.sky, .12), c.zenith.to(hex(0xffffff), .5)
	for i := range 3 {
		y := .68 + float64(i)*.09
		ground := c.ridge(y, .012+float64(i)*.006, .6, .2)
		for x := 0.; x < c.w && i < 2; x += c.between(.004, .02+float64(i*i)*.07) {
			c.fir(x, ground(x)+.008, c.between(.035, .06)*(1+float64(i)), c.land(.5+float64(i)*.25))
		}
		c.fill(c.below(ground, 1.01), fade(white, blue, y-.02, y+.26))
		if i == 1 {
			c.house(sun, ground(sun)+.06, .12, 0xb83a26, blue.to(c.middle, .25))
		}
	}
	for i := range 3 {
		edge := c.w * float64(int(2-2*sun/c.w))
		c.fir(edge+float64(i-1)*.09, .98, c.between(.24, .42), c.near)
	}
	for range c.many(160) {
		c.fill(disc(c.between(0, c.w), c.between(0, 1), c.between(.001, .0036)), thin(hex(0xffffff), c.between(.3, .85)))
	}
}

// house paints a cottage with light in its windows, whose foot is at x, y.
func (c *canvas) house(x, y, size float64, rgb uint32, roof colour) {
	put, wall := c.stamp(x, y, size), hex(rgb).to(c.lit(rgb), .5)
	put(box(.2, -1, .11, .3), wall.to(c.near, .5))
	put(box(-.1, -.46, .8, .46), wall.to(c.near, .3))
	put(outline(-.7, 0, -.7, -.46, -.38, -.85, -.06, -.46, -.06, 0), wall)
	put(outline(-.78, -.42, -.39, -.92, .46, -.92, .79, -.42, -.07, -.42, -.38, -.8, -.71, -.4), roof)
	for _, at := range []float64{-.47, .08, .4} {
		put(box(at, -.33, .17, .19), hex(0xffd97a))
	}
}

func (c *canvas) lake() {
	const shore = .6
	sun := c.heaven(shore, .17, .04)
	c.streaks(.08, .3)
	c.alps(c.w-sun, shore+.01, .42)
	for i := range 2 {
		for x := 0.; x < c.w; x += c.between(.003, .012) {
			aside := 2*x/c.w - 1
			c.fir(x, shore, c.between(.6, 1)*(.028+aside*aside*.06*float64(i+1)), c.land(.45+float64(i)*.35))
		}
	}
	c.mirror(shore)
	c.fill(box(-.01, shore, c.w+.02, .5), func(y float64) (colour, float64) { return c.land(.62), min(1, .22+(y-shore)) })
	c.ripples(shore, 26)
	put := c.stamp(sun, .84, .075)
	put(blade(point{-1.5, .12}, point{1.5, .12}, .14, .02), c.land(.85))
	put(outline(-.32, 0, -.3, -.5, -.06, -.5, 0, 0).round(), c.near)
	put(disc(-.17, -.57, .09), c.near)
	put(blade(point{.1, -.5}, point{-.7, .3}, .05, 0), c.near)
	put(outline(-1.1, -.22, -.6, -.11, .6, -.11, 1.1, -.22, .9, .04, .6, .1, -.6, .1, -.9, .04), hex(0xd0452b))
}

package poster

import (
	"image"
	"image/draw"
	"math"
	"math/rand/v2"

	"golang.org/x/image/vector"
)

// canvas is a picture being painted. Its height is 1 and its width w; y grows downwards.
type canvas struct {
	palette
	light Light
	img   *image.RGBA
	w     float64
	scale float64 // pixels to the height
	dice  *rand.Rand
	brush vector.Rasterizer
	mask  []byte
}

type point struct{ x, y float64 }

// shape is an outline. Its last point is joined to its first.
type shape []point

func newCanvas(p Picture) *canvas {
	return &canvas{
		palette: p.Light.palette(), light: p.Light,
		img: image.NewRGBA(image.Rect(0, 0, p.Width, p.Height)), mask: make([]byte, p.Width*p.Height),
		w: float64(p.Width) / float64(p.Height), scale: float64(p.Height),
		dice: rand.New(rand.NewPCG(p.Seed, uint64(p.Scene))),
	}
}

func (c *canvas) between(a, b float64) float64 { return a + (b-a)*c.dice.Float64() }

// many is the number of things for the whole width, if a square has n.
func (c *canvas) many(n float64) int { return int(n * c.w) }

// lit is a thing's own colour in the light of the picture.
func (c *canvas) lit(rgb uint32) colour {
	return hex(rgb).to(c.middle, [...]float64{Dawn: .18, Day: 0, Gold: .14, Dusk: .36, Mist: .08, Night: .55}[c.light])
}

// pixels returns the pixels of the picture that lie between two corners.
func (c *canvas) pixels(a, b point) image.Rectangle {
	return image.Rect(int(a.x*c.scale)-1, int(a.y*c.scale)-1, int(b.x*c.scale)+2, int(b.y*c.scale)+2).Intersect(c.img.Rect)
}

// fill paints a shape, with smooth edges.
func (c *canvas) fill(s shape, with ink) {
	least, most := s[0], s[0]
	for _, p := range s {
		least, most = point{min(least.x, p.x), min(least.y, p.y)}, point{max(most.x, p.x), max(most.y, p.y)}
	}
	r := c.pixels(least, most)
	if r.Empty() {
		return
	}
	at := func(p point) (x, y float32) {
		return float32(p.x*c.scale - float64(r.Min.X)), float32(p.y*c.scale - float64(r.Min.Y))
	}
	c.brush.Reset(r.Dx(), r.Dy())
	c.brush.DrawOp = draw.Src
	c.brush.MoveTo(at(s[0]))
	for _, p := range s[1:] {
		c.brush.LineTo(at(p))
	}
	c.brush.ClosePath()
	mask := &image.Alpha{Pix: c.mask[:r.Dx()*r.Dy()], Stride: r.Dx(), Rect: c.brush.Bounds()}
	c.brush.Draw(mask, mask.Rect, image.Opaque, image.Point{})
	for y := range r.Dy() {
		col, cover := with(float64(r.Min.Y+y) / c.scale)
		c.row(r.Min.X, r.Min.Y+y, mask.Pix[y*r.Dx():][:r.Dx()], col, cover)
	}
}

// row lays a colour over the pixels from x, y on, over each as much as the mask says.
func (c *canvas) row(x, y int, mask []byte, col colour, cover float64) {
	pix := c.img.Pix[c.img.PixOffset(x, y):]
	r, g, b, k := int(col[0]), int(col[1]), int(col[2]), int(cover*257)
	for i, m := range mask {
		if m == 0 {
			continue
		}
		p := pix[4*i:][:3]
		if a := int(m) * k; a == 0xffff {
			p[0], p[1], p[2] = byte(r), byte(g), byte(b)
		} else {
			p[0] += byte(((r-int(p[0]))*a + 0x8000) >> 16)
			p[1] += byte(((g-int(p[1]))*a + 0x8000) >> 16)
			p[2] += byte(((b-int(p[2]))*a + 0x8000) >> 16)
		}
	}
}

// glow lays a light around a point, which ends softly at the radius.
func (c *canvas) glow(x, y, radius float64, col colour, cover float64) {
	r := c.pixels(point{x - radius, y - radius}, point{x + radius, y + radius})
	mask, step := c.mask[:r.Dx()], 1/(c.scale*radius)
	for row := r.Min.Y; row < r.Max.Y; row++ {
		dy := float64(row)*step - y/radius
		for i := range mask {
			dx := float64(r.Min.X+i)*step - x/radius
			mask[i] = 0
			if t := 1 - dx*dx - dy*dy; t > 0 {
				mask[i] = byte(255 * t * t * t)
			}
		}
		c.row(r.Min.X, row, mask, col, cover)
	}
}

// mirror turns all below a height into water that shows what is above it.
func (c *canvas) mirror(shore float64) {
	top, size := int(shore*c.scale), c.img.Rect.Max
	for y := top; y < size.Y; y++ {
		d := float64(y-top) / c.scale
		shift := 4 * int(c.scale*d*.012*(1+math.Sin(60*math.Sqrt(d)*math.Pi)))
		from, to := c.img.Pix[c.img.PixOffset(0, max(0, 2*top-y-1)):][:4*size.X], c.img.Pix[c.img.PixOffset(0, y):][:4*size.X]
		copy(to, from)
		copy(to, from[shift:])
	}
}

// grain gives the picture the tooth of printed paper, which also hides the steps of gradients.
func (c *canvas) grain() {
	noise := c.dice.Uint32() | 1
	var clamp [256 + 8]byte
	for i := range clamp {
		clamp[i] = byte(max(0, min(255, i-4)))
	}
	for pix := c.img.Pix; len(pix) >= 4; pix = pix[4:] {
		noise = noise*1664525 + 1013904223
		n := int(noise >> 29)
		pix[0], pix[1], pix[2], pix[3] = clamp[int(pix[0])+n], clamp[int(pix[1])+n], clamp[int(pix[2])+n], 255
	}
}

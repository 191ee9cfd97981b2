package poster

import "math"

// outline returns the shape through the points x, y, x, y, ….
func outline(xy ...float64) (s shape) {
	for i := 0; i < len(xy); i += 2 {
		s = append(s, point{xy[i], xy[i+1]})
	}
	return s
}

func box(x, y, w, h float64) shape { return outline(x, y, x+w, y, x+w, y+h, x, y+h) }

func oval(x, y, rx, ry float64) (s shape) {
	n := 16 + int(min(80, 700*max(rx, ry)))
	for i := range n {
		sin, cos := math.Sincos(2 * math.Pi * float64(i) / float64(n))
		s = append(s, point{x + rx*cos, y + ry*sin})
	}
	return s
}

func disc(x, y, r float64) shape { return oval(x, y, r, r) }

// blade is a leaf from a to b, pointed at both ends, whose middle is bent aside.
func blade(a, b point, width, bend float64) (s shape) {
	dx, dy := b.x-a.x, b.y-a.y
	length := math.Hypot(dx, dy)
	for i := -12; i < 12; i++ {
		t := math.Abs(float64(i)) / 12
		aside := 4 * t * (1 - t) * (bend + math.Copysign(width/2, float64(i))) / length
		s = append(s, point{a.x + dx*t - dy*aside, a.y + dy*t + dx*aside})
	}
	return s
}

// round returns the shape with its corners cut until it is smooth (Chaikin, 1974).
func (s shape) round() shape {
	for range 4 {
		var cut shape
		for i, a := range s {
			b := s[(i+1)%len(s)]
			cut = append(cut, point{.75*a.x + .25*b.x, .75*a.y + .25*b.y}, point{.25*a.x + .75*b.x, .25*a.y + .75*b.y})
		}
		s = cut
	}
	return s
}

// stamp returns a function that paints shapes around x, y in a size. A negative size looks the other way.
func (c *canvas) stamp(x, y, size float64) func(shape, colour) {
	return func(s shape, col colour) {
		moved := make(shape, len(s))
		for i, p := range s {
			moved[i] = point{x + p.x*size, y + p.y*math.Abs(size)}
		}
		c.fill(moved, flat(col))
	}
}

// line gives a height for each x.
type line func(x float64) float64

// ridge returns a line that wanders around the height y. Waves is the number of its
// hills in a square; rough, from 0 to 0.6, how much each finer wave counts.
func (c *canvas) ridge(y, rise, waves, rough float64) line {
	var phases [6]float64
	for i := range phases {
		phases[i] = c.between(0, 2*math.Pi)
	}
	return func(x float64) float64 {
		h, a, f := y, rise, waves*2*math.Pi
		for _, phase := range phases {
			h, a, f = h+a*math.Sin(x*f+phase), a*rough, f*1.93
		}
		return h
	}
}

// below is the shape from a line down to the height bottom.
func (c *canvas) below(l line, bottom float64) shape {
	s := outline(c.w+.01, bottom, -.01, bottom)
	for x := -.01; x < c.w+.02; x += .004 {
		s = append(s, point{x, l(x)})
	}
	return s
}

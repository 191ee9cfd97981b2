// Package srgb brings the colours of a picture into those that a JPEG without a profile
// has: sRGB, as Y, Cb and Cr of BT.601 in the full range. Phones take photos in wider colours,
// and films with brighter lights; both look pale if that is left out.
package srgb

import (
	"encoding/binary"
	"image"
	"image/color"
	"math"
)

// Numbers of ITU-T H.273.
const (
	primaries2020 = 9
	primariesP3   = 12
	transferPQ    = 16
	transferHLG   = 18
	matrix709     = 1
	matrix2020    = 9
)

// Space is what the samples of a picture mean. Zero is what those of a JPEG do, and so are
// numbers that are not known here.
type Space struct {
	// Primaries, Transfer and Matrix are those of ITU-T H.273.
	Primaries, Transfer, Matrix int
	// Limited says that black is 16, and white 235.
	Limited bool
	// Profile is one of the ICC. Its primaries count before the others; its curves are taken for those of sRGB.
	Profile []byte
}

type matrix [3][3]float32

func identity() matrix { return matrix{{1, 0, 0}, {0, 1, 0}, {0, 0, 1}} }

func (m *matrix) times(a, b, c float32) (x, y, z float32) {
	return m[0][0]*a + m[0][1]*b + m[0][2]*c, m[1][0]*a + m[1][1]*b + m[1][2]*c, m[2][0]*a + m[2][1]*b + m[2][2]*c
}

// gamut leads from the light of a picture's primaries to that of sRGB's.
func (s Space) gamut() matrix {
	if m, ok := gamutOf(s.Profile); ok {
		return m
	}
	switch s.Primaries {
	case primaries2020: // ITU-R BT.2407
		return matrix{{1.6605, -0.5876, -0.0728}, {-0.1246, 1.1329, -0.0083}, {-0.0182, -0.1006, 1.1187}}
	case primariesP3:
		return matrix{{1.2249, -0.2249, 0}, {-0.0421, 1.0421, 0}, {-0.0196, -0.0786, 1.0982}}
	}
	return identity()
}

// gamutOf reads the three colorants of a profile (ICC.1, 7.3). Nearly those of sRGB are those of sRGB.
func gamutOf(profile []byte) (m matrix, ok bool) {
	fromXYZ := matrix{{3.1339, -1.6169, -0.4906}, {-0.9788, 1.9161, 0.0335}, {0.0719, -0.2290, 1.4052}} // under D50
	for i, name := range []string{"rXYZ", "gXYZ", "bXYZ"} {
		b := tag(profile, name)
		if b == nil {
			return m, false
		}
		at := func(n int) float32 { return float32(int32(binary.BigEndian.Uint32(b[n:]))) / 65536 }
		m[0][i], m[1][i], m[2][i] = fromXYZ.times(at(8), at(12), at(16))
	}
	if off := func(i int) float64 { return math.Abs(float64(m[i][i] - 1)) }; off(0)+off(1)+off(2) < 0.02 {
		return identity(), true
	}
	return m, true
}

// tag returns the first 20 bytes of a profile's element, nil if there is none.
func tag(profile []byte, name string) []byte {
	if len(profile) < 132 {
		return nil
	}
	for n, b := binary.BigEndian.Uint32(profile[128:]), profile[132:]; n > 0 && len(b) >= 12; n, b = n-1, b[12:] {
		if at := uint64(binary.BigEndian.Uint32(b[4:])); string(b[:4]) == name && at+20 <= uint64(len(profile)) {
			return profile[at:][:20]
		}
	}
	return nil
}

// signal leads from Y, Cb and Cr, without their offsets, to red, green and blue from 0 to top.
func (s Space) signal(top float32) matrix {
	var r, b float32 = 0.299, 0.114
	switch s.Matrix {
	case matrix709:
		r, b = 0.2126, 0.0722
	case matrix2020:
		r, b = 0.2627, 0.0593
	}
	y, c := top/255, 2*top/255
	if s.Limited {
		y, c = top/219, 2*top/224
	}
	return matrix{{y, 0, c * (1 - r)}, {y, -c * b * (1 - b) / (1 - r - b), -c * r * (1 - r) / (1 - r - b)}, {y, c * (1 - b), 0}}
}

func (s Space) bright() bool { return s.Transfer == transferHLG || s.Transfer == transferPQ }

// light is how bright a value from 0 to 1 is; white paper has 1 (ITU-R BT.2100, BT.2408).
func (s Space) light(v float64) float64 {
	switch {
	case s.Transfer == transferPQ:
		p := math.Pow(v, 1/78.84375)
		return math.Pow(max(p-0.8359375, 0)/(18.8515625-18.6875*p), 1/0.1593017578125) * 10000 / 203
	case s.Transfer == transferHLG && v <= 0.5:
		return math.Pow(v*v/3/0.265, 1.2)
	case s.Transfer == transferHLG:
		return math.Pow((math.Exp((v-0.55991073)/0.17883277)+0.28466892)/12/0.265, 1.2)
	case v <= 0.04045:
		return v / 12.92
	}
	return math.Pow((v+0.055)/1.055, 2.4)
}

const (
	values = 1 << 10 // steps of the signal
	lights = 1 << 12 // steps of light, up to white
)

// converter has the tables for one space.
type converter struct {
	signal, gamut matrix
	black         float32
	light         [values]float32
	shown         []uint8 // by light
}

func (s Space) converter() *converter {
	c := &converter{signal: s.signal(values - 1), gamut: s.gamut(), shown: make([]uint8, lights+1)}
	if s.Limited {
		c.black = 16
	}
	if s.bright() {
		c.shown = make([]uint8, 8*lights)
	}
	for i := range c.light {
		c.light[i] = float32(s.light(float64(i)/(values-1)) * lights)
	}
	for i := range c.shown {
		l := float64(i) / lights
		if s.bright() && l > 0.5 {
			l = 1 - 0.25/l // comes ever nearer to white, without a bend where it begins
		}
		v := 12.92 * l
		if l > 0.0031308 {
			v = 1.055*math.Pow(l, 1/2.4) - 0.055
		}
		c.shown[i] = uint8(255*v + 0.5)
	}
	return c
}

func (c *converter) convert(y, cb, cr uint8) (_, _, _ uint8) {
	r, g, b := c.signal.times(float32(y)-c.black, float32(cb)-128, float32(cr)-128)
	r, g, b = c.gamut.times(c.light[index(r, values)], c.light[index(g, values)], c.light[index(b, values)])
	n := len(c.shown)
	return color.RGBToYCbCr(c.shown[index(r, n)], c.shown[index(g, n)], c.shown[index(b, n)])
}

func index(v float32, n int) int { return min(max(int(v+0.5), 0), n-1) }

// Convert changes the colours of a picture in 4:2:0 that begins at the origin.
func (s Space) Convert(img *image.YCbCr) {
	if s.gamut() == identity() && s.signal(1) == (Space{}).signal(1) && !s.bright() {
		return
	}
	c, w, h := s.converter(), img.Rect.Dx(), img.Rect.Dy()
	for y := 0; y < h; y += 2 {
		for x := 0; x < w; x += 2 {
			at, blue, red, n := y/2*img.CStride+x/2, 0, 0, 0
			for i := range 4 {
				if u, v := x+i&1, y+i>>1; u < w && v < h {
					luma, cb, cr := c.convert(img.Y[v*img.YStride+u], img.Cb[at], img.Cr[at])
					img.Y[v*img.YStride+u], blue, red, n = luma, blue+int(cb), red+int(cr), n+1
				}
			}
			img.Cb[at], img.Cr[at] = uint8((blue+n/2)>>(n/2)), uint8((red+n/2)>>(n/2)) // n is 1, 2 or 4
		}
	}
}

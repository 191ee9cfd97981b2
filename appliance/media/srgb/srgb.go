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

// ColorSpace is what the samples of a picture mean. Zero is what those of a JPEG do, and so are
// numbers that are not known here.
type ColorSpace struct {
	// Primaries, Transfer and Matrix are those of ITU-T H.273.
	Primaries, Transfer, Matrix int
	// LimitedRange says that black is 16, and white 235.
	LimitedRange bool
	// ICCProfile is one of the ICC. Its primaries count before the others; its curves are taken for those of sRGB.
	ICCProfile []byte
}

type matrix3x3 [3][3]float32

func identityMatrix() matrix3x3 { return matrix3x3{{1, 0, 0}, {0, 1, 0}, {0, 0, 1}} }

func (m *matrix3x3) mulVector(a, b, c float32) (x, y, z float32) {
	return m[0][0]*a + m[0][1]*b + m[0][2]*c, m[1][0]*a + m[1][1]*b + m[1][2]*c, m[2][0]*a + m[2][1]*b + m[2][2]*c
}

// gamutMatrix leads from the light of a picture's primaries to that of sRGB's.
func (s ColorSpace) gamutMatrix() matrix3x3 {
	if m, ok := gamutFromProfile(s.ICCProfile); ok {
		return m
	}
	switch s.Primaries {
	case primaries2020: // ITU-R BT.2407
		return matrix3x3{{1.6605, -0.5876, -0.0728}, {-0.1246, 1.1329, -0.0083}, {-0.0182, -0.1006, 1.1187}}
	case primariesP3:
		return matrix3x3{{1.2249, -0.2249, 0}, {-0.0421, 1.0421, 0}, {-0.0196, -0.0786, 1.0982}}
	}
	return identityMatrix()
}

// gamutFromProfile reads the three colorants of a profile (ICC.1, 7.3). Nearly those of sRGB are those of sRGB.
func gamutFromProfile(profile []byte) (m matrix3x3, ok bool) {
	fromXYZ := matrix3x3{{3.1339, -1.6169, -0.4906}, {-0.9788, 1.9161, 0.0335}, {0.0719, -0.2290, 1.4052}} // under D50
	for i, name := range []string{"rXYZ", "gXYZ", "bXYZ"} {
		b := findICCTag(profile, name)
		if b == nil {
			return m, false
		}
		at := func(n int) float32 { return float32(int32(binary.BigEndian.Uint32(b[n:]))) / 65536 }
		m[0][i], m[1][i], m[2][i] = fromXYZ.mulVector(at(8), at(12), at(16))
	}
	if off := func(i int) float64 { return math.Abs(float64(m[i][i] - 1)) }; off(0)+off(1)+off(2) < 0.02 {
		return identityMatrix(), true
	}
	return m, true
}

// findICCTag returns the first 20 bytes of a profile's element, nil if there is none.
func findICCTag(profile []byte, name string) []byte {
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

// yCbCrToRGBMatrix leads from Y, Cb and Cr, without their offsets, to red, green and blue from 0 to top.
func (s ColorSpace) yCbCrToRGBMatrix(top float32) matrix3x3 {
	var r, b float32 = 0.299, 0.114
	switch s.Matrix {
	case matrix709:
		r, b = 0.2126, 0.0722
	case matrix2020:
		r, b = 0.2627, 0.0593
	}
	y, c := top/255, 2*top/255
	if s.LimitedRange {
		y, c = top/219, 2*top/224
	}
	return matrix3x3{{y, 0, c * (1 - r)}, {y, -c * b * (1 - b) / (1 - r - b), -c * r * (1 - r) / (1 - r - b)}, {y, c * (1 - b), 0}}
}

func (s ColorSpace) isHDR() bool { return s.Transfer == transferHLG || s.Transfer == transferPQ }

// linearize is how bright a value from 0 to 1 is; white paper has 1 (ITU-R BT.2100, BT.2408).
func (s ColorSpace) linearize(v float64) float64 {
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
	signalSteps = 1 << 10 // steps of the signal
	linearSteps = 1 << 12 // steps of light, up to white
)

// converter has the tables for one space.
type converter struct {
	toRGB, toSRGBGamut matrix3x3
	blackLevel         float32
	linearTable        [signalSteps]float32
	srgbTable          []uint8 // by light
}

func (s ColorSpace) newConverter() *converter {
	c := &converter{toRGB: s.yCbCrToRGBMatrix(signalSteps - 1), toSRGBGamut: s.gamutMatrix(), srgbTable: make([]uint8, linearSteps+1)}
	if s.LimitedRange {
		c.blackLevel = 16
	}
	if s.isHDR() {
		c.srgbTable = make([]uint8, 8*linearSteps)
	}
	for i := range c.linearTable {
		c.linearTable[i] = float32(s.linearize(float64(i)/(signalSteps-1)) * linearSteps)
	}
	for i := range c.srgbTable {
		l := float64(i) / linearSteps
		if s.isHDR() && l > 0.5 {
			l = 1 - 0.25/l // comes ever nearer to white, without a bend where it begins
		}
		v := 12.92 * l
		if l > 0.0031308 {
			v = 1.055*math.Pow(l, 1/2.4) - 0.055
		}
		c.srgbTable[i] = uint8(255*v + 0.5)
	}
	return c
}

func (c *converter) convertPixel(y, cb, cr uint8) (_, _, _ uint8) {
	r, g, b := c.toRGB.mulVector(float32(y)-c.blackLevel, float32(cb)-128, float32(cr)-128)
	r, g, b = c.toSRGBGamut.mulVector(c.linearTable[clampIndex(r, signalSteps)], c.linearTable[clampIndex(g, signalSteps)], c.linearTable[clampIndex(b, signalSteps)])
	n := len(c.srgbTable)
	return color.RGBToYCbCr(c.srgbTable[clampIndex(r, n)], c.srgbTable[clampIndex(g, n)], c.srgbTable[clampIndex(b, n)])
}

func clampIndex(v float32, n int) int { return min(max(int(v+0.5), 0), n-1) }

// ConvertToSRGB changes the colours of a picture in 4:2:0 that begins at the origin.
func (s ColorSpace) ConvertToSRGB(img *image.YCbCr) {
	if s.gamutMatrix() == identityMatrix() && s.yCbCrToRGBMatrix(1) == (ColorSpace{}).yCbCrToRGBMatrix(1) && !s.isHDR() {
		return
	}
	c, w, h := s.newConverter(), img.Rect.Dx(), img.Rect.Dy()
	for y := 0; y < h; y += 2 {
		for x := 0; x < w; x += 2 {
			at, blue, red, n := y/2*img.CStride+x/2, 0, 0, 0
			for i := range 4 {
				if u, v := x+i&1, y+i>>1; u < w && v < h {
					luma, cb, cr := c.convertPixel(img.Y[v*img.YStride+u], img.Cb[at], img.Cr[at])
					img.Y[v*img.YStride+u], blue, red, n = luma, blue+int(cb), red+int(cr), n+1
				}
			}
			img.Cb[at], img.Cr[at] = uint8((blue+n/2)>>(n/2)), uint8((red+n/2)>>(n/2)) // n is 1, 2 or 4
		}
	}
}

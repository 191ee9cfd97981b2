// Package srgb converts the colours of an image to the colour space of a JPEG without a profile:
// sRGB, encoded as full-range BT.601 YCbCr. Phones take wide-gamut photos and high dynamic range
// (HDR) videos, and both look washed out without this conversion.
package srgb

import (
	"image"
	"image/color"
	"math"
)

// Code points defined by ITU-T H.273.
const (
	primaries2020 = 9
	primariesP3   = 12
	transferPQ    = 16
	transferHLG   = 18
	matrix709     = 1
	matrix2020    = 9
)

// ColorSpace describes how the samples of an image are to be interpreted. The zero value is the
// colour space of a plain JPEG. Unknown code points are treated like zero.
type ColorSpace struct {
	Model Model
	// Primaries, Transfer and Matrix are code points of ITU-T H.273.
	Primaries, Transfer, Matrix int
	// LimitedRange reports that black is 16 and white is 235.
	LimitedRange bool
	// ICCProfile is an optional ICC profile. It takes precedence over Primaries and Chromaticities,
	// and over Transfer unless that is an HDR curve. A profile for another model is ignored.
	ICCProfile []byte
	// Chromaticities, if not zero, takes precedence over Primaries.
	Chromaticities Chromaticities
	// Gamma, if not zero, is the exponent that converts samples to linear light. It takes
	// precedence over all other tone curves.
	Gamma float64
}

// profile returns the ICC profile, or nil if it does not fit the colour model.
func (s ColorSpace) profile() iccProfile {
	p := iccProfile(s.ICCProfile)
	if s.Model == Lab || (p.deviceSpace() == "CMYK") != (s.Model.Channels() == 4) || p.deviceSpace() == "GRAY" && s.Model != Gray {
		return nil
	}
	return p
}

// toneCurves returns the curves that convert red, green and blue to linear light. isCustom reports
// that they come from Gamma or the profile and differ from the curve of sRGB.
func (s ColorSpace) toneCurves() (curves [3]toneCurve, isCustom bool) {
	standard, p := [3]toneCurve{s.linearize, s.linearize, s.linearize}, s.profile()
	for i, name := range []string{"rTRC", "gTRC", "bTRC"} {
		if p.deviceSpace() == "GRAY" {
			name = "kTRC"
		}
		if s.Gamma != 0 {
			curves[i] = gammaCurve(s.Gamma)
		} else if curves[i], _ = parseCurve(p.tag(name)); curves[i] == nil || s.isHDR() || curves[i](0) >= curves[i](1) {
			return standard, false
		}
		isCustom = isCustom || !curves[i].matchesSRGB()
	}
	if !isCustom {
		return standard, false
	}
	return curves, true
}

// rgbLookupTransform returns the transform of an RGB profile that has no colorants, or nil.
func (s ColorSpace) rgbLookupTransform() colorStage {
	if p := s.profile(); p.deviceSpace() == "RGB " && p.tag("rXYZ") == nil && !s.isHDR() {
		return p.lookupTransform(3)
	}
	return nil
}

// HasCustomCurves reports whether Gamma or the ICC profile define other tone curves than sRGB.
func (s ColorSpace) HasCustomCurves() bool {
	_, isCustom := s.toneCurves()
	return isCustom || s.rgbLookupTransform() != nil
}

// IsLinear reports whether the samples are proportional to light.
func (s ColorSpace) IsLinear() bool {
	curves, isCustom := s.toneCurves()
	return isCustom && math.Abs(curves[1](0.25)-0.25) < 0.002
}

// IsSRGB reports whether [ColorSpace.ConvertToSRGB] leaves an image unchanged.
func (s ColorSpace) IsSRGB() bool {
	return s.gamutMatrix() == identityMatrix() && s.yCbCrToRGBMatrix(1) == (ColorSpace{}).yCbCrToRGBMatrix(1) && !s.isHDR() && !s.HasCustomCurves()
}

// gamutMatrix returns the matrix that converts linear light from the image's primaries to the sRGB
// primaries.
func (s ColorSpace) gamutMatrix() matrix3x3 {
	if m, ok := s.profile().gamut(); ok {
		return m
	}
	if s.Chromaticities != (Chromaticities{}) {
		return s.Chromaticities.gamut()
	}
	switch s.Primaries {
	case primaries2020: // from ITU-R BT.2407
		return matrix3x3{{1.6605, -0.5876, -0.0728}, {-0.1246, 1.1329, -0.0083}, {-0.0182, -0.1006, 1.1187}}
	case primariesP3:
		return matrix3x3{{1.2249, -0.2249, 0}, {-0.0421, 1.0421, 0}, {-0.0196, -0.0786, 1.0982}}
	}
	return identityMatrix()
}

// yCbCrToRGBMatrix returns the matrix that converts Y, Cb and Cr, with their offsets removed, to
// red, green and blue in the range from 0 to top.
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

// linearize converts a signal value between 0 and 1 to linear light, where reference white is 1
// (ITU-R BT.2100, BT.2408).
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
	signalLevelCount      = 1 << 10 // number of quantized signal values
	linearLightLevelCount = 1 << 12 // number of linear light steps up to white
)

// converter holds the matrices and lookup tables for converting from one colour space.
type converter struct {
	toRGB, toSRGBGamut matrix3x3
	blackLevel         float32
	toLinearTables     [3][signalLevelCount]float32
	linearToSRGBTable  []uint8   // sRGB value, indexed by linear light
	lookup             PixelFunc // if not nil, replaces the tables and the gamut matrix
}

func (s ColorSpace) newConverter() *converter {
	c := &converter{toRGB: s.yCbCrToRGBMatrix(signalLevelCount - 1), toSRGBGamut: s.gamutMatrix(), linearToSRGBTable: newEncodingTable(s.isHDR())}
	if s.LimitedRange {
		c.blackLevel = 16
	}
	if toXYZ := s.rgbLookupTransform(); toXYZ != nil {
		c.lookup = newPixelFunc(toXYZ)
	}
	curves, _ := s.toneCurves()
	for channel, curve := range curves {
		for i := range signalLevelCount {
			c.toLinearTables[channel][i] = float32(curve(float64(i)/(signalLevelCount-1)) * linearLightLevelCount)
		}
	}
	return c
}

// newEncodingTable returns the sRGB value for each level of linear light.
func newEncodingTable(isHDR bool) []uint8 {
	table := make([]uint8, linearLightLevelCount+1)
	if isHDR {
		table = make([]uint8, 8*linearLightLevelCount)
	}
	for i := range table {
		l := float64(i) / linearLightLevelCount
		if isHDR && l > 0.5 {
			l = 1 - 0.25/l // tone mapping: compress HDR highlights smoothly towards white
		}
		table[i] = uint8(255*encodeSRGB(l) + 0.5)
	}
	return table
}

// encodeSRGB converts linear light to an sRGB value between 0 and 1.
func encodeSRGB(l float64) float64 {
	if l > 0.0031308 {
		return 1.055*math.Pow(l, 1/2.4) - 0.055
	}
	return 12.92 * l
}

func (c *converter) convertPixel(y, cb, cr uint8) (_, _, _ uint8) {
	r, g, b := c.toRGB.mulVector(float32(y)-c.blackLevel, float32(cb)-128, float32(cr)-128)
	red, green, blue := clampIndex(r, signalLevelCount), clampIndex(g, signalLevelCount), clampIndex(b, signalLevelCount)
	if c.lookup != nil {
		const step = signalLevelCount / 256
		return color.RGBToYCbCr(c.lookup([4]uint8{uint8(red / step), uint8(green / step), uint8(blue / step)}))
	}
	r, g, b = c.toSRGBGamut.mulVector(c.toLinearTables[0][red], c.toLinearTables[1][green], c.toLinearTables[2][blue])
	n := len(c.linearToSRGBTable)
	return color.RGBToYCbCr(c.linearToSRGBTable[clampIndex(r, n)], c.linearToSRGBTable[clampIndex(g, n)], c.linearToSRGBTable[clampIndex(b, n)])
}

func clampIndex(v float32, n int) int { return min(max(int(v+0.5), 0), n-1) }

// ConvertToSRGB converts img in place from the colour space s to sRGB. The image must use 4:2:0
// subsampling, and its bounds must start at the origin.
func (s ColorSpace) ConvertToSRGB(img *image.YCbCr) {
	if s.IsSRGB() {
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
			img.Cb[at], img.Cr[at] = uint8((blue+n/2)>>(n/2)), uint8((red+n/2)>>(n/2)) // average over n pixels; n is 1, 2 or 4, so the shift divides by n
		}
	}
}

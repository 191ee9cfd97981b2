package srgb

import (
	"encoding/binary"
	"math"
)

// MaxProfileBytes is the size of the largest ICC profile that decoders need to read. Profiles for
// printing presses reach about 3 MB.
const MaxProfileBytes = 4 << 20

// iccProfile is an ICC profile, which may be empty or malformed. Section numbers in this package
// refer to the specification ICC.1:2022.
type iccProfile []byte

const iccHeaderBytes = 128

// deviceSpace returns the kind of samples that the profile describes, such as "RGB ", "GRAY" or
// "CMYK".
func (p iccProfile) deviceSpace() string {
	if len(p) < iccHeaderBytes {
		return ""
	}
	return string(p[16:20])
}

// tag returns the profile from the start of the named element on, or nil if there is none (7.3).
func (p iccProfile) tag(name string) []byte {
	if len(p) < iccHeaderBytes+4 {
		return nil
	}
	for n, b := binary.BigEndian.Uint32(p[iccHeaderBytes:]), p[iccHeaderBytes+4:]; n > 0 && len(b) >= 12; n, b = n-1, b[12:] {
		if string(b[:4]) == name {
			return followOffset(p, b[4:])
		}
	}
	return nil
}

// followOffset returns b from the 32-bit offset in field on. It returns nil if the offset is zero
// or outside b.
func followOffset(b, field []byte) []byte {
	if at := uint64(binary.BigEndian.Uint32(field)); 0 < at && at < uint64(len(b)) {
		return b[at:]
	}
	return nil
}

// fixedPoint returns element i of an array of s15Fixed16 numbers (4.6).
func fixedPoint(b []byte, i int) float64 {
	return float64(int32(binary.BigEndian.Uint32(b[4*i:]))) / 65536
}

// gamut computes the gamut matrix from the profile's three colorants.
func (p iccProfile) gamut() (m matrix3x3, ok bool) {
	for i, name := range []string{"rXYZ", "gXYZ", "bXYZ"} {
		b := p.tag(name)
		if len(b) < 20 {
			return m, false
		}
		for j := range 3 {
			m[j][i] = float32(fixedPoint(b[8:], j))
		}
	}
	return xyzToSRGB().mul(m).snapToIdentity(), true
}

// toneCurve maps a value between 0 and 1 to another such value, usually a sample to linear light.
type toneCurve func(float64) float64

func gammaCurve(gamma float64) toneCurve {
	return func(v float64) float64 { return clampUnit(math.Pow(v, gamma)) }
}

// matchesSRGB reports whether the curve is visually the same as that of sRGB.
func (c toneCurve) matchesSRGB() bool {
	for v := 0.0; v <= 1; v += 1.0 / 32 {
		if math.Abs(encodeSRGB(c(v))-v) > 2.0/255 {
			return false
		}
	}
	return true
}

// parseCurve parses a curveType (10.6) or a parametricCurveType (10.18) and returns its length in
// bytes. The curve is nil if b starts with neither.
func parseCurve(b []byte) (c toneCurve, length int) {
	if len(b) < 12 {
		return nil, 0
	}
	switch n := uint64(binary.BigEndian.Uint32(b[8:])); {
	case string(b[:4]) == "para":
		return parseParametricCurve(b)
	case string(b[:4]) != "curv" || 12+2*n > uint64(len(b)):
		return nil, 0
	case n == 0:
		return clampUnit, 12
	case n == 1:
		return gammaCurve(float64(binary.BigEndian.Uint16(b[12:])) / 256), 14
	default:
		return valueTable{b[12:][:2*n], 2}.interpolate, 12 + 2*int(n)
	}
}

func parseParametricCurve(data []byte) (toneCurve, int) {
	counts, function := []int{1, 3, 4, 5, 7}, int(binary.BigEndian.Uint16(data[8:]))
	if function >= len(counts) || len(data) < 12+4*counts[function] {
		return nil, 0
	}
	p := [7]float64{1: 1}
	for i := range counts[function] {
		p[i] = fixedPoint(data[12:], i)
	}
	g, a, b, c, d, e, f := p[0], p[1], p[2], p[3], p[4], p[5], p[6]
	if function == 2 { // this function adds c where function 4 adds e
		e = c
	}
	return func(v float64) float64 {
		if v < d {
			return clampUnit(c*v + f)
		}
		return clampUnit(math.Pow(max(a*v+b, 0), g) + e)
	}, 12 + 4*counts[function]
}

// valueTable is an array of big-endian integers that stand for values between 0 and 1.
type valueTable struct {
	data  []byte
	width int // bytes per value: 1 or 2
}

func (t valueTable) at(i int) float64 {
	if t.width == 1 {
		return float64(t.data[i]) * (1.0 / 255)
	}
	return float64(binary.BigEndian.Uint16(t.data[2*i:])) * (1.0 / 65535)
}

// interpolate evaluates a table of at least two values as a tone curve.
func (t valueTable) interpolate(v float64) float64 {
	i, fraction := locate(v, len(t.data)/t.width)
	return t.at(i)*(1-fraction) + t.at(i+1)*fraction
}

// locate returns the interval that contains v among n evenly spaced points from 0 to 1, and the
// position of v in that interval.
func locate(v float64, n int) (index int, fraction float64) {
	v = clampUnit(v) * float64(n-1)
	index = min(int(v), n-2)
	return index, v - float64(index)
}

// clampUnit limits v to the range from 0 to 1. It maps NaN to 0.
func clampUnit(v float64) float64 {
	if v > 0 {
		return min(v, 1)
	}
	return 0
}

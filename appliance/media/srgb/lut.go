package srgb

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// colorVector holds the three or four channels of a colour.
type colorVector [4]float64

// colorStage is one step of a colour transform. Functions that parse a stage return nil if the
// data is malformed.
type colorStage func(colorVector) colorVector

// lookupTransform returns the profile's perceptual lookup table (LUT) as a transform from the given
// number of channels to XYZ, or nil if there is none. CMYK profiles and many scanner profiles have
// such a table instead of colorants and tone curves.
func (p iccProfile) lookupTransform(channels int) colorStage {
	b := p.tag("A2B0")
	if len(b) < 52 || int(b[8]) != channels || b[9] != 3 {
		return nil
	}
	var stages []colorStage
	labScale := 1.0
	switch string(b[:4]) {
	case "mft1":
		stages = parseLegacyLUT(valueTable{b[48:], 1}, channels, b[10], 256, 256)
	case "mft2":
		stages = parseLegacyLUT(valueTable{b[52:], 2}, channels, b[10], int(binary.BigEndian.Uint16(b[48:])), int(binary.BigEndian.Uint16(b[50:])))
		labScale = 65535.0 / 65280
	case "mAB ":
		stages = parseAToBLUT(b, channels)
	}
	if stages == nil || slices.ContainsFunc(stages, func(s colorStage) bool { return s == nil }) {
		return nil
	}
	isLab := string(p[20:24]) == "Lab "
	return compensateBlackPoint(channels, func(v colorVector) colorVector {
		for _, stage := range stages {
			v = stage(v)
		}
		if isLab {
			return labToXYZ(colorVector{v[0] * labScale, v[1] * labScale, v[2] * labScale})
		}
		return colorVector{2 * v[0], 2 * v[1], 2 * v[2]}
	})
}

// compensateBlackPoint scales the output of toXYZ so that the device's darkest colour is black.
func compensateBlackPoint(channels int, toXYZ colorStage) colorStage {
	var darkest colorVector
	if channels == 4 {
		darkest = colorVector{1, 1, 1, 1}
	}
	const midGrey = 0.18
	black := min(toXYZ(darkest)[1], midGrey)
	return func(v colorVector) colorVector {
		v = toXYZ(v)
		return colorVector{(v[0] - black*d50X) / (1 - black), (v[1] - black) / (1 - black), (v[2] - black*d50Z) / (1 - black)}
	}
}

// labToXYZ converts a CIELAB colour whose channels are scaled to the range from 0 to 1 (annex A).
func labToXYZ(v colorVector) colorVector {
	cube := func(t float64) float64 {
		if t < 6.0/29 {
			return (t - 4.0/29) * 108 / 841
		}
		return t * t * t
	}
	y := (100*v[0] + 16) / 116
	return colorVector{d50X * cube(y+(255*v[1]-128)/500), cube(y), d50Z * cube(y-(255*v[2]-128)/200)}
}

// parseLegacyLUT parses the tables of a lut16Type or lut8Type (10.10, 10.11).
func parseLegacyLUT(t valueTable, channels int, gridPoints byte, inputEntries, outputEntries int) []colorStage {
	takeCurves := func(count, entries int) colorStage {
		if entries < 2 || len(t.data) < count*entries*t.width {
			return nil
		}
		curves := make([]toneCurve, count)
		for i := range curves {
			curves[i], t.data = valueTable{t.data[:entries*t.width], t.width}.interpolate, t.data[entries*t.width:]
		}
		return curveStage(curves)
	}
	input := takeCurves(channels, inputEntries)
	grid, length := parseGrid(t, bytes.Repeat([]byte{gridPoints}, channels))
	t.data = t.data[length:]
	return []colorStage{input, grid, takeCurves(3, outputEntries)}
}

// parseAToBLUT parses a lutAToBType (10.12).
func parseAToBLUT(b []byte, channels int) (stages []colorStage) {
	if g := followOffset(b, b[24:]); len(g) >= 20 {
		grid, _ := parseGrid(valueTable{g[20:], int(g[16])}, g[:channels])
		stages = append(stages, parseCurves(followOffset(b, b[28:]), channels), grid)
	}
	if m := followOffset(b, b[16:]); len(m) >= 48 {
		stages = append(stages, parseCurves(followOffset(b, b[20:]), 3), func(v colorVector) (out colorVector) {
			for i := range 3 {
				out[i] = clampUnit(fixedPoint(m, 3*i)*v[0] + fixedPoint(m, 3*i+1)*v[1] + fixedPoint(m, 3*i+2)*v[2] + fixedPoint(m, 9+i))
			}
			return out
		})
	}
	return append(stages, parseCurves(followOffset(b, b[12:]), 3))
}

// parseCurves parses consecutive curves, each of which is padded to a multiple of four bytes.
func parseCurves(b []byte, count int) colorStage {
	curves := make([]toneCurve, count)
	for i := range curves {
		var length int
		if curves[i], length = parseCurve(b); length == 0 {
			return nil
		}
		b = b[min((length+3)&^3, len(b)):]
	}
	return curveStage(curves)
}

func curveStage(curves []toneCurve) colorStage {
	return func(v colorVector) colorVector {
		for i, curve := range curves {
			v[i] = curve(v[i])
		}
		return v
	}
}

// colorGrid is a table with one dimension for each input channel and three values at each point.
type colorGrid struct {
	values  valueTable
	points  []byte // the number of points in each dimension
	strides [4]int
}

// parseGrid returns the stage for the grid at the start of t, and the grid's length in bytes.
func parseGrid(t valueTable, points []byte) (_ colorStage, length int) {
	g, count := &colorGrid{values: t, points: points}, 3
	for i, n := range slices.Backward(points) {
		if n < 2 || t.width != 1 && t.width != 2 || count*t.width > len(t.data)/int(n) {
			return nil, 0
		}
		g.strides[i], count = count, count*int(n)
	}
	return g.interpolate, count * t.width
}

// interpolate uses simplex interpolation. It walks from the lowest corner of the cell to the
// highest, along the dimension with the largest remaining fraction at each step.
func (g *colorGrid) interpolate(v colorVector) (out colorVector) {
	var fractions colorVector
	at, previous := 0, 1.0
	for i, n := range g.points {
		index, fraction := locate(v[i], int(n))
		at, fractions[i] = at+index*g.strides[i], fraction
	}
	for previous > 0 {
		largest := slices.Max(fractions[:])
		for c := range 3 {
			out[c] += (previous - largest) * g.values.at(at+c)
		}
		i := slices.Index(fractions[:], largest)
		at, previous, fractions[i] = at+g.strides[i], largest, 0
	}
	return out
}

package srgb

import "image/color"

// Model is a colour model, which defines the meaning of an image's channels.
type Model uint8

// The colour models.
const (
	YCbCr Model = iota
	Gray
	RGB
	CMYK         // 255 is full ink
	InvertedCMYK // 0 is full ink, as in Adobe's JPEG and PSD files
	YCCK         // C, M and Y are encoded as if they were R, G and B; K is inverted
	Lab          // CIELAB; 128 is zero in the channels a and b
)

// Channels returns the number of channels of the model.
func (m Model) Channels() int {
	switch m {
	case Gray:
		return 1
	case CMYK, InvertedCMYK, YCCK:
		return 4
	}
	return 3
}

// PixelFunc converts the channels of a pixel to red, green and blue.
type PixelFunc func([4]uint8) (r, g, b uint8)

// ToRGB returns the conversion to RGB for a model other than YCbCr and Gray. The result still has
// to pass through [ColorSpace.ConvertToSRGB], which applies the profile of an RGB image.
func (s ColorSpace) ToRGB() PixelFunc {
	switch s.Model {
	case RGB:
		return func(p [4]uint8) (r, g, b uint8) { return p[0], p[1], p[2] }
	case Lab:
		return newPixelFunc(labToXYZ)
	}
	fromCMYK := func(p [4]uint8) (r, g, b uint8) { return color.CMYKToRGB(p[0], p[1], p[2], p[3]) }
	if toXYZ := s.profile().lookupTransform(4); toXYZ != nil {
		fromCMYK = newPixelFunc(toXYZ)
	}
	return func(p [4]uint8) (r, g, b uint8) {
		switch s.Model {
		case InvertedCMYK:
			p = [4]uint8{^p[0], ^p[1], ^p[2], ^p[3]}
		case YCCK:
			p[0], p[1], p[2] = color.YCbCrToRGB(p[0], p[1], p[2])
			p[3] = ^p[3]
		}
		return fromCMYK(p)
	}
}

// newPixelFunc returns a conversion to sRGB by way of XYZ.
func newPixelFunc(toXYZ colorStage) PixelFunc {
	m, table := xyzToSRGB(), newEncodingTable(false)
	encode := func(v float32) uint8 { return table[clampIndex(v*linearLightLevelCount, len(table))] }
	return func(p [4]uint8) (_, _, _ uint8) {
		v := toXYZ(colorVector{float64(p[0]) / 255, float64(p[1]) / 255, float64(p[2]) / 255, float64(p[3]) / 255})
		r, g, b := m.mulVector(float32(v[0]), float32(v[1]), float32(v[2]))
		return encode(r), encode(g), encode(b)
	}
}

package srgb

import (
	"encoding/binary"
	"image"
	"image/color"
	"testing"
)

// buildICCProfile builds an ICC profile with the given colorants: X, Y and Z for each of red, green
// and blue.
func buildICCProfile(xyz ...float64) []byte {
	b := binary.BigEndian.AppendUint32(make([]byte, 128), 3)
	for i, name := range []string{"rXYZ", "gXYZ", "bXYZ"} {
		b, _ = binary.Append(append(b, name...), binary.BigEndian, []uint32{uint32(168 + 20*i), 20})
	}
	for i, v := range xyz {
		if i%3 == 0 {
			b = append(b, "XYZ \x00\x00\x00\x00"...)
		}
		b = binary.BigEndian.AppendUint32(b, uint32(int32(v*65536)))
	}
	return b
}

func displayP3Profile() []byte {
	return buildICCProfile(0.5151, 0.2412, -0.0011, 0.2920, 0.6922, 0.0419, 0.1571, 0.0666, 0.7841)
}

func convertToRGB(s ColorSpace, y, cb, cr uint8) [3]int {
	img := image.NewYCbCr(image.Rect(0, 0, 1, 1), image.YCbCrSubsampleRatio420)
	img.Y[0], img.Cb[0], img.Cr[0] = y, cb, cr
	s.ConvertToSRGB(img)
	r, g, b := color.YCbCrToRGB(img.Y[0], img.Cb[0], img.Cr[0])
	return [3]int{int(r), int(g), int(b)}
}

func TestConvertToSRGB_MatchesReferenceColors(t *testing.T) {
	for name, c := range map[string]struct {
		space ColorSpace
		from  [3]uint8
		want  [3]int
	}{
		"a JPEG":               {ColorSpace{}, [3]uint8{124, 86, 182}, [3]int{200, 100, 50}},
		"a profile of sRGB":    {ColorSpace{ICCProfile: buildICCProfile(0.4361, 0.2225, 0.0139, 0.3851, 0.7169, 0.0971, 0.1431, 0.0606, 0.7141)}, [3]uint8{124, 86, 182}, [3]int{200, 100, 50}},
		"a profile of P3":      {ColorSpace{ICCProfile: displayP3Profile()}, [3]uint8{124, 86, 182}, [3]int{215, 93, 31}},
		"P3 by its number":     {ColorSpace{Primaries: primariesP3}, [3]uint8{124, 86, 182}, [3]int{215, 93, 31}},
		"a film's red":         {ColorSpace{Matrix: matrix709, LimitedRange: true}, [3]uint8{63, 102, 240}, [3]int{255, 0, 0}},
		"a film's black":       {ColorSpace{LimitedRange: true}, [3]uint8{16, 128, 128}, [3]int{0, 0, 0}},
		"paper in HLG":         {ColorSpace{Transfer: transferHLG, Primaries: primaries2020}, [3]uint8{191, 128, 128}, [3]int{225, 225, 225}},
		"paper in PQ":          {ColorSpace{Transfer: transferPQ}, [3]uint8{148, 128, 128}, [3]int{225, 225, 225}},
		"the grey card in HLG": {ColorSpace{Transfer: transferHLG}, [3]uint8{97, 128, 128}, [3]int{100, 100, 100}},
		"the sun in PQ":        {ColorSpace{Transfer: transferPQ}, [3]uint8{255, 128, 128}, [3]int{252, 252, 252}},
	} {
		got := convertToRGB(c.space, c.from[0], c.from[1], c.from[2])
		for i, want := range c.want {
			if got[i] < want-2 || got[i] > want+2 {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
				break
			}
		}
	}
}

func FuzzProfile(f *testing.F) {
	f.Add(displayP3Profile())
	for _, profile := range cmykProfiles() {
		f.Add(profile)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		convertToRGB(ColorSpace{ICCProfile: b}, 200, 30, 250)
		ColorSpace{Model: CMYK, ICCProfile: b}.ToRGB()([4]uint8{0, 255, 30, 200})
	})
}

package srgb

import (
	"encoding/binary"
	"strings"
	"testing"
)

// cmykProfiles returns a profile for each type of lookup table. In all of them, paper is white,
// cyan ink has the CIELAB colour (60, -20, -30), and all other inks are black.
func cmykProfiles() map[string][]byte {
	const black = "\x00\x80\x80"
	grid := "\xff\x80\x80" + strings.Repeat(black, 7) + "\x99\x6c\x62" + strings.Repeat(black, 7)
	var wideGrid, ramp []byte
	for _, v := range []byte(grid) {
		wideGrid = append(wideGrid, v, 0)
	}
	for v := range 256 {
		ramp = append(ramp, byte(v))
	}
	zeros := func(n int) string { return strings.Repeat("\x00", n) }
	offsets, _ := binary.Append(nil, binary.BigEndian, []uint32{32, 0, 0, 80, 32})
	profiles := map[string][]byte{}
	for name, body := range map[string]string{
		"mft1": zeros(36) + strings.Repeat(string(ramp), 4) + grid + strings.Repeat(string(ramp), 3),
		"mft2": zeros(36) + "\x00\x02\x00\x02" + strings.Repeat("\x00\x00\xff\xff", 4) + string(wideGrid) + strings.Repeat("\x00\x00\xff\xff", 3),
		"mAB ": string(offsets) + strings.Repeat("curv"+zeros(8), 4) + "\x02\x02\x02\x02" + zeros(12) + "\x01" + zeros(3) + grid,
	} {
		profiles[name] = []byte(zeros(16) + "CMYKLab " + zeros(107) + "\x01A2B0\x00\x00\x00\x90" + zeros(4) + name + zeros(4) + "\x04\x03\x02\x00" + body)
	}
	return profiles
}

func TestToRGB_AppliesCMYKProfile(t *testing.T) {
	cyan := [3]int{55, 156, 197}
	for name, profile := range cmykProfiles() {
		for _, c := range []struct {
			model Model
			pixel [4]uint8
			want  [3]int
		}{
			{CMYK, [4]uint8{}, [3]int{255, 255, 255}},
			{CMYK, [4]uint8{0, 0, 0, 128}, [3]int{118, 118, 118}},
			{CMYK, [4]uint8{255, 0, 0, 0}, cyan},
			{InvertedCMYK, [4]uint8{0, 255, 255, 255}, cyan},
			{YCCK, [4]uint8{76, 85, 255, 255}, cyan},
			{Lab, [4]uint8{153, 108, 98}, cyan},
		} {
			r, g, b := ColorSpace{Model: c.model, ICCProfile: profile}.ToRGB()(c.pixel)
			for i, v := range []int{int(r), int(g), int(b)} {
				if max(v-c.want[i], c.want[i]-v) > 3 {
					t.Errorf("%s: %+v: got %d %d %d", name, c, r, g, b)
				}
			}
		}
	}
}

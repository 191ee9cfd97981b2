//go:build !nohevc

package downscale

import (
	"bytes"
	"errors"
	"testing"

	"redhen/appliance/media/heif"
	"redhen/appliance/media/heif/heiftest"
	"redhen/appliance/media/resample"
)

func TestAHEICIsSeenAsItIsMeant(t *testing.T) {
	turned := func(properties ...[]byte) heiftest.Still {
		return heiftest.Still{Width: 128, Height: 120, Properties: properties}
	}
	left := heiftest.Atom("irot", "\x01")
	for name, c := range map[string]struct {
		still heiftest.Still
		side  int
		want  string
	}{
		"one tile":            {turned(), 64, "64x60 rgbw"},
		"tiles, cut":          {heiftest.Still{Width: 191, Height: 255}, 400, "191x255 rrbb"},
		"turned":              {turned(left), 64, "60x64 gwrb"},
		"upside down":         {turned(heiftest.Atom("imir", "\x00")), 64, "64x60 bwrg"},
		"turned and mirrored": {turned(left, heiftest.Atom("imir", "\x01")), 64, "60x64 wgbr"},
		"an aperture":         {turned(heiftest.Atom("clap", []int32{100, 1, 40, 1, 0, 1, 35, 1})), 100, "100x40 bwbw"},
		"by its small copy":   {heiftest.Still{Width: 256, Height: 192, Small: true}, 140, "140x105 bbbb"},
		"too large for that":  {heiftest.Still{Width: 256, Height: 192, Small: true}, 160, "160x120 rgrg"},
	} {
		if got := corners(t, c.still.Bytes(), c.side); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAFilmIsItsFirstFrameUpright(t *testing.T) {
	if got, want := corners(t, []byte(heiftest.Film), 64), "32x64 brwg"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAGridIsNotLargerThanItsTiles(t *testing.T) {
	b := heiftest.Still{Width: 100, Height: 100}.Bytes()
	b = bytes.Replace(b, []byte("\x00\x00\x00d\x00\x00\x00d"), []byte("\x00\x00\x01d\x00\x00\x00d"), 1)
	if _, err := Picture(section(b), resample.Size{Width: 64, Height: 64}); !errors.Is(err, heif.ErrNone) {
		t.Error(err)
	}
}

func FuzzHEVC(f *testing.F) {
	f.Add(heiftest.Still{Width: 130, Height: 98, Small: true, Properties: [][]byte{heiftest.Atom("clap", []int32{101, 1, 77, 1, 1, 1, 1, 1})}}.Bytes(), uint8(200))
	f.Add(heiftest.Still{Width: 132, Height: 99, Small: true}.Bytes(), uint8(20))
	f.Add([]byte(heiftest.Film), uint8(30))
	f.Fuzz(func(t *testing.T, b []byte, side uint8) {
		Picture(section(b), resample.Size{Width: 1 + int(side), Height: 100, Crop: side&1 == 1}) // must return
	})
}

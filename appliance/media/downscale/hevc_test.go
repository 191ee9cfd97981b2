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

func TestThumbnail_AppliesHEICTransforms(t *testing.T) {
	withProperties := func(properties ...[]byte) heiftest.HEICImage {
		return heiftest.HEICImage{Width: 128, Height: 120, Properties: properties}
	}
	rotateLeft := heiftest.Atom("irot", "\x01")
	for name, c := range map[string]struct {
		image heiftest.HEICImage
		side  int
		want  string
	}{
		"one tile":            {withProperties(), 64, "64x60 rgbw"},
		"tiles, cut":          {heiftest.HEICImage{Width: 191, Height: 255}, 400, "191x255 rrbb"},
		"odd size, halved":    {heiftest.HEICImage{Width: 191, Height: 255}, 100, "75x100 rrbb"},
		"aperture, halved":    {withProperties(heiftest.Atom("clap", []int32{96, 1, 40, 1, 0, 1, 32, 1})), 48, "48x20 bwbw"},
		"turned":              {withProperties(rotateLeft), 64, "60x64 gwrb"},
		"upside down":         {withProperties(heiftest.Atom("imir", "\x00")), 64, "64x60 bwrg"},
		"turned and mirrored": {withProperties(rotateLeft, heiftest.Atom("imir", "\x01")), 64, "60x64 wgbr"},
		"an aperture":         {withProperties(heiftest.Atom("clap", []int32{100, 1, 40, 1, 0, 1, 35, 1})), 100, "100x40 bwbw"},
		"by its small copy":   {heiftest.HEICImage{Width: 256, Height: 192, WithThumbnail: true}, 140, "140x105 bbbb"},
		"too large for that":  {heiftest.HEICImage{Width: 256, Height: 192, WithThumbnail: true}, 160, "160x120 rgrg"},
	} {
		if got := describeCorners(t, c.image.Bytes(), c.side); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestThumbnail_UsesUprightFirstVideoFrame(t *testing.T) {
	if got, want := describeCorners(t, []byte(heiftest.SampleVideo), 64), "32x64 brwg"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestThumbnail_RejectsGridLargerThanTiles(t *testing.T) {
	b := heiftest.HEICImage{Width: 100, Height: 100}.Bytes()
	b = bytes.Replace(b, []byte("\x00\x00\x00d\x00\x00\x00d"), []byte("\x00\x00\x01d\x00\x00\x00d"), 1)
	if _, err := Thumbnail(newSectionReader(b), resample.Size{Width: 64, Height: 64}); !errors.Is(err, heif.ErrNoPicture) {
		t.Error(err)
	}
}

func FuzzHEVC(f *testing.F) {
	f.Add(heiftest.HEICImage{Width: 130, Height: 98, WithThumbnail: true, Properties: [][]byte{heiftest.Atom("clap", []int32{101, 1, 77, 1, 1, 1, 1, 1})}}.Bytes(), uint8(200))
	f.Add(heiftest.HEICImage{Width: 132, Height: 99, WithThumbnail: true}.Bytes(), uint8(20))
	f.Add([]byte(heiftest.SampleVideo), uint8(30))
	f.Fuzz(func(t *testing.T, b []byte, side uint8) {
		Thumbnail(newSectionReader(b), resample.Size{Width: 1 + int(side), Height: 100, CropToFill: side&1 == 1}) // must not panic or hang
	})
}

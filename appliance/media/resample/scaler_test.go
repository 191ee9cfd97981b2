package resample

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"testing"

	"redhen/appliance/media/srgb"
)

func newGrayImage(w, h int, at func(x, y int) uint8) *image.Gray {
	img := image.NewGray(image.Rect(0, 0, w, h))
	for i := range img.Pix {
		img.Pix[i] = at(i%w, i/w)
	}
	return img
}

func makeThumbnail(t *testing.T, img image.Image, orientation Orientation, size Size) image.Image {
	t.Helper()
	f := New(img.Bounds().Dx(), img.Bounds().Dy(), orientation, size)
	f.DrawImage(img)
	out, err := jpeg.Decode(bytes.NewReader(f.EncodeJPEG(srgb.ColorSpace{})))
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func grayAt(img image.Image, x, y int) int {
	return int(color.GrayModel.Convert(img.At(x, y)).(color.Gray).Y)
}

func TestScaler_FitsOrCropsWithoutEnlarging(t *testing.T) {
	for _, c := range []struct {
		w, h, orientation int
		size              Size
		want              image.Point
	}{
		{120, 90, 1, Size{40, 40, false}, image.Pt(40, 30)},
		{120, 90, 6, Size{40, 40, false}, image.Pt(30, 40)},
		{120, 90, 6, Size{40, 20, true}, image.Pt(40, 20)},
		{120, 90, 1, Size{400, 400, false}, image.Pt(120, 90)},
		{120, 90, 1, Size{400, 400, true}, image.Pt(90, 90)},
		{900, 1, 1, Size{30, 30, false}, image.Pt(30, 1)},
		{1, 1, 8, Size{4096, 1, true}, image.Pt(1, 1)},
	} {
		got := makeThumbnail(t, newGrayImage(c.w, c.h, func(int, int) uint8 { return 200 }), ExifOrientation(c.orientation), c.size)
		if last := grayAt(got, c.want.X-1, c.want.Y-1); got.Bounds().Size() != c.want || last != 200 {
			t.Errorf("%+v: got %v, ending in %d", c, got.Bounds(), last)
		}
	}
}

func TestScaler_AvoidsAliasing(t *testing.T) {
	got := makeThumbnail(t, newGrayImage(301, 40, func(x, _ int) uint8 { return uint8(x % 2 * 255) }), Orientation{}, Size{50, 50, false})
	for x := 1; x < 49; x++ {
		if v := grayAt(got, x, 3); v < 124 || v > 131 {
			t.Fatalf("%d at %d", v, x)
		}
	}
}

func TestOrientation_AppliesAndComposes(t *testing.T) {
	img := image.NewYCbCr(image.Rect(0, 0, 3, 2), image.YCbCrSubsampleRatio420)
	copy(img.Y, "abcdef")
	for i, want := range []string{"abcdef", "cbafed", "fedcba", "defabc", "adbecf", "daebfc", "fcebda", "cfbead"} {
		first := ExifOrientation(i + 1)
		if got := string(first.apply(img).Y); got != want {
			t.Errorf("orientation %d: got %s, want %s", i+1, got, want)
		}
		for j := range 8 {
			if second := ExifOrientation(j + 1); !bytes.Equal(first.Compose(second).apply(img).Y, second.apply(first.apply(img)).Y) {
				t.Errorf("%v and then %v", first, second)
			}
		}
	}
}

package jfif

import (
	"bytes"
	"image"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"testing"
)

// encodingError returns the mean absolute difference between the samples of img and of its JPEG.
func encodingError(t *testing.T, img *image.YCbCr, file []byte) (sum float64) {
	t.Helper()
	decoded, err := jpeg.Decode(bytes.NewReader(file))
	if err != nil || decoded.Bounds() != img.Rect {
		t.Fatalf("cannot decode an image of %v: %v", img.Rect, err)
	}
	distance := func(a, b uint8) float64 { return math.Abs(float64(a) - float64(b)) }
	for i := range img.Y {
		x, y := i%img.YStride, i/img.YStride
		got, want := decoded.(*image.YCbCr).YCbCrAt(x, y), img.YCbCrAt(x, y)
		sum += distance(got.Y, want.Y) + distance(got.Cb, want.Cb) + distance(got.Cr, want.Cr)
	}
	return sum / float64(3*len(img.Y))
}

func TestEncode_MatchesQualityAndSizeOfStandardLibrary(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, pattern := range []struct {
		name   string
		sample func(i int) byte
	}{
		{"noise", func(int) byte { return byte(random.Uint32()) }},
		{"gradient", func(i int) byte { return byte(i / 16) }},
		{"finest lines", func(i int) byte { return byte(i % 2 * 255) }},
		{"black and white blocks", func(i int) byte { return byte(i / 8 % 2 * 255) }},
	} {
		for _, size := range []image.Point{{1, 1}, {64, 48}, {259, 17}, {7, 300}} {
			img := image.NewYCbCr(image.Rectangle{Max: size}, image.YCbCrSubsampleRatio420)
			for _, plane := range [][]byte{img.Y, img.Cb, img.Cr} {
				for i := range plane {
					plane[i] = pattern.sample(i)
				}
			}
			for _, quality := range []int{10, 80, 100} {
				var standard bytes.Buffer
				jpeg.Encode(&standard, img, &jpeg.Options{Quality: quality})
				file := Encode(img, quality)
				got, want := encodingError(t, img, file), encodingError(t, img, standard.Bytes())
				if got > 1.02*want+0.1 || len(file) > standard.Len()*102/100 {
					t.Errorf("%s, %v, quality %d: error %.2f in %d bytes, want %.2f in %d", pattern.name, size, quality, got, len(file), want, standard.Len())
				}
			}
		}
	}
}

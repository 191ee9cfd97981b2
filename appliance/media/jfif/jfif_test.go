package jfif

import (
	"bytes"
	"errors"
	"image"
	"image/jpeg"
	"math"
	"os"
	"path/filepath"
	"testing"
)

// loadSamples returns the test images that ../hevc/testdata/make.sh generated, by file name.
func loadSamples(t testing.TB) map[string][]byte {
	t.Helper()
	paths, _ := filepath.Glob("testdata/*.jpg")
	if len(paths) == 0 {
		t.Fatal("no pictures")
	}
	all := map[string][]byte{}
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		all[filepath.Base(path)] = b
	}
	return all
}

// decodePlanes decodes b and returns the rows of each plane and the distance in pixels between two
// Y samples.
func decodePlanes(b []byte, scale float64, memory int) (planes [4][][]byte, step int, err error) {
	p, err := Open(bytes.NewReader(b))
	if err != nil {
		return planes, 0, err
	}
	err = p.Decode(scale, memory, func(i int, stepX, _ float64) func([]byte) {
		if i == 0 {
			step = int(stepX)
		}
		return func(row []byte) { planes[i] = append(planes[i], bytes.Clone(row)) }
	})
	return planes, step, err
}

// meanAbsError returns the mean absolute difference between rows and a reference plane that is
// downscaled by averaging step*step samples. It compares an area of 5x3 blocks.
func meanAbsError(rows [][]byte, step int, pix []byte, stride int) (sum float64) {
	for y := range 24 / step {
		for x := range 40 / step {
			mean := 0.0
			for i := range step * step {
				mean += float64(pix[(y*step+i/step)*stride+x*step+i%step]) / float64(step*step)
			}
			sum += math.Abs(mean - float64(rows[y][x]))
		}
	}
	return sum / float64(24/step*40/step)
}

func TestDecode_MatchesStandardLibraryAtEveryScale(t *testing.T) {
	for name, b := range loadSamples(t) {
		img, err := jpeg.Decode(bytes.NewReader(b))
		if err != nil {
			t.Fatal(name, err)
		}
		var want [][]byte
		var strides []int
		switch img := img.(type) {
		case *image.Gray:
			want, strides = [][]byte{img.Pix}, []int{img.Stride}
		case *image.YCbCr:
			want, strides = [][]byte{img.Y, img.Cb, img.Cr}, []int{img.YStride, img.CStride, img.CStride}
		}
		for step, limit := range map[int]float64{1: 0.1, 2: 4, 4: 4, 8: 0.6} { // the error limit is higher at 1/2 and 1/4 size, where the DCT filters fine lines more sharply than the reference's averaging
			got, gotStep, err := decodePlanes(b, 1/float64(step), 1<<20)
			if err != nil || gotStep != step {
				t.Fatalf("%s by %d: by %d, %v", name, step, gotStep, err)
			}
			for i := range want {
				if d := meanAbsError(got[i], step, want[i], strides[i]); d > limit {
					t.Errorf("%s by %d: plane %d is off by %.2f", name, step, i, d)
				}
			}
		}
	}
}

func TestDecode_MemoryLimitShrinksProgressiveImage(t *testing.T) {
	b := loadSamples(t)["progressive.jpg"] // the image has 144 blocks of 8x8 samples, which the memory limits below are based on
	for memory, want := range map[int]int{144 * 136: 1, 144*136 - 1: 2, 144 * 16: 4, 144 * 2: 8} {
		if _, got, err := decodePlanes(b, 1, memory); got != want || err != nil {
			t.Errorf("in %d bytes: by %d, want %d; %v", memory, got, want, err)
		}
	}
	if _, _, err := decodePlanes(b, 1, 200); !errors.Is(err, ErrTooLarge) {
		t.Error(err)
	}
}

func TestDecode_RejectsTruncatedImage(t *testing.T) {
	for name, b := range loadSamples(t) {
		if _, _, err := decodePlanes(b[:len(b)-40], 1, 1<<20); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v", name, err)
		}
		if _, _, err := decodePlanes(b[:len(b)-2], 1, 1<<20); err != nil {
			t.Errorf("%s without its last marker: %v", name, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, b := range loadSamples(f) {
		f.Add(b, uint8(len(b)))
	}
	f.Fuzz(func(t *testing.T, b []byte, scale uint8) {
		decodePlanes(b, float64(scale)/255, 1<<16) // must not hang or panic
	})
}

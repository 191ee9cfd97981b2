//go:build night

package clients

import (
	"encoding/binary"
	"fmt"
	"image"
	"image/jpeg"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"redhen/provision/testtier"
)

// writeHEICPhotos writes n HEIC photos into dir. They are based on the given number of distinct
// images, which libheif's heif-enc encodes. No two files have the same bytes.
func writeHEICPhotos(t testing.TB, dir string, n, distinct, width, height int) {
	t.Helper()
	testtier.RequireTool(t, "heif-enc")
	for first := range distinct {
		b, err := encodeHEIC(t.TempDir(), noisyImage(first, width, height))
		for i := first; i < n && err == nil; i += distinct {
			unique := binary.BigEndian.AppendUint32(append(b[:len(b):len(b)], "\x00\x00\x00\x0cfree"...), uint32(i))
			err = os.WriteFile(filepath.Join(dir, fmt.Sprintf("IMG_%d%02d%02d_120000_%d.HEIC", 2010+i%15, 1+i%12, 1+i%28, i)), unique, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// noisyImage returns an image with enough noise to make its file as large as a phone's photo.
func noisyImage(seed, width, height int) image.Image {
	p, grain := image.NewYCbCr(image.Rect(0, 0, width, height), image.YCbCrSubsampleRatio420), rand.New(rand.NewPCG(uint64(seed), 0))
	for i := range p.Y {
		p.Y[i] = byte(40 + 150*i/len(p.Y) + grain.IntN(12))
	}
	for i := range p.Cb {
		p.Cb[i], p.Cr[i] = byte(90+seed*7%80), byte(100+60*(i%p.CStride)/p.CStride)
	}
	return p
}

func encodeHEIC(dir string, p image.Image) ([]byte, error) {
	in, out := filepath.Join(dir, "in.jpg"), filepath.Join(dir, "out.heic")
	f, err := os.Create(in)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if err := jpeg.Encode(f, p, &jpeg.Options{Quality: 95}); err != nil {
		return nil, err
	}
	if output, err := exec.Command("heif-enc", "-q", "50", "-t", "320", "-p", "preset=ultrafast", "-o", out, in).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("heif-enc: %w: %s", err, output)
	}
	return os.ReadFile(out)
}

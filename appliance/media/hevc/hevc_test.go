//go:build !race || long

package hevc

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func splitNALUnits(stream []byte) [][]byte { return bytes.Split(stream, []byte{0, 0, 1}) }

// frameMD5 returns the checksum that FFmpeg's md5 output format gives for the frame.
func frameMD5(p *Picture) string {
	var raw []byte
	for _, plane := range p.Planes {
		for y := range plane.Height {
			for _, v := range plane.Pix[y*plane.Stride:][:plane.Width] {
				if raw = append(raw, byte(v)); plane.BitDepth > 8 {
					raw = append(raw, byte(v>>8))
				}
			}
		}
	}
	return fmt.Sprintf("%x", md5.Sum(raw))
}

// loadTestStreams returns the streams that testdata/make.sh generated, by file name. Set
// REDHEN_HEVC to read the streams from another folder.
func loadTestStreams(t testing.TB) map[string][]byte {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(cmp.Or(os.Getenv("REDHEN_HEVC"), "testdata"), "*.265"))
	if len(paths) == 0 {
		t.Fatal("no streams")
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

// The file name of each stream contains a prefix of the checksum of FFmpeg's decoded frame, which
// the decoder must reproduce.
func TestDecode_MatchesFFmpeg(t *testing.T) {
	for name, b := range loadTestStreams(t) {
		p, err := Decode(splitNALUnits(b), 1<<28)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got := frameMD5(p)[:8]; !strings.Contains(name, got) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestDecodeForDownscaling_StaysCloseToExactPicture(t *testing.T) {
	unfilteredCount := 0
	for name, b := range loadTestStreams(t) {
		exact, errExact := Decode(splitNALUnits(b), 1<<28)
		fast, errFast := DecodeForDownscaling(splitNALUnits(b), 1<<28)
		if err := errors.Join(errExact, errFast); err != nil {
			t.Fatal(name, err)
		}
		luma, sum := exact.Planes[0], 0
		for i, v := range luma.Pix {
			sum += abs(int(v) - int(fast.Planes[0].Pix[i]))
		}
		if mean := float64(sum>>(luma.BitDepth-8)) / float64(len(luma.Pix)); mean > 1 {
			t.Errorf("%s differs by %.2f of 255 levels", name, mean)
		}
		unfilteredCount += boolToInt(sum > 0)
	}
	if unfilteredCount == 0 {
		t.Error("the filters were never skipped")
	}
}

func TestDecode_RejectsTruncatedAndOversizedStreams(t *testing.T) {
	for name, b := range loadTestStreams(t) {
		if _, err := Decode(splitNALUnits(b[:len(b)*3/4]), 1<<28); !errors.Is(err, ErrMalformed) {
			t.Errorf("most of %s: %v", name, err)
		}
		if _, err := Decode(splitNALUnits(b), 1000); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s in no memory: %v", name, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, b := range loadTestStreams(f) {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if p, err := Decode(splitNALUnits(b), 1<<18); err == nil {
			frameMD5(p) // panics if a row is missing
		}
	})
}

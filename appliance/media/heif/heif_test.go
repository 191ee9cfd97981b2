package heif

import (
	"bytes"
	"errors"
	"image"
	"io"
	"testing"

	"redhen/appliance/media/heif/heiftest"
	"redhen/appliance/media/resample"
)

func open(b []byte) (*Picture, error) {
	return Open(io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b))))
}

func photo() []byte {
	return heiftest.Still{Width: 300, Height: 200, Small: true, Properties: [][]byte{
		heiftest.Atom("colr", "nclx", []uint16{9, 18, 1}, "\x00"),
		heiftest.Atom("clap", []int32{100, 1, 60, 1, -20, 2, 5, 1}),
		heiftest.Atom("irot", "\x03"),
	}}.Bytes()
}

func TestAPhotoIsAGridWithASmallCopy(t *testing.T) {
	p, err := open(photo())
	if err != nil {
		t.Fatal(err)
	}
	if p.Columns != 3 || len(p.Tiles) != 6 || len(p.Small) != 1 || p.Shown != image.Rect(90, 75, 190, 135) || p.Turn != resample.Exif(6) {
		t.Errorf("got %+v", p)
	}
	if c := p.Colours; !p.Signalled || c.Primaries != 9 || c.Transfer != 18 || c.Matrix != 1 || !c.Limited {
		t.Errorf("got %+v", c)
	}
	if units, err := p.Tiles[5].Units(); len(units) != 4 {
		t.Errorf("%d units, %v", len(units), err)
	}
}

func TestAFilmHasItsFirstFrame(t *testing.T) {
	p, err := open([]byte(heiftest.Film))
	if err != nil || p.Shown != image.Rect(0, 0, 64, 32) || p.Turn != resample.Exif(6) {
		t.Errorf("got %+v, %v", p, err)
	}
}

func TestOtherCodingsAndHalfFilesHaveNone(t *testing.T) {
	for _, b := range [][]byte{photo(), []byte(heiftest.Film)} {
		for _, bad := range [][]byte{nil, b[:len(b)-20], bytes.ReplaceAll(b, []byte("hvc1"), []byte("avc1"))} {
			if _, err := open(bad); !errors.Is(err, ErrNone) {
				t.Errorf("%d of %d bytes: %v", len(bad), len(b), err)
			}
		}
	}
}

func FuzzOpen(f *testing.F) {
	f.Add(photo())
	f.Add([]byte(heiftest.Film))
	f.Fuzz(func(t *testing.T, b []byte) {
		main, err := open(b)
		if err != nil {
			return
		}
		for _, p := range append(main.Small, main) {
			if p.Shown.Empty() || len(p.Tiles) == 0 || len(p.Tiles)%p.Columns != 0 {
				t.Fatalf("got %+v", p)
			}
			p.Tiles[0].Units() // must return
		}
	})
}

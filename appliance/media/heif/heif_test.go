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

func openBytes(b []byte) (*Picture, error) {
	return Open(io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b))))
}

func sampleHEIC() []byte {
	return heiftest.HEICImage{Width: 300, Height: 200, WithThumbnail: true, Properties: [][]byte{
		heiftest.Atom("colr", "nclx", []uint16{9, 18, 1}, "\x00"),
		heiftest.Atom("clap", []int32{100, 1, 60, 1, -20, 2, 5, 1}),
		heiftest.Atom("irot", "\x03"),
	}}.Bytes()
}

func TestOpen_GridWithThumbnail(t *testing.T) {
	p, err := openBytes(sampleHEIC())
	if err != nil {
		t.Fatal(err)
	}
	if p.TileColumns != 3 || len(p.Tiles) != 6 || len(p.Thumbnails) != 1 || p.VisibleRect != image.Rect(90, 75, 190, 135) || p.Orientation != resample.ExifOrientation(6) {
		t.Errorf("got %+v", p)
	}
	if c := p.ColourSpace; !p.HasColourParams || c.Primaries != 9 || c.Transfer != 18 || c.Matrix != 1 || !c.LimitedRange {
		t.Errorf("got %+v", c)
	}
	if units, err := p.Tiles[5].ReadNALUnits(); len(units) != 4 {
		t.Errorf("%d units, %v", len(units), err)
	}
}

func TestOpen_FirstVideoFrame(t *testing.T) {
	p, err := openBytes([]byte(heiftest.SampleVideo))
	if err != nil || p.VisibleRect != image.Rect(0, 0, 64, 32) || p.Orientation != resample.ExifOrientation(6) {
		t.Errorf("got %+v, %v", p, err)
	}
}

func TestOpen_RejectsOtherCodecsAndTruncatedFiles(t *testing.T) {
	for _, b := range [][]byte{sampleHEIC(), []byte(heiftest.SampleVideo)} {
		for _, bad := range [][]byte{nil, b[:len(b)-20], bytes.ReplaceAll(b, []byte("hvc1"), []byte("avc1"))} {
			if _, err := openBytes(bad); !errors.Is(err, ErrNoPicture) {
				t.Errorf("%d of %d bytes: %v", len(bad), len(b), err)
			}
		}
	}
}

func TestOpen_ParsesOnlyFirstMetaAtom(t *testing.T) {
	file := sampleHEIC()
	copy(file[4:], "meta") // turn the ftyp atom into a meta atom, so that all offsets stay valid
	if _, err := openBytes(file); !errors.Is(err, ErrNoPicture) {
		t.Errorf("got %v, want ErrNoPicture", err)
	}
}

func TestParseProperties_LimitsPropertiesPerItem(t *testing.T) {
	const itemID, count = 1, 255
	iprp := append(heiftest.Atom("ipco", heiftest.Atom("free")),
		heiftest.Atom("ipma", []uint32{0, 1}, uint16(itemID), uint8(count), bytes.Repeat([]byte{1}, count))...)
	all := itemTable{}
	all.parseProperties(io.NewSectionReader(bytes.NewReader(iprp), 0, int64(len(iprp))))
	if got := len(all[itemID].properties); got != maxPropertiesPerItem {
		t.Errorf("got %d properties, want %d", got, maxPropertiesPerItem)
	}
}

func FuzzOpen(f *testing.F) {
	f.Add(sampleHEIC())
	f.Add([]byte(heiftest.SampleVideo))
	f.Fuzz(func(t *testing.T, b []byte) {
		main, err := openBytes(b)
		if err != nil {
			return
		}
		for _, p := range append(main.Thumbnails, main) {
			if p.VisibleRect.Empty() || len(p.Tiles) == 0 || len(p.Tiles)%p.TileColumns != 0 {
				t.Fatalf("got %+v", p)
			}
			p.Tiles[0].ReadNALUnits() // must not panic or hang
		}
	})
}

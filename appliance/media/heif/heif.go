// Package heif finds the coded pictures in a HEIC (ISO 23008-12) and the first frame in a
// film of HEVC (MP4, QuickTime). It reads only the parts of a file that say where they are,
// and decodes nothing.
package heif

import (
	"errors"
	"fmt"
	"image"
	"io"

	"redhen/appliance/media/resample"
	"redhen/appliance/media/srgb"
)

// ErrNone says that a file is broken, or has no picture in HEVC.
var ErrNone = errors.New("heif: no picture")

const (
	maxSide = 1 << 16
	maxMeta = 2 << 20  // bytes that describe the pictures of a file
	maxTile = 32 << 20 // bytes of a coded picture
)

// Picture is a grid of tiles of one size, most often of one.
type Picture struct {
	// Shown is the part of the grid that is the picture. It is not empty.
	Shown image.Rectangle
	Turn  resample.Turn
	// Colours is what the file says of them. Unless Signalled, only its Profile counts, and the tiles tell the rest.
	Colours   srgb.Space
	Signalled bool
	// Tiles are in whole rows of Columns.
	Tiles   []Tile
	Columns int
	// Small are small copies of it.
	Small []*Picture
}

// Tile is one coded picture.
type Tile struct {
	config []byte // hvcC
	parts  []*io.SectionReader
}

// Open returns the main picture of a HEIC, or the first frame of a film.
func Open(file *io.SectionReader) (*Picture, error) {
	for name, body := range atoms(file) {
		switch name {
		case "meta":
			if p, err := still(file, read(body, maxMeta)); err == nil {
				return p, nil
			}
		case "moov":
			return film(file, body)
		}
	}
	return nil, ErrNone
}

// Bytes is how many the tile has in its file.
func (t Tile) Bytes() (n int64) {
	for _, part := range t.parts {
		n += min(part.Size(), maxTile+1)
	}
	return n
}

// Units reads the NAL units of a tile, its parameter sets first (ISO 14496-15, 8.3).
func (t Tile) Units() (units [][]byte, err error) {
	if t.Bytes() > maxTile {
		return nil, fmt.Errorf("%w: a tile of over %d MB", ErrNone, maxTile>>20)
	}
	data := make([]byte, t.Bytes())
	rest := data
	for _, part := range t.parts {
		if n, err := part.ReadAt(rest[:part.Size()], 0); int64(n) < part.Size() {
			return nil, fmt.Errorf("read a tile: %w", err)
		}
		rest = rest[part.Size():]
	}
	f := &fields{b: t.config}
	f.take(21)
	lengthBytes := 1 + f.number(1)&3
	for range f.number(1) {
		f.take(1)
		for n := f.number(2); n > 0 && !f.short; n-- {
			units = append(units, f.take(f.number(2)))
		}
	}
	for f.b = data; len(f.b) > 0 && len(units) < maxAtoms; {
		units = append(units, f.take(f.number(lengthBytes)))
	}
	if f.short {
		return nil, fmt.Errorf("%w: a tile is cut off", ErrNone)
	}
	return units, nil
}

// colours reads a colr.
func (p *Picture) colours(f *fields) {
	switch kind := string(f.take(4)); kind {
	case "nclx", "nclc":
		p.Colours.Primaries, p.Colours.Transfer, p.Colours.Matrix = f.number(2), f.number(2), f.number(2)
		p.Colours.Limited, p.Signalled = kind == "nclc" || f.number(1) < 0x80, true
	case "prof", "rICC":
		p.Colours.Profile = f.b
	}
}

// checked refuses a picture that cannot be.
func (p *Picture) checked() (*Picture, error) {
	if p.Shown.Empty() || !p.Shown.In(image.Rect(0, 0, maxSide, maxSide)) {
		return nil, fmt.Errorf("%w: its size is %v", ErrNone, p.Shown)
	}
	return p, nil
}

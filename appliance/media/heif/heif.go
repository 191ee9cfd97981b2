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

// ErrNoPicture says that a file is broken, or has no picture in HEVC.
var ErrNoPicture = errors.New("heif: no picture")

const (
	maxDimension     = 1 << 16
	maxMetadataBytes = 2 << 20  // bytes that describe the pictures of a file
	maxTileBytes     = 32 << 20 // bytes of a coded picture
)

// Picture is a grid of tiles of one size, most often of one.
type Picture struct {
	// Crop is the part of the grid that is the picture. It is not empty.
	Crop        image.Rectangle
	Orientation resample.Orientation
	// ColourSpace is what the file says of them. Unless Signalled, only its Profile counts, and the tiles tell the rest.
	ColourSpace     srgb.ColorSpace
	HasColourParams bool
	// Tiles are in whole rows of Columns.
	Tiles   []Tile
	Columns int
	// Thumbnails are small copies of it.
	Thumbnails []*Picture
}

// Tile is one coded picture.
type Tile struct {
	decoderConfig []byte // hvcC
	extents       []*io.SectionReader
}

// Open returns the main picture of a HEIC, or the first frame of a film.
func Open(file *io.SectionReader) (*Picture, error) {
	for name, body := range iterateAtoms(file) {
		switch name {
		case "meta":
			if p, err := parseStillImage(file, readPayload(body, maxMetadataBytes)); err == nil {
				return p, nil
			}
		case "moov":
			return parseVideo(file, body)
		}
	}
	return nil, ErrNoPicture
}

// Size is how many the tile has in its file.
func (t Tile) Size() (n int64) {
	for _, extent := range t.extents {
		n += min(extent.Size(), maxTileBytes+1)
	}
	return n
}

// ReadNALUnits reads the NAL units of a tile, its parameter sets first (ISO 14496-15, 8.3).
func (t Tile) ReadNALUnits() (units [][]byte, err error) {
	if t.Size() > maxTileBytes {
		return nil, fmt.Errorf("%w: a tile of over %d MB", ErrNoPicture, maxTileBytes>>20)
	}
	data := make([]byte, t.Size())
	rest := data
	for _, extent := range t.extents {
		if n, err := extent.ReadAt(rest[:extent.Size()], 0); int64(n) < extent.Size() {
			return nil, fmt.Errorf("read a tile: %w", err)
		}
		rest = rest[extent.Size():]
	}
	f := &fieldReader{data: t.decoderConfig}
	f.readBytes(21)
	lengthBytes := 1 + f.readInt(1)&3
	for range f.readInt(1) {
		f.readBytes(1)
		for n := f.readInt(2); n > 0 && !f.truncated; n-- {
			units = append(units, f.readBytes(f.readInt(2)))
		}
	}
	for f.data = data; len(f.data) > 0 && len(units) < maxAtoms; {
		units = append(units, f.readBytes(f.readInt(lengthBytes)))
	}
	if f.truncated {
		return nil, fmt.Errorf("%w: a tile is cut off", ErrNoPicture)
	}
	return units, nil
}

// parseColourInfo reads a colr.
func (p *Picture) parseColourInfo(f *fieldReader) {
	switch kind := string(f.readBytes(4)); kind {
	case "nclx", "nclc":
		p.ColourSpace.Primaries, p.ColourSpace.Transfer, p.ColourSpace.Matrix = f.readInt(2), f.readInt(2), f.readInt(2)
		p.ColourSpace.LimitedRange, p.HasColourParams = kind == "nclc" || f.readInt(1) < 0x80, true
	case "prof", "rICC":
		p.ColourSpace.ICCProfile = f.data
	}
}

// validate refuses a picture that cannot be.
func (p *Picture) validate() (*Picture, error) {
	if p.Crop.Empty() || !p.Crop.In(image.Rect(0, 0, maxDimension, maxDimension)) {
		return nil, fmt.Errorf("%w: its size is %v", ErrNoPicture, p.Crop)
	}
	return p, nil
}

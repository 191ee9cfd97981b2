// Package heif locates the coded pictures in a HEIC image (ISO 23008-12) and the first frame of an
// HEVC video (MP4 or QuickTime). It reads only the metadata that says where they are, and does not
// decode them.
package heif

import (
	"errors"
	"fmt"
	"image"
	"io"

	"redhen/appliance/media/isobmff"
	"redhen/appliance/media/resample"
	"redhen/appliance/media/srgb"
)

// ErrNoPicture is returned if a file is malformed or contains no HEVC picture.
var ErrNoPicture = errors.New("heif: no picture")

const (
	maxDimension     = 1 << 16
	maxMetadataBytes = 2 << 20  // the maximum size of a file's metadata
	maxTileBytes     = 32 << 20 // the maximum size of one HEVC-coded tile
)

// Picture is a grid of tiles of equal size. Most pictures have a single tile.
type Picture struct {
	// VisibleRect is the part of the grid that is visible. It is never empty.
	VisibleRect image.Rectangle
	Orientation resample.Orientation
	// ColourSpace is the colour space that the container specifies. Unless HasColourParams is set,
	// only its ICC profile is valid, and the other parameters come from the coded tiles.
	ColourSpace     srgb.ColorSpace
	HasColourParams bool
	// Tiles lists the tiles in row-major order. Its length is a multiple of TileColumns.
	Tiles       []Tile
	TileColumns int
	// Thumbnails lists the embedded thumbnails of the picture.
	Thumbnails []*Picture
}

// Tile is one coded HEVC picture.
type Tile struct {
	decoderConfig []byte // the HEVC decoder configuration, which is the payload of the hvcC atom
	extents       []*io.SectionReader
}

// Open returns the primary picture of a HEIC image, or the first frame of a video.
func Open(file *io.SectionReader) (*Picture, error) {
	seenMeta := false
	for name, body := range iterateAtoms(file) {
		switch {
		case name == "meta" && !seenMeta: // a valid file has only one, and each is costly to parse
			seenMeta = true
			if p, err := parseStillImage(file, readPayload(body, maxMetadataBytes)); err == nil {
				return p, nil
			}
		case name == "moov":
			return parseVideo(file, body)
		}
	}
	return nil, ErrNoPicture
}

// Size returns the number of bytes that the tile occupies in its file.
func (t Tile) Size() (n int64) {
	for _, extent := range t.extents {
		n += min(extent.Size(), maxTileBytes+1)
	}
	return n
}

// ReadNALUnits reads the NAL units of the tile, with the parameter sets first (ISO 14496-15, 8.3).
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
	f := isobmff.NewFields(t.decoderConfig, isobmff.MaskOverflow)
	f.Bytes(21)
	lengthBytes := 1 + f.Int(1)&3
	for range f.Int(1) {
		f.Bytes(1)
		for n := f.Int(2); n > 0 && !f.Truncated; n-- {
			units = append(units, f.Bytes(f.Int(2)))
		}
	}
	for f.Unread = data; len(f.Unread) > 0 && len(units) < maxAtoms; {
		units = append(units, f.Bytes(f.Int(lengthBytes)))
	}
	if f.Truncated {
		return nil, fmt.Errorf("%w: a tile is truncated", ErrNoPicture)
	}
	return units, nil
}

// parseColourInfo parses the colour space from the payload of a colr atom and stores it in p.
func (p *Picture) parseColourInfo(f *isobmff.Fields) {
	switch kind := string(f.Bytes(4)); kind {
	case "nclx", "nclc":
		p.ColourSpace.Primaries, p.ColourSpace.Transfer, p.ColourSpace.Matrix = f.Int(2), f.Int(2), f.Int(2)
		p.ColourSpace.LimitedRange, p.HasColourParams = kind == "nclc" || f.Int(1) < 0x80, true
	case "prof", "rICC":
		p.ColourSpace.ICCProfile = f.Unread
	}
}

// validate returns p, or an error if its dimensions are empty or too large.
func (p *Picture) validate() (*Picture, error) {
	if p.VisibleRect.Empty() || !p.VisibleRect.In(image.Rect(0, 0, maxDimension, maxDimension)) {
		return nil, fmt.Errorf("%w: its size is %v", ErrNoPicture, p.VisibleRect)
	}
	return p, nil
}

//go:build !nohevc

package downscale

import (
	"errors"
	"fmt"
	"image"
	"io"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/media/heif"
	"redhen/appliance/media/hevc"
	"redhen/appliance/media/resample"
	"redhen/appliance/media/srgb"
)

// SupportsHEVC reports whether this build decodes HEIC images and HEVC videos.
const SupportsHEVC = true

const maxDecodeWorkers = 3

// thumbnailFromHEVC returns a thumbnail of a HEIC image or of the first frame of an HEVC video. It
// decodes an embedded thumbnail instead if one is large enough.
func thumbnailFromHEVC(file *io.SectionReader, size resample.Size) ([]byte, error) {
	p, err := heif.Open(file)
	if err != nil {
		return nil, err
	}
	f := resample.New(p.VisibleRect.Dx(), p.VisibleRect.Dy(), p.Orientation, size)
	slices.SortFunc(p.Thumbnails, func(a, b *heif.Picture) int { return a.VisibleRect.Dx() - b.VisibleRect.Dx() })
	for _, thumb := range p.Thumbnails {
		if thumb.Orientation == p.Orientation && isUsableThumbnail(thumb.VisibleRect.Size(), p.VisibleRect.Size(), f) {
			if b, err := thumbnailFromTiles(thumb, p, size); err == nil {
				return b, nil
			}
		}
	}
	b, err := thumbnailFromTiles(p, p, size)
	if n := len(p.Thumbnails); n > 0 && (errors.Is(err, hevc.ErrTooLarge) || errors.Is(err, hevc.ErrUnsupported)) {
		return thumbnailFromTiles(p.Thumbnails[n-1], p.Thumbnails[n-1], size) // a thumbnail that is too small is better than none
	}
	return b, err
}

// thumbnailFromTiles returns a thumbnail of the image primary by decoding p, which is either
// primary itself or one of its embedded thumbnails. It keeps only one row of tiles in memory.
func thumbnailFromTiles(p, primary *heif.Picture, size resample.Size) ([]byte, error) {
	f := resample.New(primary.VisibleRect.Dx(), primary.VisibleRect.Dy(), primary.Orientation, size)
	decode := hevc.Decode
	shrinksByHalf := f.ScaleFactor()*float64(primary.VisibleRect.Dx()) <= float64(p.VisibleRect.Dx())/2
	if shrinksByHalf {
		decode = hevc.DecodeForDownscaling
	}
	var m *tileStitcher
	for row := range slices.Chunk(p.Tiles, p.TileColumns) {
		tiles, err := decodeTileRow(row, decode)
		if err != nil {
			return nil, err
		}
		if m == nil {
			m = newTileStitcher(f, p, primary.VisibleRect.Size(), tiles[0], shrinksByHalf)
		}
		if err := m.addTileRow(tiles); err != nil {
			return nil, err
		}
	}
	colours := p.ColourSpace
	if s := m.colourInfo; !p.HasColourParams {
		colours = srgb.ColorSpace{Primaries: s.Primaries, Transfer: s.Transfer, Matrix: s.Matrix, LimitedRange: !s.FullRange, ICCProfile: p.ColourSpace.ICCProfile}
	}
	if colours.ICCProfile == nil {
		colours.ICCProfile = primary.ColourSpace.ICCProfile
	}
	if len(m.planeLayouts) == 1 {
		colours.Model = srgb.Gray
	}
	return f.EncodeJPEG(colours), nil
}

// decodeTileRow decodes a row of tiles in parallel. It leaves one CPU core free for the rest of the
// box.
func decodeTileRow(row []heif.Tile, decode func([][]byte, int) (*hevc.Picture, error)) ([]*hevc.Picture, error) {
	var g errgroup.Group
	g.SetLimit(min(max(runtime.GOMAXPROCS(0)-1, 1), maxDecodeWorkers))
	tiles := make([]*hevc.Picture, len(row))
	for i, t := range row {
		units, err := t.ReadNALUnits()
		if err != nil {
			return nil, errors.Join(err, g.Wait())
		}
		g.Go(func() (err error) {
			tiles[i], err = decode(units, maxDecoderBytes/len(row))
			return err
		})
	}
	return tiles, g.Wait()
}

// tileStitcher joins decoded tiles into rows of 8-bit samples and feeds them to a
// [resample.Scaler].
type tileStitcher struct {
	crop         image.Rectangle
	gridBounds   image.Rectangle // the area that all tiles cover together
	planeLayouts []hevc.Plane    // the size and subsampling of each colour plane, the same for all tiles
	colourInfo   hevc.ColourInfo
	planeScalers []*resample.PlaneScaler
	nextTileRow  int // the index of the next row of tiles
	binShift     int // 1 if each 2x2 samples are averaged first, which saves most of the resampling; else 0
}

func newTileStitcher(f *resample.Scaler, p *heif.Picture, fullSize image.Point, first *hevc.Picture, shrinksByHalf bool) *tileStitcher {
	m := &tileStitcher{crop: p.VisibleRect, colourInfo: first.ColourInfo}
	m.gridBounds.Max = image.Pt(p.TileColumns*first.Planes[0].Width, len(p.Tiles)/p.TileColumns*first.Planes[0].Height)
	tile := first.Planes[0]
	if shrinksByHalf && (tile.Width|tile.Height|m.crop.Min.X|m.crop.Min.Y)%4 == 0 { // no 2x2 chroma samples may straddle an edge
		m.binShift = 1
	}
	for i, plane := range first.Planes {
		plane.Pix = nil
		m.planeLayouts = append(m.planeLayouts, plane)
		stepX, stepY := float64(fullSize.X<<plane.SubsampleShiftX<<m.binShift)/float64(p.VisibleRect.Dx()), float64(fullSize.Y<<plane.SubsampleShiftY<<m.binShift)/float64(p.VisibleRect.Dy())
		m.planeScalers = append(m.planeScalers, f.NewPlaneScaler(i, stepX, stepY))
	}
	return m
}

// addTileRow feeds the next row of tiles to the resampler.
func (s *tileStitcher) addTileRow(tiles []*hevc.Picture) error {
	sameSize := func(a, b hevc.Plane) bool { return a.Width == b.Width && a.Height == b.Height }
	for _, t := range tiles {
		if !slices.EqualFunc(t.Planes, s.planeLayouts, sameSize) || !s.crop.In(s.gridBounds) {
			return fmt.Errorf("%w: tiles do not match the image", heif.ErrNoPicture)
		}
	}
	for c, layout := range s.planeLayouts {
		row := make([]byte, len(tiles)*layout.Width>>s.binShift)
		for y := max(0, s.crop.Min.Y>>layout.SubsampleShiftY-s.nextTileRow*layout.Height); y < layout.Height; y += 1 << s.binShift {
			for i, t := range tiles {
				if p := &t.Planes[c]; s.binShift == 0 {
					convertTo8Bit(row[i*p.Width:], p.Pix[y*p.Stride:][:p.Width], uint(p.BitDepth-8)&7)
				} else {
					averageTo8Bit(row[i*p.Width/2:], p, y)
				}
			}
			s.planeScalers[c].WriteRow(row[s.crop.Min.X>>layout.SubsampleShiftX>>s.binShift:])
		}
	}
	s.nextTileRow++
	return nil
}

// convertTo8Bit converts samples to 8 bits by shifting them right, with rounding.
func convertTo8Bit(dst []byte, src []uint16, shift uint) {
	dst, half := dst[:len(src)], uint16(1)<<shift>>1
	for x, v := range src {
		dst[x] = byte(min((v+half)>>shift, 255))
	}
}

// averageTo8Bit writes the 8-bit mean of each 2x2 samples in the rows y and y+1 of p to dst.
func averageTo8Bit(dst []byte, p *hevc.Plane, y int) {
	upper, lower := p.Pix[y*p.Stride:][:p.Width], p.Pix[(y+1)*p.Stride:][:p.Width]
	shift := uint(p.BitDepth-6) & 7
	half := uint32(1) << shift >> 1
	for x := 1; x < len(upper); x += 2 {
		dst[x/2] = byte(min((uint32(upper[x-1]+upper[x]+lower[x-1]+lower[x])+half)>>shift, 255))
	}
}

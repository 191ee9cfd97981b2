//go:build !nohevc

package downscale

import (
	"errors"
	"fmt"
	"image"
	"io"
	"math"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/media/heif"
	"redhen/appliance/media/hevc"
	"redhen/appliance/media/resample"
	"redhen/appliance/media/srgb"
)

// HEVC says whether this program decodes HEIC and films in HEVC.
const HEVC = true

const maxWorkers = 3

func ofHEVC(file *io.SectionReader, size resample.Size) ([]byte, error) {
	p, err := heif.Open(file)
	if err != nil {
		return nil, err
	}
	f := resample.New(p.Shown.Dx(), p.Shown.Dy(), p.Turn, size)
	slices.SortFunc(p.Small, func(a, b *heif.Picture) int { return a.Shown.Dx() - b.Shown.Dx() })
	for _, small := range p.Small {
		if small.Turn == p.Turn && serves(small.Shown.Size(), p.Shown.Size(), f) {
			if b, err := ofTiles(small, p, size); err == nil {
				return b, nil
			}
		}
	}
	b, err := ofTiles(p, p, size)
	if n := len(p.Small); n > 0 && (errors.Is(err, hevc.ErrTooLarge) || errors.Is(err, hevc.ErrUnsupported)) {
		return ofTiles(p.Small[n-1], p.Small[n-1], size) // better too small than none
	}
	return b, err
}

// ofTiles makes the small picture of the whole from p, which is the whole or a copy. It holds one row of tiles.
func ofTiles(p, whole *heif.Picture, size resample.Size) ([]byte, error) {
	f := resample.New(whole.Shown.Dx(), whole.Shown.Dy(), whole.Turn, size)
	var m *mosaic
	for row := range slices.Chunk(p.Tiles, p.Columns) {
		tiles, err := decodeAll(row)
		if err != nil {
			return nil, err
		}
		if m == nil {
			m = newMosaic(f, p, whole.Shown.Size(), tiles[0])
		}
		if err := m.add(tiles); err != nil {
			return nil, err
		}
	}
	colours := p.Colours
	if s := m.signal; !p.Signalled {
		colours = srgb.Space{Primaries: s.Primaries, Transfer: s.Transfer, Matrix: s.Matrix, Limited: !s.FullRange, Profile: p.Colours.Profile}
	}
	if colours.Profile == nil {
		colours.Profile = whole.Colours.Profile
	}
	return f.JPEG(colours), nil
}

// decodeAll leaves one core to the box.
func decodeAll(row []heif.Tile) ([]*hevc.Picture, error) {
	var g errgroup.Group
	g.SetLimit(min(max(runtime.GOMAXPROCS(0)-1, 1), maxWorkers))
	tiles := make([]*hevc.Picture, len(row))
	for i, t := range row {
		units, err := t.Units()
		if err != nil {
			return nil, errors.Join(err, g.Wait())
		}
		g.Go(func() (err error) {
			tiles[i], err = hevc.Decode(units, memory/len(row))
			return err
		})
	}
	return tiles, g.Wait()
}

// mosaic joins tiles to rows of 8 bits for a frame.
type mosaic struct {
	shown  image.Rectangle
	grid   image.Rectangle // what all tiles cover
	shape  []hevc.Plane    // of every tile, without samples
	signal hevc.Signal
	planes []*resample.Plane
	top    int // of the next tiles, in tiles
}

func newMosaic(f *resample.Frame, p *heif.Picture, whole image.Point, first *hevc.Picture) *mosaic {
	m := &mosaic{shown: p.Shown, signal: first.Signal}
	m.grid.Max = image.Pt(p.Columns*first.Planes[0].Width, len(p.Tiles)/p.Columns*first.Planes[0].Height)
	for i, plane := range first.Planes {
		plane.Pix = nil
		m.shape = append(m.shape, plane)
		stepX, stepY := float64(whole.X<<plane.ShiftX)/float64(p.Shown.Dx()), float64(whole.Y<<plane.ShiftY)/float64(p.Shown.Dy())
		m.planes = append(m.planes, f.Plane(i, stepX, stepY))
	}
	return m
}

// add takes the next row of tiles.
func (m *mosaic) add(tiles []*hevc.Picture) error {
	alike := func(a, b hevc.Plane) bool { return a.Width == b.Width && a.Height == b.Height }
	for _, t := range tiles {
		if !slices.EqualFunc(t.Planes, m.shape, alike) || !m.shown.In(m.grid) {
			return fmt.Errorf("%w: its tiles do not fit", heif.ErrNone)
		}
	}
	for c, shape := range m.shape {
		row := make([]byte, len(tiles)*shape.Width)
		for y := max(0, m.shown.Min.Y>>shape.ShiftY-m.top*shape.Height); y < shape.Height; y++ {
			for i, t := range tiles {
				p := &t.Planes[c]
				narrow(row[i*p.Width:], p.Pix[y*p.Stride:][:p.Width], uint(p.Depth-8)&7)
			}
			m.planes[c].Row(row[m.shown.Min.X>>shape.ShiftX:])
		}
	}
	m.top++
	return nil
}

func narrow(to []byte, from []uint16, by uint) {
	to, half := to[:len(from)], uint16(1)<<by>>1
	for x, v := range from {
		to[x] = byte(min((v+half)>>by, 255))
	}
}

// serves reports whether a small copy of a picture is large enough for a frame, and has
// the shape of the whole: many cameras fill theirs up with black bars.
func serves(small, whole image.Point, f *resample.Frame) bool {
	x, y := float64(small.X)/float64(whole.X), float64(small.Y)/float64(whole.Y)
	return x >= enough*f.Scale() && math.Abs(x/y-1) < 0.02
}

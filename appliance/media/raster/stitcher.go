package raster

import (
	"fmt"
	"math"

	"redhen/appliance/media/jfif"
)

// stitcher joins the rows of tiles, which arrive from left to right, into rows of the image. It
// holds one row of tiles in memory, and nothing if there is only one column.
type stitcher struct {
	rows                  jfif.RowSink
	tileWidth, tileHeight int  // of the current tile, without rows below the image
	isLastColumn          bool // the current tile completes its rows
	channels              [4]stitchedChannel
	err                   error
}

type stitchedChannel struct {
	write        func([]byte)
	stepX, stepY float64
	partialRows  [][]byte
}

// startChannel is the [jfif.RowSink] for the current tile.
func (s *stitcher) startChannel(i int, stepX, stepY float64) func([]byte) {
	c := &s.channels[i]
	width, height := int(math.Ceil(float64(s.tileWidth)/stepX)), int(math.Ceil(float64(s.tileHeight)/stepY))
	if c.write == nil { // no later tile is higher than the first
		*c = stitchedChannel{s.rows(i, stepX, stepY), stepX, stepY, make([][]byte, height)}
	}
	y := -1
	return func(row []byte) {
		switch y++; {
		case stepX != c.stepX || stepY != c.stepY || len(row) < width:
			s.err = fmt.Errorf("%w: tiles differ in subsampling", errCorrupt)
		case y >= height:
		case !s.isLastColumn:
			c.partialRows[y] = append(c.partialRows[y], row[:width]...)
		case c.partialRows[y] == nil:
			c.write(row)
		default:
			c.write(append(c.partialRows[y], row[:width]...))
			c.partialRows[y] = c.partialRows[y][:0]
		}
	}
}

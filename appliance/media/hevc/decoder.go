package hevc

import (
	"cmp"
	"fmt"
)

// decoder is one picture in the making. Places are in pixels, and sizes of blocks are logarithms.
type decoder struct {
	sps     *sequence
	pps     *parameters
	scaling *scaling
	planes  []Plane
	cells   []cell // in rows of sps.width/4
	trees   []tree // in rows of columns
	columns int
	order   []int // of the trees, tile by tile
	next    int   // in order

	cabac
	above    contexts // after the second tree of the last row
	slice    *slice
	region   uint16 // counts slices and tiles: nothing is predicted from another one
	hasLeft  bool   // the tree to the left is of this region
	hasAbove bool
	spared   bool // some cell is unfiltered

	qp, guessedQP int
	hasDelta      bool // of this group of units
	unit          unit

	levels       [32 * 32]int32 // Invariant: zero between two blocks
	lastX, lastY int            // of those that are not zero
	half         [32 * 32]int32 // between the two passes of a transform
}

// cell is what is known of 4 by 4 pixels.
type cell struct {
	region      uint16 // zero until it is decoded
	depth, mode uint8
	qp          int8
	marks       uint8
}

// Marks of a cell.
const (
	edgeLeft = 1 << iota
	edgeAbove
	unfiltered
)

// tree is a coding tree block.
type tree struct {
	slice   *slice
	region  uint16
	tile    int
	column  int // within its tile
	offsets [3]offsets
}

func newDecoder(s *sequence, p *parameters) (*decoder, error) {
	d := &decoder{sps: s, pps: p, columns: (s.width-1)>>s.ctb + 1}
	rows := (s.height-1)>>s.ctb + 1
	xs, ys := borders(p.tileSizes[0], d.columns), borders(p.tileSizes[1], rows)
	if xs == nil || ys == nil {
		return nil, fmt.Errorf("%w: tiles", ErrBroken)
	}
	d.trees = make([]tree, d.columns*rows)
	for tile := range (len(xs) - 1) * (len(ys) - 1) {
		i, j := tile%(len(xs)-1), tile/(len(xs)-1)
		for y := ys[j]; y < ys[j+1]; y++ {
			for x := xs[i]; x < xs[i+1]; x++ {
				d.order = append(d.order, y*d.columns+x)
				d.trees[y*d.columns+x] = tree{tile: tile, column: x - xs[i]}
			}
		}
	}
	if s.scaling != nil {
		d.scaling = cmp.Or(p.scaling, s.scaling)
	}
	d.cells = make([]cell, s.width/4*s.height/4)
	d.planes = []Plane{s.plane(s.depth[0], 0, 0)}
	if s.chroma != 0 {
		d.planes = append(d.planes, s.plane(s.depth[1], s.shiftX, s.shiftY), s.plane(s.depth[1], s.shiftX, s.shiftY))
	}
	return d, nil
}

func (s *sequence) plane(depth, shiftX, shiftY int) Plane {
	w, h := s.width>>shiftX, s.height>>shiftY
	return Plane{make([]uint16, w*h), w, w, h, depth, shiftX, shiftY}
}

func (d *decoder) cell(x, y int) *cell { return &d.cells[y>>2*(d.sps.width>>2)+x>>2] }

// row is the cells of one row of a block.
func (d *decoder) row(x, y, size int) []cell {
	return d.cells[y>>2*(d.sps.width>>2)+x>>2:][:1<<size>>2]
}

func (d *decoder) tree(x, y int) *tree { return &d.trees[y>>d.sps.ctb*d.columns+x>>d.sps.ctb] }

// inside reports whether a column or a row is not the first of its tree.
func (d *decoder) inside(at int) bool { return at&(1<<d.sps.ctb-1) != 0 }

// joined reports whether filters may reach from a tree into one that came before it.
func (d *decoder) joined(later, earlier *tree) bool {
	return (later.slice == earlier.slice || later.slice.filter.acrossSlices) && (later.tile == earlier.tile || d.pps.acrossTiles)
}

// finish filters the picture, and cuts off what only fills its last blocks.
func (d *decoder) finish() *Picture {
	d.deblock(edgeLeft)
	d.deblock(edgeAbove)
	w := d.sps.window
	for c := range d.planes {
		if d.sps.offsets {
			d.addOffsets(c)
		}
		p := &d.planes[c]
		p.Pix = p.Pix[w[2]>>p.ShiftY*p.Stride+w[0]>>p.ShiftX:]
		p.Width -= (w[0] + w[1]) >> p.ShiftX
		p.Height -= (w[2] + w[3]) >> p.ShiftY
	}
	return &Picture{d.planes, d.sps.signal}
}

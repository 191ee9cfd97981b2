package hevc

import (
	"cmp"
	"fmt"
)

// decoder is one picture in the making. Places are in pixels, and sizes of blocks are logarithms.
type decoder struct {
	sps          *sequenceParamSet
	pps          *pictureParamSet
	scalingLists *scalingLists
	planes       []Plane
	blockInfos   []blockInfo       // in rows of sps.width/4
	ctbs         []codingTreeBlock // in rows of columns
	widthInCTBs  int
	ctbOrder     []int // of the trees, tile by tile
	nextCTB      int   // in order

	cabacDecoder
	wavefrontModels     contextModels // after the second tree of the last row
	header              *sliceHeader
	regionID            uint16 // counts slices and tiles: nothing is predicted from another one
	leftCTBAvailable    bool   // the tree to the left is of this region
	aboveCTBAvailable   bool
	hasUnfilteredBlocks bool // some cell is unfiltered

	qp, predictedQP int
	qpDeltaCoded    bool // of this group of units
	cu              codingUnit

	coeffs               [32 * 32]int32 // Invariant: zero between two blocks
	maxCoeffX, maxCoeffY int            // of those that are not zero
	transformTemp        [32 * 32]int32 // between the two passes of a transform
}

// blockInfo is what is known of 4 by 4 pixels.
type blockInfo struct {
	regionID               uint16 // zero until it is decoded
	codingDepth, intraMode uint8
	qp                     int8
	flags                  uint8
}

// Marks of a cell.
const (
	edgeLeft = 1 << iota
	edgeAbove
	skipLoopFilters
)

// codingTreeBlock is a coding tree block.
type codingTreeBlock struct {
	header    *sliceHeader
	regionID  uint16
	tileIndex int
	column    int // within its tile
	sao       [3]saoParams
}

func newDecoder(s *sequenceParamSet, p *pictureParamSet) (*decoder, error) {
	d := &decoder{sps: s, pps: p, widthInCTBs: (s.width-1)>>s.log2CTBSize + 1}
	rows := (s.height-1)>>s.log2CTBSize + 1
	xs, ys := tileBoundaries(p.tileSizes[0], d.widthInCTBs), tileBoundaries(p.tileSizes[1], rows)
	if xs == nil || ys == nil {
		return nil, fmt.Errorf("%w: tiles", ErrMalformed)
	}
	d.ctbs = make([]codingTreeBlock, d.widthInCTBs*rows)
	for tile := range (len(xs) - 1) * (len(ys) - 1) {
		i, j := tile%(len(xs)-1), tile/(len(xs)-1)
		for y := ys[j]; y < ys[j+1]; y++ {
			for x := xs[i]; x < xs[i+1]; x++ {
				d.ctbOrder = append(d.ctbOrder, y*d.widthInCTBs+x)
				d.ctbs[y*d.widthInCTBs+x] = codingTreeBlock{tileIndex: tile, column: x - xs[i]}
			}
		}
	}
	if s.scalingLists != nil {
		d.scalingLists = cmp.Or(p.scalingLists, s.scalingLists)
	}
	d.blockInfos = make([]blockInfo, s.width/4*s.height/4)
	d.planes = []Plane{s.newPlane(s.bitDepth[0], 0, 0)}
	if s.chromaFormat != 0 {
		d.planes = append(d.planes, s.newPlane(s.bitDepth[1], s.chromaShiftX, s.chromaShiftY), s.newPlane(s.bitDepth[1], s.chromaShiftX, s.chromaShiftY))
	}
	return d, nil
}

func (s *sequenceParamSet) newPlane(depth, shiftX, shiftY int) Plane {
	w, h := s.width>>shiftX, s.height>>shiftY
	return Plane{make([]uint16, w*h), w, w, h, depth, shiftX, shiftY}
}

func (d *decoder) blockInfoAt(x, y int) *blockInfo { return &d.blockInfos[y>>2*(d.sps.width>>2)+x>>2] }

// blockInfoRow is the cells of one row of a block.
func (d *decoder) blockInfoRow(x, y, size int) []blockInfo {
	return d.blockInfos[y>>2*(d.sps.width>>2)+x>>2:][:1<<size>>2]
}

func (d *decoder) ctbAt(x, y int) *codingTreeBlock {
	return &d.ctbs[y>>d.sps.log2CTBSize*d.widthInCTBs+x>>d.sps.log2CTBSize]
}

// isInsideCTB reports whether a column or a row is not the first of its tree.
func (d *decoder) isInsideCTB(at int) bool { return at&(1<<d.sps.log2CTBSize-1) != 0 }

// canFilterAcross reports whether filters may reach from a tree into one that came before it.
func (d *decoder) canFilterAcross(later, earlier *codingTreeBlock) bool {
	return (later.header == earlier.header || later.header.deblocking.filterAcrossSlices) && (later.tileIndex == earlier.tileIndex || d.pps.filterAcrossTiles)
}

// finishPicture filters the picture, and cuts off what only fills its last blocks.
func (d *decoder) finishPicture() *Picture {
	d.deblock(edgeLeft)
	d.deblock(edgeAbove)
	w := d.sps.conformanceWindow
	for c := range d.planes {
		if d.sps.saoEnabled {
			d.applySAO(c)
		}
		p := &d.planes[c]
		p.Pix = p.Pix[w[2]>>p.ShiftY*p.Stride+w[0]>>p.ShiftX:]
		p.Width -= (w[0] + w[1]) >> p.ShiftX
		p.Height -= (w[2] + w[3]) >> p.ShiftY
	}
	return &Picture{d.planes, d.sps.colourInfo}
}

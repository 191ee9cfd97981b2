package hevc

import (
	"cmp"
	"fmt"
)

// decoder holds the state for decoding one picture. Positions are in luma samples, and block sizes
// are base-2 logarithms.
type decoder struct {
	sps          *sequenceParamSet
	pps          *pictureParamSet
	scalingLists *scalingLists
	planes       []Plane
	blockInfos   []blockInfo       // one entry per 4x4 block, in rows of sps.width/4 entries
	ctbs         []codingTreeBlock // the coding tree blocks, in rows of widthInCTBs entries
	widthInCTBs  int
	ctbOrder     []int // indexes into ctbs in decoding order, tile by tile
	nextCTB      int   // the position in ctbOrder of the next coding tree block to decode

	cabacDecoder
	wavefrontModels     contextModels // the CABAC models as saved after the second coding tree block of the previous row
	sliceHeader         *sliceHeader
	sliceTileRegionID   uint16 // incremented at each new slice or tile; prediction never crosses such a boundary
	leftCTBAvailable    bool   // the coding tree block to the left is in the same slice and tile
	aboveCTBAvailable   bool
	hasUnfilteredBlocks bool // some block is exempt from deblocking and sample adaptive offset

	qp, predictedQP int
	qpDeltaCoded    bool // the current quantization group's change of quantization parameter was decoded
	cu              codingUnit

	coeffs               [32 * 32]int32 // the transform coefficients of the current block; all zero between blocks
	maxCoeffX, maxCoeffY int            // the largest coordinates of the non-zero coefficients
	firstTransformPass   [16]linePair   // the rows after the first transform pass
}

// blockInfo holds the decoding state of a block of 4 by 4 luma samples.
type blockInfo struct {
	sliceTileRegionID      uint16 // identifies the block's slice and tile; zero until the block is decoded
	codingDepth, intraMode uint8
	qp                     int8
	flags                  uint8
}

// Bits of blockInfo.flags.
const (
	edgeLeft = 1 << iota
	edgeAbove
	skipLoopFilters
)

// codingTreeBlock holds the state of one coding tree block (CTB).
type codingTreeBlock struct {
	sliceHeader       *sliceHeader
	sliceTileRegionID uint16
	tileIndex         int
	columnInTile      int // the block's column within its tile
	sao               [3]saoParams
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
				d.ctbs[y*d.widthInCTBs+x] = codingTreeBlock{tileIndex: tile, columnInTile: x - xs[i]}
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

// blockInfoRow returns the blockInfo entries for one row of a square block.
func (d *decoder) blockInfoRow(x, y, size int) []blockInfo {
	return d.blockInfos[y>>2*(d.sps.width>>2)+x>>2:][:1<<size>>2]
}

func (d *decoder) ctbAt(x, y int) *codingTreeBlock {
	return &d.ctbs[y>>d.sps.log2CTBSize*d.widthInCTBs+x>>d.sps.log2CTBSize]
}

// isPastCTBEdge reports whether an x or y coordinate is past the first column or row of its coding
// tree block (CTB), so that its left or upper neighbour is in the same block.
func (d *decoder) isPastCTBEdge(at int) bool { return at&(1<<d.sps.log2CTBSize-1) != 0 }

// canFilterAcross reports whether the in-loop filters (deblocking and sample adaptive offset) may
// cross the boundary between two coding tree blocks, given in reverse decoding order.
func (d *decoder) canFilterAcross(later, earlier *codingTreeBlock) bool {
	return (later.sliceHeader == earlier.sliceHeader || later.sliceHeader.deblocking.filterAcrossSlices) && (later.tileIndex == earlier.tileIndex || d.pps.filterAcrossTiles)
}

// applyLoopFilters applies the deblocking filter and the sample adaptive offset.
func (d *decoder) applyLoopFilters() {
	d.deblock(edgeLeft)
	d.deblock(edgeAbove)
	for c := range d.planes {
		if d.sps.saoEnabled {
			d.applySAO(c)
		}
	}
}

// croppedPicture crops the picture to the conformance window, which removes the padding of the last
// blocks.
func (d *decoder) croppedPicture() *Picture {
	w := d.sps.conformanceWindow
	for c := range d.planes {
		p := &d.planes[c]
		p.Pix = p.Pix[w[2]>>p.SubsampleShiftY*p.Stride+w[0]>>p.SubsampleShiftX:]
		p.Width -= (w[0] + w[1]) >> p.SubsampleShiftX
		p.Height -= (w[2] + w[3]) >> p.SubsampleShiftY
	}
	return &Picture{d.planes, d.sps.colourInfo}
}

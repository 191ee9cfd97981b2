package hevc

import (
	"cmp"
	"fmt"
	"slices"
)

const maxSide = 16888 // of the highest level (A.4.1)

// sequence is a sequence parameter set (7.3.2.2). Sizes of blocks are logarithms.
type sequence struct {
	chroma         int // 0 grey, 1 for 4:2:0, 2 for 4:2:2, 3 for 4:4:4
	shiftX, shiftY int // of chroma
	width, height  int
	window         [4]int // what is cut off, in pixels: left, right, above, below
	depth          [2]int // of luma and chroma
	minCoding, ctb int
	minBlock       int
	maxBlock       int
	maxSplits      int
	scaling        *scaling // nil for flat
	offsets        bool     // SAO
	strong         bool     // smoothing of large blocks
	signal         Signal

	rawDepth       [2]int // PCM
	minRaw, maxRaw int
	rawUnfiltered  bool

	// What only tells how long the header of a slice is.
	orderBits     int
	references    [][]int
	longTerm      bool
	longTerms     int
	temporalGuess bool
}

// skipProfile skips what stands before the ID of a sequence parameter set (7.3.3).
func skipProfile(r *reader) (subLayers int) {
	r.skip(4)
	subLayers = r.bits(3)
	r.skip(1 + 96)
	more := 0
	for range subLayers {
		more += 88*r.bits(1) + 8*r.bits(1)
	}
	if subLayers > 0 {
		r.skip(2*(8-subLayers) + more)
	}
	return subLayers
}

func parseSequence(r *reader) (*sequence, error) {
	s := &sequence{signal: Signal{2, 2, 2, false}}
	subLayers := skipProfile(r)
	r.skipNumbers(1)
	if s.chroma = r.upTo(3); s.chroma == 3 && r.flag() {
		return nil, fmt.Errorf("%w: separate planes", ErrUnsupported)
	}
	s.parseFormat(r)
	s.orderBits = 4 + r.upTo(12)
	r.skipNumbers(3 + 3*subLayers*r.bits(1))
	s.parseBlocks(r)
	s.parseReferences(r)
	s.strong = r.flag()
	if r.bad {
		return nil, fmt.Errorf("%w: sequence parameters", ErrBroken)
	}
	if r.flag() && !s.parseUsability(r) {
		return s, nil
	}
	if r.flag() && r.bits(8)>>7 == 1 && r.bits(9)&^0b100 != 0 { // that one is about motion
		return nil, fmt.Errorf("%w: range extensions", ErrUnsupported)
	}
	return s, nil
}

func (s *sequence) parseFormat(r *reader) {
	s.shiftX, s.shiftY = one(s.chroma == 1 || s.chroma == 2), one(s.chroma == 1)
	s.width, s.height = r.upTo(maxSide), r.upTo(maxSide)
	if r.flag() {
		for i, shift := range []int{s.shiftX, s.shiftX, s.shiftY, s.shiftY} {
			s.window[i] = r.upTo(maxSide) << shift
		}
	}
	r.need(s.window[0]+s.window[1] < s.width && s.window[2]+s.window[3] < s.height)
	s.depth = [2]int{8 + r.upTo(4), 8 + r.upTo(4)}
}

func (s *sequence) parseBlocks(r *reader) {
	s.minCoding = 3 + r.upTo(3)
	s.ctb = s.minCoding + r.upTo(3)
	s.minBlock = 2 + r.upTo(3)
	s.maxBlock = s.minBlock + r.upTo(3)
	r.need(4 <= s.ctb && s.ctb <= 6 && s.minBlock < s.minCoding && s.maxBlock <= min(5, s.ctb))
	r.need((s.width|s.height)&(1<<s.minCoding-1) == 0)
	r.skipNumbers(1)
	s.maxSplits = r.upTo(4)
	if r.flag() {
		if s.scaling = defaultScaling(); r.flag() {
			s.scaling = parseScaling(r)
		}
	}
	r.skip(1)
	s.offsets = r.flag()
	if r.flag() {
		s.rawDepth = [2]int{1 + r.bits(4), 1 + r.bits(4)}
		s.minRaw = 3 + r.upTo(2)
		s.maxRaw = s.minRaw + r.upTo(2)
		s.rawUnfiltered = r.flag()
		r.need(s.rawDepth[0] <= s.depth[0] && s.rawDepth[1] <= s.depth[1])
	}
}

func (s *sequence) parseReferences(r *reader) {
	for range r.upTo(64) {
		s.references = append(s.references, s.parseReferenceSet(r, false))
	}
	if s.longTerm = r.flag(); s.longTerm {
		s.longTerms = r.upTo(32)
		r.skip(s.longTerms * (s.orderBits + 1))
	}
	s.temporalGuess = r.flag()
}

// parseReferenceSet returns how far away the pictures of a set are (7.3.7, 7.4.8).
func (s *sequence) parseReferenceSet(r *reader, inSlice bool) (set []int) {
	if len(s.references) == 0 || !r.flag() {
		before, after := r.upTo(16), r.upTo(16)
		for _, side := range [][2]int{{before, -1}, {after, 1}} {
			for i, far := 0, 0; i < side[0]; i++ {
				far += side[1] * (1 + r.upTo(1<<15))
				set = append(set, far)
				r.skip(1)
			}
		}
		return set
	}
	from := len(s.references) - 1
	if inSlice {
		from -= r.upTo(from)
	}
	moved := (1 - 2*r.bits(1)) * (1 + r.upTo(1<<15))
	for _, far := range append(slices.Clone(s.references[from]), 0) {
		if used := r.flag(); (used || r.flag()) && far+moved != 0 {
			set = append(set, far+moved)
		}
	}
	slices.SortFunc(set, func(a, b int) int { return cmp.Or(one(a > 0)-one(b > 0), abs(a)-abs(b)) })
	return set
}

// parseUsability reads the VUI (E.2.1), and reports whether it came to its end: it does
// not read the model of a decoder's buffers.
func (s *sequence) parseUsability(r *reader) bool {
	if r.flag() && r.bits(8) == 255 {
		r.skip(32)
	}
	r.skip(r.bits(1))
	if r.flag() {
		r.skip(3)
		if s.signal.FullRange = r.flag(); r.flag() {
			s.signal.Primaries, s.signal.Transfer, s.signal.Matrix = r.bits(8), r.bits(8), r.bits(8)
		}
	}
	r.skipNumbers(2 * r.bits(1))
	r.skip(3)
	r.skipNumbers(4 * r.bits(1))
	if r.flag() {
		r.skip(64)
		if r.skipNumbers(r.bits(1)); r.flag() {
			return false
		}
	}
	if r.flag() {
		r.skip(3)
		r.skipNumbers(5)
	}
	return true
}

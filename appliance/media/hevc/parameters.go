package hevc

import "fmt"

// parameters is a picture parameter set (7.3.2.3).
type parameters struct {
	id, sequence int
	qp           int
	chromaQP     [2]int
	deltaQP      bool
	deltaDepth   int
	hiddenSigns  bool
	skips        bool // transforms may be skipped
	lossless     bool // units may be
	waves        bool // each row of blocks starts from the contexts of the one above
	scaling      *scaling
	filter       filter

	tiles       bool
	tileSizes   [2][]int // of columns and rows, in blocks; zeros where they are even
	acrossTiles bool

	// What the header of a slice has.
	dependents, sliceChromaQP, sliceFilter, extension bool
	extraBits, outputBits                             int
}

// filter is how edges of blocks are smoothed.
type filter struct {
	off, acrossSlices bool
	beta, tc          int
}

func (f *filter) parse(r *reader) {
	if f.off = r.flag(); !f.off {
		f.beta, f.tc = 2*r.within(6), 2*r.within(6)
	}
}

func parseParameters(r *reader) (*parameters, error) {
	p := &parameters{id: r.upTo(63), sequence: r.upTo(15), tileSizes: [2][]int{{0}, {0}}}
	p.dependents, p.outputBits, p.extraBits, p.hiddenSigns = r.flag(), r.bits(1), r.bits(3), r.flag()
	r.skip(1)
	r.skipNumbers(2)
	p.qp = 26 + r.within(50)
	r.skip(1)
	if p.skips, p.deltaQP = r.flag(), r.flag(); p.deltaQP {
		p.deltaDepth = r.upTo(3)
	}
	p.chromaQP, p.sliceChromaQP = [2]int{r.within(12), r.within(12)}, r.flag()
	r.skip(2)
	if p.lossless, p.tiles, p.waves = r.flag(), r.flag(), r.flag(); p.tiles {
		p.parseTiles(r)
	}
	if p.filter.acrossSlices = r.flag(); r.flag() {
		p.sliceFilter = r.flag()
		p.filter.parse(r)
	}
	if r.flag() {
		p.scaling = parseScaling(r)
	}
	r.skip(1)
	r.skipNumbers(1)
	if p.extension = r.flag(); r.bad {
		return nil, fmt.Errorf("%w: picture parameters", ErrBroken)
	}
	if r.flag() && r.bits(8)>>7 == 1 && (p.skips && r.upTo(3) != 0 || r.bits(2) != 0 || r.upTo(6)+r.upTo(6) != 0) {
		return nil, fmt.Errorf("%w: range extensions", ErrUnsupported)
	}
	return p, nil
}

func (p *parameters) parseTiles(r *reader) {
	p.tileSizes = [2][]int{make([]int, 1+r.upTo(63)), make([]int, 1+r.upTo(63))}
	if even := r.flag(); !even {
		for _, sizes := range p.tileSizes {
			for i := range len(sizes) - 1 {
				sizes[i] = 1 + r.upTo(maxSide)
			}
		}
	}
	p.acrossTiles = r.flag()
}

// borders returns where the tiles of a line of n blocks begin, and n; nil if they do not fit (6.5.1).
func borders(sizes []int, n int) []int {
	list := []int{0}
	for i, size := range sizes {
		end := list[i] + size
		if size == 0 {
			end = (i + 1) * n / len(sizes)
		}
		if end <= list[i] {
			return nil
		}
		list = append(list, end)
	}
	return list
}

// scaling is the weights of coefficients, by size of block and component.
type scaling [4][6]weights

// weights are those of a block of up to 8 by 8, eight in a row; larger blocks stretch them.
type weights struct {
	of [64]uint8
	dc uint8
}

func defaultScaling() *scaling {
	s := new(scaling)
	for size := range s {
		for c := range s[size] {
			w := &s[size][c]
			w.dc = 16
			for i, at := range scans[3][diagonal] {
				if w.of[at.y*8+at.x] = 16; size > 0 {
					w.of[at.y*8+at.x] = defaultWeights[i] // those for motion differ, and are never used
				}
			}
		}
	}
	return s
}

// parseScaling reads scaling_list_data (7.3.4).
func parseScaling(r *reader) *scaling {
	s := defaultScaling()
	for size := range s {
		step := 1 + 2*one(size == 3)
		for c := 0; c < 6; c += step {
			if r.flag() {
				s[size][c].parse(r, size)
			} else {
				s[size][c] = s[size][c-step*r.upTo(c/step)]
			}
		}
	}
	s[3][1], s[3][2] = s[2][1], s[2][2]
	return s
}

func (w *weights) parse(r *reader, size int) {
	next := uint8(8)
	if size > 1 {
		next += uint8(r.within(247))
		w.dc = next
	}
	for _, at := range scans[min(2+size, 3)][diagonal] {
		next += uint8(r.within(128))
		w.of[at.y*8+at.x] = next
	}
}

// at is the weight of a coefficient in a block of a size.
func (w *weights) at(x, y, size int) int {
	if size > 3 && x+y == 0 {
		return int(w.dc)
	}
	stretch := max(size-3, 0)
	return int(w.of[y>>stretch*8+x>>stretch])
}

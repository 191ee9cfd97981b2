package hevc

import "fmt"

const typeIntra = 2

// slice is the header of a slice (7.3.6.1); its dependent segments share it.
type slice struct {
	qp       int
	chromaQP [2]int
	offsets  [2]bool // for luma and chroma
	filter   filter
}

// segment decodes a slice segment, from behind the ID of its parameters.
func (d *decoder) segment(r *reader, kind int, first bool) error {
	dependent := !first && d.pps.dependents && r.flag()
	r.need(first || r.index(len(d.trees)) == d.order[d.next])
	if !dependent {
		if r.skip(d.pps.extraBits); r.upTo(2) != typeIntra && !r.bad {
			return fmt.Errorf("%w: a picture that needs others", ErrUnsupported)
		}
		d.slice = d.parseSlice(r, kind)
	}
	if d.pps.tiles || d.pps.waves { // where their bytes begin shows by itself
		if n := r.upTo(len(d.trees)); n > 0 {
			r.skip(n * (1 + r.upTo(31)))
		}
	}
	if d.pps.extension {
		r.skip(8 * r.upTo(256))
	}
	if r.need(r.flag()); r.bad {
		return fmt.Errorf("%w: header of a slice", ErrBroken)
	}
	d.start(r.b[(r.at+7)/8:])
	return d.segmentData(!dependent)
}

func (d *decoder) parseSlice(r *reader, kind int) *slice {
	p := d.pps
	s := &slice{chromaQP: p.chromaQP, filter: p.filter}
	r.skip(p.outputBits)
	if kind != unitIDR && kind != unitIDRAlone {
		d.sps.skipReferences(r)
	}
	if d.sps.offsets {
		s.offsets = [2]bool{r.flag(), d.sps.chroma != 0 && r.flag()}
	}
	s.qp = p.qp + r.within(128)
	r.need(-6*(d.sps.depth[0]-8) <= s.qp && s.qp <= 51)
	if p.sliceChromaQP {
		s.chromaQP[0] += r.within(12)
		s.chromaQP[1] += r.within(12)
	}
	if p.sliceFilter && r.flag() {
		s.filter.parse(r)
	}
	if s.filter.acrossSlices && (s.offsets[0] || s.offsets[1] || !s.filter.off) {
		s.filter.acrossSlices = r.flag()
	}
	return s
}

// skipReferences skips which pictures are kept for later ones.
func (s *sequence) skipReferences(r *reader) {
	if r.skip(s.orderBits); r.flag() {
		r.index(len(s.references))
	} else {
		s.parseReferenceSet(r, true)
	}
	if s.longTerm {
		known := 0
		if s.longTerms > 0 {
			known = r.upTo(32)
		}
		for i := range known + r.upTo(32) {
			if i < known {
				r.index(s.longTerms)
			} else {
				r.skip(s.orderBits + 1)
			}
			r.skipNumbers(r.bits(1))
		}
	}
	r.skip(one(s.temporalGuess))
}

// segmentData is 7.3.8.1; fresh says that a slice begins.
func (d *decoder) segmentData(fresh bool) error {
	for ; ; fresh = false {
		at := d.order[d.next]
		if fresh || d.beginsTile() {
			if d.region++; d.region == 0 {
				return fmt.Errorf("%w: so many slices", ErrUnsupported)
			}
			d.ctx.reset(d.slice.qp)
			d.qp = d.slice.qp
		} else if d.beginsWave() {
			d.joinWave(at)
		}
		d.codingTree(at)
		d.next++
		last := d.ends()
		if d.used() > len(d.b) || !last && d.next == len(d.order) {
			return fmt.Errorf("%w: a slice does not end", ErrBroken)
		}
		if last {
			return nil
		}
		if d.beginsTile() || d.beginsWave() {
			if !d.ends() {
				return fmt.Errorf("%w: a row does not end", ErrBroken)
			}
			d.start(d.rest())
		}
	}
}

func (d *decoder) beginsTile() bool {
	return d.trees[d.order[d.next]].tile != d.trees[d.order[d.next-1]].tile
}

func (d *decoder) beginsWave() bool { return d.pps.waves && d.trees[d.order[d.next]].column == 0 }

// joinWave begins a row that is not the first of its tile (9.3.1).
func (d *decoder) joinWave(at int) {
	d.qp = d.slice.qp
	if second := &d.trees[at-d.columns+1]; second.column == 1 && second.region == d.region {
		d.ctx = d.above
	} else {
		d.ctx.reset(d.slice.qp)
	}
}

// codingTree is 7.3.8.2.
func (d *decoder) codingTree(at int) {
	t := &d.trees[at]
	t.slice, t.region = d.slice, d.region
	d.hasLeft = t.column > 0 && d.trees[at-1].region == d.region
	d.hasAbove = at >= d.columns && d.trees[at-d.columns].region == d.region
	d.parseOffsets(at)
	d.quadtree(at%d.columns<<d.sps.ctb, at/d.columns<<d.sps.ctb, d.sps.ctb)
	if t.column == 1 {
		d.above = d.ctx
	}
}

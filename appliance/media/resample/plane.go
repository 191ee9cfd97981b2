package resample

import "math"

// The number of fractional bits in the fixed-point filter weights, and in the intermediate samples
// between the horizontal and the vertical pass.
const (
	weightFractionBits       = 16
	intermediateFractionBits = 5
)

// filterTaps defines one output sample as a weighted sum of consecutive source samples, starting at
// firstIndex.
type filterTaps struct {
	firstIndex int
	weights    []int32
}

// computeTaps returns the filter taps for scaling one row or column of an image to n output
// samples. The source line is length samples long, and only a centred section of it, crop samples
// long, is used. The filter is the Catmull-Rom cubic, widened by the downscaling factor.
func computeTaps(length, crop float64, n int) []filterTaps {
	step := crop / float64(n)
	filterWidth := max(step, 1)
	last := max(0, int(math.Ceil(length-1e-6))-1)
	list := make([]filterTaps, n)
	for i := range list {
		middle := (length-crop)/2 + (float64(i)+0.5)*step - 0.5
		from, to := min(max(0, int(math.Ceil(middle-2*filterWidth))), last), min(last, int(middle+2*filterWidth))
		var all, sum float64
		for x := from; x <= to; x++ {
			all += catmullRom((float64(x) - middle) / filterWidth)
		}
		t, assigned := filterTaps{from, make([]int32, to-from+1)}, int32(0)
		for x := range t.weights { // carry rounding errors forward so that the weights sum to one
			sum += catmullRom((float64(from+x) - middle) / filterWidth)
			t.weights[x] = int32(math.Round(sum/all*(1<<weightFractionBits))) - assigned
			assigned += t.weights[x]
		}
		list[i] = t
	}
	return list
}

func catmullRom(x float64) float64 {
	switch x = math.Abs(x); {
	case x < 1:
		return (1.5*x-2.5)*x*x + 1
	case x < 2:
		return ((-0.5*x+2.5)*x-4)*x + 2
	}
	return 0
}

// PlaneScaler scales one plane of the source image into the thumbnail.
type PlaneScaler struct {
	output           []byte
	xTaps, yTaps     []filterTaps
	nextSrcRowIndex  int       // index of the next source row
	finishedRowCount int       // number of finished output rows
	scaledRows       [][]int16 // a ring of the latest source rows, scaled horizontally
	sums             []int32   // the partial sums of one output row; zero between rows
}

func newPlaneScaler(out []byte, xTaps, yTaps []filterTaps) *PlaneScaler {
	p := &PlaneScaler{output: out, xTaps: xTaps, yTaps: yTaps, sums: make([]int32, len(xTaps))}
	for _, t := range yTaps {
		for len(p.scaledRows) < len(t.weights) {
			p.scaledRows = append(p.scaledRows, make([]int16, len(xTaps)))
		}
	}
	return p
}

// WriteRow accepts the next source row, from top to bottom. The row must be at least as long as the
// plane is wide. Rows below the bottom of the image are ignored.
func (p *PlaneScaler) WriteRow(row []byte) {
	y := p.nextSrcRowIndex
	p.nextSrcRowIndex++
	if p.finishedRowCount == len(p.yTaps) || y < p.yTaps[p.finishedRowCount].firstIndex {
		return
	}
	scaleHorizontally(p.scaledRow(y), row, p.xTaps)
	for p.finishedRowCount < len(p.yTaps) && y == p.yTaps[p.finishedRowCount].firstIndex+len(p.yTaps[p.finishedRowCount].weights)-1 {
		p.flushRow()
	}
}

func (p *PlaneScaler) scaledRow(y int) []int16 { return p.scaledRows[y%len(p.scaledRows)] }

func scaleHorizontally(out []int16, row []byte, taps []filterTaps) {
	const shift = weightFractionBits - intermediateFractionBits
	out = out[:len(taps)]
	for x := range taps {
		w := taps[x].weights
		sum, from, i := int32(1<<shift/2), row[taps[x].firstIndex:][:len(w)], 0
		if len(w) >= 5 { // covers most of the taps, because decoders deliver about the right size
			sum, i = sum+w[0]*int32(from[0])+w[1]*int32(from[1])+w[2]*int32(from[2])+w[3]*int32(from[3])+w[4]*int32(from[4]), 5
		}
		for ; i < len(w); i++ {
			sum += w[i] * int32(from[i])
		}
		out[x] = int16(sum >> shift)
	}
}

// flushRow computes the next output row from the scaled source rows.
func (p *PlaneScaler) flushRow() {
	const shift = weightFractionBits + intermediateFractionBits
	sums, t := p.sums, p.yTaps[p.finishedRowCount]
	for i := 0; i < len(t.weights); i += 3 {
		var w [3]int32
		copy(w[:], t.weights[i:])
		y := t.firstIndex + i
		addWeightedRows(sums, p.scaledRow(y), p.scaledRow(y+1), p.scaledRow(y+2), w)
	}
	out := p.output[p.finishedRowCount*len(sums):][:len(sums)]
	for x, v := range sums {
		out[x] = byte(min(max((v+1<<shift/2)>>shift, 0), 255))
	}
	clear(sums)
	p.finishedRowCount++
}

// addWeightedRows adds three rows to sums in one pass, which is faster than three passes.
func addWeightedRows(sums []int32, a, b, c []int16, weights [3]int32) {
	a, b, c = a[:len(sums)], b[:len(sums)], c[:len(sums)]
	for x := range sums {
		sums[x] += weights[0]*int32(a[x]) + weights[1]*int32(b[x]) + weights[2]*int32(c[x])
	}
}

package resample

import "math"

// Weights are fixed-point numbers, and so are the samples between the two passes.
const (
	weightBits = 16
	spareBits  = 5
)

// taps are the samples that make one sample of the small picture: from first on, by weights.
type taps struct {
	first   int
	weights []int32
}

// weigh spreads n samples over the middle cut samples of a line that has length of them,
// by the cubic of Catmull and Rom, which is widened as much as the line shrinks.
func weigh(length, cut float64, n int) []taps {
	step := cut / float64(n)
	wide := max(step, 1)
	last := max(0, int(math.Ceil(length-1e-6))-1)
	list := make([]taps, n)
	for i := range list {
		middle := (length-cut)/2 + (float64(i)+0.5)*step - 0.5
		from, to := min(max(0, int(math.Ceil(middle-2*wide))), last), min(last, int(middle+2*wide))
		var all, sum float64
		for x := from; x <= to; x++ {
			all += cubic((float64(x) - middle) / wide)
		}
		t, given := taps{from, make([]int32, to-from+1)}, int32(0)
		for x := range t.weights { // what rounding takes from one goes to the next: they add up to one
			sum += cubic((float64(from+x) - middle) / wide)
			t.weights[x] = int32(math.Round(sum/all*(1<<weightBits))) - given
			given += t.weights[x]
		}
		list[i] = t
	}
	return list
}

func cubic(x float64) float64 {
	switch x = math.Abs(x); {
	case x < 1:
		return (1.5*x-2.5)*x*x + 1
	case x < 2:
		return ((-0.5*x+2.5)*x-4)*x + 2
	}
	return 0
}

// Plane scales one plane of a picture into its frame.
type Plane struct {
	out          []byte
	across, down []taps
	y            int       // the next row that comes
	done         int       // rows of out that are ready
	open         [][]int32 // the sums of the rows from done on that have begun
	narrow       []int32   // the last row, scaled in its width
}

func newPlane(out []byte, across, down []taps) *Plane {
	return &Plane{out: out, across: across, down: down, narrow: make([]int32, len(across))}
}

// Row takes the next row, from the top. It is as long as the plane is wide, or longer;
// rows below the picture are ignored.
func (p *Plane) Row(row []byte) {
	y := p.y
	p.y++
	if p.done == len(p.down) || y < p.down[p.done].first {
		return
	}
	p.squeeze(row)
	for i, t := range p.down[p.done:] {
		if y < t.first {
			break
		}
		if i == len(p.open) {
			p.open = append(p.open, make([]int32, len(p.narrow)))
		}
		sums, w := p.open[i][:len(p.narrow)], t.weights[y-t.first]
		for x, v := range p.narrow {
			sums[x] += v * w
		}
	}
	for p.done < len(p.down) && y == p.down[p.done].first+len(p.down[p.done].weights)-1 {
		p.finish()
	}
}

func (p *Plane) squeeze(row []byte) {
	const shift = weightBits - spareBits
	for x, t := range p.across {
		sum, from := int32(1<<shift/2), row[t.first:][:len(t.weights)]
		for i, w := range t.weights {
			sum += w * int32(from[i])
		}
		p.narrow[x] = sum >> shift
	}
}

// finish writes the first open row out; its memory serves a later one.
func (p *Plane) finish() {
	const shift = weightBits + spareBits
	sums := p.open[0]
	out := p.out[p.done*len(sums):][:len(sums)]
	for x, v := range sums {
		out[x] = byte(min(max((v+1<<shift/2)>>shift, 0), 255))
	}
	clear(sums)
	copy(p.open, p.open[1:])
	p.open[len(p.open)-1] = sums
	p.done++
}

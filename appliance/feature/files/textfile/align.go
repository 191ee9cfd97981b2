package textfile

import "slices"

// maxAlignmentCells bounds the time and memory of comparing two texts. One cell takes one byte. A
// comparison needs about as many cells as the number of lines from the first change to the last,
// times the number of changed lines.
const maxAlignmentCells = 8 << 20

// The costs of an alignment. Replacing a line is only slightly cheaper than deleting it and inserting
// another. The best alignment therefore keeps as many lines as possible, and among equal lines it
// assumes that a changed line has stayed in its place.
const (
	gapCost     int64 = 1 << 24
	replaceCost       = 2*gapCost - 1
	unreachable int64 = 1 << 60
)

// step is one step of an alignment.
type step byte

const (
	stepPair   step = iota // a line is kept or replaced
	stepDelete             // a line of the base is missing
	stepInsert             // a line is new
)

// align returns the cheapest steps that turn base into edited, or false if finding them would take
// more than maxAlignmentCells. It doubles a band around the diagonal of the edit distance table until
// no path outside the band can be cheaper (Ukkonen, "Algorithms for approximate string matching").
func align(base, edited []int) ([]step, bool) {
	growth := len(edited) - len(base)
	for margin := 8; ; margin *= 2 {
		b := band{low: max(min(growth, 0)-margin, -len(base)), high: min(max(growth, 0)+margin, len(edited))}
		if b.width() > maxAlignmentCells/(len(base)+1) {
			return nil, false
		}
		cost := b.fill(base, edited)
		isWholeTable := margin >= min(len(base), len(edited))
		if isWholeTable || cost <= gapCost*int64(b.width()) {
			return b.trace(len(base), len(edited)), true
		}
	}
}

// band holds the cells (i, j) of an edit distance table for which j-i is between low and high.
type band struct {
	low, high int
	lastSteps []step // the last step of the cheapest path to each cell, row by row
}

func (b *band) width() int { return b.high - b.low + 1 }

// fill computes the cells, and returns the cost of the cheapest path through the band.
func (b *band) fill(base, edited []int) int64 {
	width := b.width()
	b.lastSteps = make([]step, (len(base)+1)*width)
	// costs[k+1] belongs to the diagonal low+k, and each row overwrites the previous one.
	costs := slices.Repeat([]int64{unreachable}, width+2)
	costs[1-b.low] = 0
	for i := range len(base) + 1 {
		for j := max(i+b.low, 0); j <= min(i+b.high, len(edited)); j++ {
			k := j - i - b.low
			cost, last := costs[k+1], stepPair
			if i > 0 && j > 0 && base[i-1] != edited[j-1] {
				cost += replaceCost
			}
			if costs[k+2]+gapCost < cost {
				cost, last = costs[k+2]+gapCost, stepDelete
			}
			if costs[k]+gapCost < cost {
				cost, last = costs[k]+gapCost, stepInsert
			}
			costs[k+1] = cost
			b.lastSteps[i*width+k] = last
		}
	}
	return costs[len(edited)-len(base)-b.low+1]
}

// trace returns the cheapest path to the cell (i, j).
func (b *band) trace(i, j int) (steps []step) {
	for i > 0 || j > 0 {
		last := b.lastSteps[i*b.width()+j-i-b.low]
		steps = append(steps, last)
		if last != stepInsert {
			i--
		}
		if last != stepDelete {
			j--
		}
	}
	slices.Reverse(steps)
	return steps
}

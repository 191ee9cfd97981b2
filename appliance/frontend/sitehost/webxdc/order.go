package webxdc

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// An order is updates as they came to this box. Another box may have another: those of a house that was
// cut off come late. It is only ever added to, so a copy stays what it is.
type order []place

type place struct {
	*entry
	// sum stands for this update and all before it, in whatever order.
	sum uint64
}

func (o order) with(e *entry) order {
	h := sha256.Sum256([]byte(e.path()))
	sum := binary.BigEndian.Uint64(h[:])
	if len(o) > 0 {
		sum += o[len(o)-1].sum
	}
	return append(o, place{e, sum})
}

// only returns a new order of those that stay.
func (o order) only(stays func(*entry) bool) (rest order) {
	for _, p := range o {
		if stays(p.entry) {
			rest = rest.with(p.entry)
		}
	}
	return rest
}

// mark describes what a browser has that was given all of the order: sets of updates, each by its number and
// sum; all of them first, then ever fewer. It says nothing of times or of this box.
func (o order) mark() string {
	var sets []string
	for back := 0; back < len(o); back = max(1, 3*back) {
		n := len(o) - back
		sets = append(sets, fmt.Sprintf("%d.%x", n, o[n-1].sum))
	}
	return strings.Join(sets, "-")
}

// covered returns how many at the beginning of the order a browser with a mark has for sure. It may have
// more, and knows them when they come again: so nothing is missed, whichever box made the mark.
func (o order) covered(mark string) int {
	for set := range strings.SplitSeq(mark, "-") {
		count, sum, _ := strings.Cut(set, ".")
		if n, err := strconv.Atoi(count); err == nil && n > 0 && n <= len(o) && strconv.FormatUint(o[n-1].sum, 16) == sum {
			return n
		}
	}
	return 0
}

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
type updateOrder []orderedEntry

type orderedEntry struct {
	*indexEntry
	// prefixHash stands for this update and all before it, in whatever order.
	prefixHash uint64
}

func (o updateOrder) withAppended(e *indexEntry) updateOrder {
	h := sha256.Sum256([]byte(e.path()))
	sum := binary.BigEndian.Uint64(h[:])
	if len(o) > 0 {
		sum += o[len(o)-1].prefixHash
	}
	return append(o, orderedEntry{e, sum})
}

// filter returns a new order of those that stay.
func (o updateOrder) filter(keep func(*indexEntry) bool) (rest updateOrder) {
	for _, p := range o {
		if keep(p.indexEntry) {
			rest = rest.withAppended(p.indexEntry)
		}
	}
	return rest
}

// cursor describes what a browser has that was given all of the order: sets of updates, each by its number and
// sum; all of them first, then ever fewer. It says nothing of times or of this box.
func (o updateOrder) cursor() string {
	var prefixes []string
	for back := 0; back < len(o); back = max(1, 3*back) {
		n := len(o) - back
		prefixes = append(prefixes, fmt.Sprintf("%d.%x", n, o[n-1].prefixHash))
	}
	return strings.Join(prefixes, "-")
}

// receivedCount returns how many at the beginning of the order a browser with a mark has for sure. It may have
// more, and knows them when they come again: so nothing is missed, whichever box made the mark.
func (o updateOrder) receivedCount(cursor string) int {
	for prefix := range strings.SplitSeq(cursor, "-") {
		count, sum, _ := strings.Cut(prefix, ".")
		if n, err := strconv.Atoi(count); err == nil && n > 0 && n <= len(o) && strconv.FormatUint(o[n-1].prefixHash, 16) == sum {
			return n
		}
	}
	return 0
}

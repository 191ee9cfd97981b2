package webxdc

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// updateOrder is a list of a site's webxdc updates in the order in which they arrived at this box.
// Another box may have a different order, because the updates of a partitioned house arrive late.
// An order is only ever appended to, so a copy of the slice stays valid.
type updateOrder []orderedEntry

// orderedEntry is one update at its position in an updateOrder.
type orderedEntry struct {
	*indexEntry
	// prefixHash is an order-independent hash of this update and all updates before it.
	prefixHash uint64
}

// withAppended returns the order with e added at its end.
func (o updateOrder) withAppended(e *indexEntry) updateOrder {
	h := sha256.Sum256([]byte(e.path()))
	sum := binary.BigEndian.Uint64(h[:])
	if len(o) > 0 {
		sum += o[len(o)-1].prefixHash
	}
	return append(o, orderedEntry{e, sum})
}

// filter returns a new order with only the updates for which keep returns true.
func (o updateOrder) filter(keep func(*indexEntry) bool) (rest updateOrder) {
	for _, p := range o {
		if keep(p.indexEntry) {
			rest = rest.withAppended(p.indexEntry)
		}
	}
	return rest
}

// cursor returns the cursor with which a browser that has received all updates in o asks for later
// ones. The cursor lists prefixes of o, each as its length and hash: first all of o, then ever
// shorter prefixes. It contains no times and nothing specific to this box, so a box that has the
// updates in another order can still look for a prefix in common.
func (o updateOrder) cursor() string {
	var prefixes []string
	for back := 0; back < len(o); back = max(1, 3*back) {
		n := len(o) - back
		prefixes = append(prefixes, fmt.Sprintf("%d.%x", n, o[n-1].prefixHash))
	}
	return strings.Join(prefixes, "-")
}

// receivedCount returns how many updates at the start of o a browser with the given cursor is
// certain to have received. The browser may have later updates too, and recognizes them as
// duplicates when they are sent again. It therefore misses no update, whichever box made the
// cursor.
func (o updateOrder) receivedCount(cursor string) int {
	for prefix := range strings.SplitSeq(cursor, "-") {
		count, sum, _ := strings.Cut(prefix, ".")
		if n, err := strconv.Atoi(count); err == nil && n > 0 && n <= len(o) && strconv.FormatUint(o[n-1].prefixHash, 16) == sum {
			return n
		}
	}
	return 0
}

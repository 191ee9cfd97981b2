package kv

import (
	"bytes"
	"encoding/binary"
)

// A checksum tells that a record is true, not that none is missing or of an earlier day. So a file
// also has the sum of all their checksums, behind the position at which it was so: a version that
// knows nothing of it leaves it standing, and then it says nothing.
var sumKey = []byte("sum")

var errSum = damaged("the records are not those that were written")

// share is what a stored value adds to the sum.
func share(stored []byte) uint64 {
	if len(stored) < sealSize {
		return 0
	}
	return uint64(binary.LittleEndian.Uint32(stored[len(stored)-sealSize:]))
}

// notes are what a file says of itself, as far as it was read.
type notes struct{ applied, summed []byte }

func (n *notes) take(key, value []byte) {
	switch {
	case bytes.Equal(key, appliedKey) && len(value) == 16:
		n.applied = bytes.Clone(value)
	case bytes.Equal(key, sumKey) && len(value) == 24:
		n.summed = bytes.Clone(value)
	}
}

func (n notes) sum() (uint64, bool) {
	if n.applied == nil || !bytes.HasPrefix(n.summed, n.applied) {
		return 0, false
	}
	return binary.BigEndian.Uint64(n.summed[16:]), true
}

func (n notes) position() position {
	if n.applied == nil {
		return position{}
	}
	return position{binary.BigEndian.Uint64(n.applied), binary.BigEndian.Uint64(n.applied[8:])}
}

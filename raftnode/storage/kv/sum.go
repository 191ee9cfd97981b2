package kv

import (
	"bytes"
	"encoding/binary"
)

// A checksum tells that a record is true, not that none is missing or of an earlier day. So a file
// also has the sum of all their checksums, behind the position at which it was so: a version that
// knows nothing of it leaves it standing, and then it says nothing.
var checksumSumKey = []byte("sum")

var errSumMismatch = damageErrorf("the records are not those that were written")

// storedChecksum is what a stored value adds to the sum.
func storedChecksum(stored []byte) uint64 {
	if len(stored) < checksumSize {
		return 0
	}
	return uint64(binary.LittleEndian.Uint32(stored[len(stored)-checksumSize:]))
}

// fileMetadata are what a file says of itself, as far as it was read.
type fileMetadata struct{ appliedValue, sumValue []byte }

func (n *fileMetadata) addRecord(key, value []byte) {
	switch {
	case bytes.Equal(key, appliedKey) && len(value) == 16:
		n.appliedValue = bytes.Clone(value)
	case bytes.Equal(key, checksumSumKey) && len(value) == 24:
		n.sumValue = bytes.Clone(value)
	}
}

func (n fileMetadata) storedSum() (uint64, bool) {
	if n.appliedValue == nil || !bytes.HasPrefix(n.sumValue, n.appliedValue) {
		return 0, false
	}
	return binary.BigEndian.Uint64(n.sumValue[16:]), true
}

func (n fileMetadata) appliedPosition() raftPosition {
	if n.appliedValue == nil {
		return raftPosition{}
	}
	return raftPosition{binary.BigEndian.Uint64(n.appliedValue), binary.BigEndian.Uint64(n.appliedValue[8:])}
}

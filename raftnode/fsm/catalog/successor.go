package catalog

import "encoding/binary"

// IsSuccessorOf reports whether v has committed every write that an earlier catalog state has
// committed. This is true for every later state of the same log, however many write outcomes that
// state has deleted since.
func (v View) IsSuccessorOf(earlier View) bool {
	for k, b := range earlier.Reader.Scan([]byte{tableDedupFloors}, nil) {
		var earlierFloor, laterFloor uint64
		decode(k, b, &earlierFloor)
		if v.get(k, &laterFloor); laterFloor < earlierFloor {
			return false
		}
	}
	for k := range earlier.Reader.Scan([]byte{tableOutcomes}, nil) {
		var floor uint64
		incarnation, seq := k[1:len(k)-8], binary.BigEndian.Uint64(k[len(k)-8:])
		if v.get(append([]byte{tableDedupFloors}, incarnation...), &floor); seq >= floor && v.Reader.Get(k) == nil {
			return false
		}
	}
	return true
}

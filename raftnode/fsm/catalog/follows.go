package catalog

import "encoding/binary"

// Follows reports whether v has decided every write that an earlier state has. So it is
// with every later state of the same log, however much it has forgotten since.
func (v View) Follows(earlier View) bool {
	for k, b := range earlier.Reader.Scan([]byte{tableFloors}, nil) {
		var was, is uint64
		decode(k, b, &was)
		if v.get(k, &is); is < was {
			return false
		}
	}
	for k := range earlier.Reader.Scan([]byte{tableOutcomes}, nil) {
		var floor uint64
		incarnation, seq := k[1:len(k)-8], binary.BigEndian.Uint64(k[len(k)-8:])
		if v.get(append([]byte{tableFloors}, incarnation...), &floor); seq >= floor && v.Reader.Get(k) == nil {
			return false
		}
	}
	return true
}

package entry

import "math/rand/v2"

// What a box knows to be decided (catalog.Write.DedupFloor) was decided in one era of a space. In another it may not
// be so: whoever decided it went on alone, perhaps, and comes home later. So a box numbers its writes anew in
// each era, and an incarnation tells of which one it is. A leader takes no floor from another era.

// NewIncarnation draws an incarnation for writes of an era.
func NewIncarnation(era uint64) uint64 { return 1<<63 | rand.Uint64N(1<<55)<<8 | era&0xff }

// IsIncarnationOfEra reports whether an incarnation was drawn in an era.
func IsIncarnationOfEra(inc, era uint64) bool { return inc&0xff == era&0xff }

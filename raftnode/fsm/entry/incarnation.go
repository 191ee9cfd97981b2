package entry

import "math/rand/v2"

// An incarnation is the part of a write's ID that a box chooses at random at each start and in each
// era. (An era is a period in a shard's history. A new one starts when a replica continues without
// a majority of the voters.)
//
// A box reports in [catalog.Write.DedupFloor] which of its writes it knows to be committed. That
// knowledge holds only within one era of a space: the replica that committed the writes may have
// continued alone, to be merged back later. A box therefore restarts the numbering of its writes in
// each era, and the incarnation encodes the era. A leader ignores a floor from another era.

// NewIncarnation returns a random incarnation for writes in the given era. Its lowest byte is the
// lowest byte of the era.
func NewIncarnation(era uint64) uint64 { return 1<<63 | rand.Uint64N(1<<55)<<8 | era&0xff }

// IsIncarnationOfEra reports whether the incarnation inc was generated in the given era.
func IsIncarnationOfEra(inc, era uint64) bool { return inc&0xff == era&0xff }

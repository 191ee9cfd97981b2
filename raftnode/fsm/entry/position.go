package entry

import "cmp"

// Position is a place in the log of a shard.
type Position struct {
	Term  uint64 `cbor:"1,keyasint"`
	Index uint64 `cbor:"2,keyasint"`
}

// Compare orders the ends of logs as raft does in an election.
func (p Position) Compare(o Position) int {
	return cmp.Or(cmp.Compare(p.Term, o.Term), cmp.Compare(p.Index, o.Index))
}

// IsAtLeast reports whether a log that ends at p is as new as one that ends at o.
func (p Position) IsAtLeast(o Position) bool { return p.Compare(o) >= 0 }

package entry

import "cmp"

// Position identifies an entry in a shard's log by its term and index.
type Position struct {
	Term  uint64 `cbor:"1,keyasint"`
	Index uint64 `cbor:"2,keyasint"`
}

// Compare orders the last positions of two logs as Raft does in an election: by term, then by
// index.
func (p Position) Compare(o Position) int {
	return cmp.Or(cmp.Compare(p.Term, o.Term), cmp.Compare(p.Index, o.Index))
}

// IsAtLeast reports whether a log that ends at p is at least as up to date as a log that ends at o.
func (p Position) IsAtLeast(o Position) bool { return p.Compare(o) >= 0 }

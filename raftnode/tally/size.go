package tally

import (
	"maps"
	"math/bits"

	"redhen/provision/ident"
)

func (r Row) sizeInto(sizes map[ident.ShardID]int64) {
	if r.Count.Replica == 0 || r.Count.Shard == ident.CircleShard {
		delete(sizes, r.Count.Shard)
	} else {
		sizes[r.Count.Shard] = max(r.Bytes, 0)
	}
}

// roundSize keeps a plan from seeing another size with every write.
func roundSize(n int64) int64 {
	step := int64(1) << max(20, bits.Len64(uint64(n))-5)
	return (n + step - 1) &^ (step - 1)
}

// Sizes returns the bytes of the spaces at this box and those others that have told; nil below level 2.
func (t *Book) Sizes(self ident.BoxID, others []ident.BoxID) map[ident.BoxID]map[ident.ShardID]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.on {
		return nil
	}
	sizes := map[ident.BoxID]map[ident.ShardID]int64{self: {}}
	for _, row := range t.own {
		row.sizeInto(sizes[self])
	}
	for _, box := range others {
		if p := t.peers[box]; p != nil && p.bytes != nil {
			sizes[box] = maps.Clone(p.bytes)
		}
	}
	return sizes
}

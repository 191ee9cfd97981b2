package gc

import (
	"hash/maphash"

	"redhen/raftnode/storage/chunk"
)

// bloomFilter is the set of chunks that something needs, in little memory (Bloom, 1970):
// it never forgets one, and takes one in a thousand for needed that is not. Every
// sweep has a seed of its own, so that it is another one each time.
type bloomFilter struct {
	seed maphash.Seed
	bits []uint64
}

const (
	bloomBitsPerChunk = 16
	bloomHashCount    = 6
)

// newBloomFilter returns an empty set with room for about n chunks.
func newBloomFilter(n int) *bloomFilter {
	return &bloomFilter{maphash.MakeSeed(), make([]uint64, max(n, 64)*bloomBitsPerChunk/64)}
}

// forEachBit calls fn with each place of h until it returns false.
func (m *bloomFilter) forEachBit(h chunk.Hash, fn func(word *uint64, bit uint64) bool) bool {
	sum := maphash.Bytes(m.seed, h[:])
	a, b := sum>>32, sum|1
	for i := range uint64(bloomHashCount) {
		at := (a + i*b) % uint64(64*len(m.bits))
		if !fn(&m.bits[at/64], 1<<(at%64)) {
			return false
		}
	}
	return true
}

func (m *bloomFilter) add(h chunk.Hash) {
	m.forEachBit(h, func(word *uint64, bit uint64) bool { *word |= bit; return true })
}

func (m *bloomFilter) mayContain(h chunk.Hash) bool {
	return m.forEachBit(h, func(word *uint64, bit uint64) bool { return *word&bit != 0 })
}

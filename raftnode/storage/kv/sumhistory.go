package kv

import (
	"cmp"
	"slices"
	"sync"
)

// minSumHistoryLen is of how many of the last entries the sums are remembered, at least.
const minSumHistoryLen = 512

// sumHistory is what the sum of the records was after each of the last entries. It has a lock of its
// own, so that nobody who asks waits for the disk.
type sumHistory struct {
	mu      sync.Mutex
	entries []sumHistoryEntry // ascending, never empty once the store is open
}

type sumHistoryEntry struct{ index, sum uint64 }

func (t *sumHistory) reset(index, sum uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.entries = []sumHistoryEntry{{index, sum}}
}

func (t *sumHistory) add(index, sumDelta uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.entries) == 2*minSumHistoryLen {
		t.entries = slices.Delete(t.entries, 0, minSumHistoryLen)
	}
	t.entries = append(t.entries, sumHistoryEntry{index, t.entries[len(t.entries)-1].sum + sumDelta})
}

// ChecksumSumAt returns the sum of the checksums of all records as they were after an entry; false unless
// that is one of the last since the file was opened. Equal states have equal sums at every
// box, and others once in 2³².
func (s *Store) ChecksumSumAt(index uint64) (uint64, bool) {
	t := &s.sumHistory
	t.mu.Lock()
	defer t.mu.Unlock()
	i, ok := slices.BinarySearchFunc(t.entries, index, func(s sumHistoryEntry, index uint64) int { return cmp.Compare(s.index, index) })
	if !ok {
		return 0, false
	}
	return t.entries[i].sum, true
}

// checksumSumDelta is what the changes add to the sum of the base.
func (l *Layer) checksumSumDelta() (d uint64) {
	l.changes.Scan(func(k string, v []byte) bool {
		key := []byte(k)
		if old := l.base.Get(key); old != nil {
			d -= uint64(recordChecksum(key, old))
		}
		if v != nil {
			d += uint64(recordChecksum(key, v))
		}
		return true
	})
	return d
}

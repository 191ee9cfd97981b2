package kv

import (
	"cmp"
	"slices"
	"sync"
)

// minSumHistoryLen is the minimum number of recent entries for which the checksum sum is
// remembered.
const minSumHistoryLen = 512

// sumHistory records the sum of all record checksums after each recent entry. It has its own lock,
// so that queries never wait for the disk.
type sumHistory struct {
	mu      sync.Mutex
	entries []sumHistoryEntry // by ascending index; never empty once the store is open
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

// ChecksumSumAt returns the sum of all record checksums as it was after the entry at index. It
// returns false unless that entry is one of the most recent since the file was opened. Equal states
// have equal sums on every box. Different states have equal sums once in 2³² cases.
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

// checksumSumDelta returns the amount that the layer's changes add to the checksum sum of its base.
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

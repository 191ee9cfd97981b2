package kv

import (
	"cmp"
	"slices"
	"sync"
)

// traced is of how many of the last entries the sums are remembered, at least.
const traced = 512

// trace is what the sum of the records was after each of the last entries. It has a lock of its
// own, so that nobody who asks waits for the disk.
type trace struct {
	mu    sync.Mutex
	steps []traceStep // ascending, never empty once the store is open
}

type traceStep struct{ index, sum uint64 }

func (t *trace) begin(index, sum uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.steps = []traceStep{{index, sum}}
}

func (t *trace) add(index, difference uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.steps) == 2*traced {
		t.steps = slices.Delete(t.steps, 0, traced)
	}
	t.steps = append(t.steps, traceStep{index, t.steps[len(t.steps)-1].sum + difference})
}

// SumAt returns the sum of the checksums of all records as they were after an entry; false unless
// that is one of the last since the file was opened. Equal states have equal sums at every
// box, and others once in 2³².
func (s *Store) SumAt(index uint64) (uint64, bool) {
	t := &s.trace
	t.mu.Lock()
	defer t.mu.Unlock()
	i, ok := slices.BinarySearchFunc(t.steps, index, func(s traceStep, index uint64) int { return cmp.Compare(s.index, index) })
	if !ok {
		return 0, false
	}
	return t.steps[i].sum, true
}

// difference is what the changes add to the sum of the base.
func (l *Layer) difference() (d uint64) {
	l.changed.Scan(func(k string, v []byte) bool {
		key := []byte(k)
		if old := l.base.Get(key); old != nil {
			d -= uint64(checksum(key, old))
		}
		if v != nil {
			d += uint64(checksum(key, v))
		}
		return true
	})
	return d
}

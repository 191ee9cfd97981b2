package raftnode_test

import "testing"

// TestRandomGarbage runs random user operations and faults. Garbage collection must never remove a
// chunk that its box needs, and must eventually remove all other chunks.
func TestRandomGarbage(t *testing.T) {
	forEachSeed(t, 4, func(t *testing.T, seed uint64) {
		runGCScenario(t, seed, func(w *gcScenario) {
			if w.runSteps(25); w.firstViolation != nil {
				w.Fatal(w.firstViolation)
			}
			if w.checkAllGarbageCollected(); w.firstViolation != nil {
				w.Fatal(w.firstViolation)
			}
		})
	})
}

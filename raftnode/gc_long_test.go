//go:build long

package raftnode_test

import (
	"cmp"
	"fmt"
	"testing"

	"redhen/provision/testtier"
)

// TestGC_RemovesExactlyTheGarbage runs random user operations and faults. Garbage collection must
// never remove a chunk that its box needs, and must eventually remove all other chunks.
func TestGC_RemovesExactlyTheGarbage(t *testing.T) {
	seeds, steps := cmp.Or(*seedsFlag, 4), 25
	if !testtier.Long {
		seeds, steps = 1, 8
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withGCScenario(t, seed, func(w *gcScenario) {
				if w.runSteps(steps); w.firstViolation != nil {
					w.Fatal(w.firstViolation)
				}
				w.checkAllGarbageCollected()
				if w.firstViolation != nil {
					w.Fatal(w.firstViolation)
				}
			})
		})
	}
}

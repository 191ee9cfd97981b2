//go:build seeded

package raftnode_test

import (
	"testing"

	"redhen/raftnode/raftnodetest/seeded"
)

// TestSeed_DeterminesTheRun checks that the same seed produces the same network trace. A new source
// of randomness, such as a map whose keys are pointers, would make replays useless.
func TestSeed_DeterminesTheRun(t *testing.T) {
	trace := func(seed uint64) (trace uint64) {
		seeded.Run(t, seed, func(t *testing.T) { trace = runTwoHousesScenario(t, seed).c.Network.TraceHash() })
		return trace
	}
	first, other, again := trace(1), trace(2), trace(1)
	if again != first || other == first {
		t.Errorf("network traces of seeds 1, 2 and 1: %x, %x, %x; want only the first and last equal", first, other, again)
	}
}

//go:build long

package raftnode_test

import (
	"cmp"
	"fmt"
	"testing"

	"redhen/provision/testtier"
)

// TestOnlyGarbageGoes: whatever people do and boxes suffer, no chunk goes that
// something at its box needs; and in the end all garbage goes.
func TestOnlyGarbageGoes(t *testing.T) {
	seeds, steps := cmp.Or(*seedsFlag, 4), 25
	if !testtier.Long {
		seeds, steps = 1, 8
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inSweeper(t, seed, func(w *sweeper) {
				if w.run(steps); w.lie != nil {
					w.Fatal(w.lie)
				}
				w.garbageGoes()
				if w.lie != nil {
					w.Fatal(w.lie)
				}
			})
		})
	}
}

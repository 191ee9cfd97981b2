//go:build bench && linux

package arm64bench

import (
	"flag"
	"fmt"
	"slices"
	"testing"
)

var workloadFlag = flag.String("workload", "", "run this workload, as the emulated program")

// TestCount prints the instructions of each workload. It checks that a Pi 4 executes no crypto
// instruction, and that a Pi 5 uses them wherever they apply.
func TestCount(t *testing.T) {
	e := newEmulator(t)
	fmt.Printf("%-22s %9s %9s\n", "instructions", "Pi 4", "Pi 5")
	for _, w := range workloads() {
		t.Run(w.name, func(t *testing.T) {
			if w.needsPhotos {
				writeSamplePhotos(t, e)
			}
			without := w.count(t, e, pi4)
			with := w.count(t, e, pi5)
			fmt.Printf("%-22s %9.2f %9.2f %s\n", w.name, without.total/w.unit.divisor, with.total/w.unit.divisor, w.unit.name)
			if without.crypto > 0 {
				t.Errorf("the Pi 4 executed %.0f crypto instructions", without.crypto)
			}
			if w.isAccelerated && with.crypto < with.total/20 {
				t.Errorf("only %.0f of the Pi 5's %.0f instructions are crypto instructions", with.crypto, with.total)
			}
			if got := without.total / w.unit.divisor; w.limit > 0 && got > w.limit {
				t.Errorf("the Pi 4 needs %.2f %s, want at most %.2f", got, w.unit.name, w.limit)
			}
		})
	}
}

// TestWorkload is the part that runs under QEMU.
func TestWorkload(t *testing.T) {
	all := workloads()
	i := slices.IndexFunc(all, func(w workload) bool { return w.name == *workloadFlag })
	if i < 0 {
		t.Skip("TestCount runs this test")
	}
	all[i].run(t)
}

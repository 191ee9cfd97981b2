//go:build night && linux

package datadir

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"redhen/provision/atomicfile"
)

// Each cut is made twice. The first loses everything that was not synced. Before the second, an
// unrelated sync commits the journal, so that new names survive without their unsynced content.
func TestKernel_PowerCutAtEveryOperation(t *testing.T) {
	for n, interrupted := 1, true; interrupted && !t.Failed(); n++ {
		interrupted = false
		for _, commitJournal := range []bool{false, true} {
			t.Run(fmt.Sprint(n, commitJournal), func(t *testing.T) {
				b, v := newKernelBox(t, 48<<20, true)
				hooked := b.fs.(hookFS)
				hooked.before = func(op, path string) error {
					if op == "write" && strings.Contains(path, "/wipe/") {
						return nil // these writes are all alike, and the cut before their sync covers them
					}
					return b.hook(op, path)
				}
				b.fs = hooked
				interrupted = b.interruptAt(n, func() {
					if commitJournal {
						_ = atomicfile.Replace(filepath.Join(v.Dir, "unrelated"), nil) // fails while the disk is full
					}
					v.CutPower()
				})
				v.Remount()
				b.checkResumes()
				b.checkImage(v)
			})
		}
	}
}

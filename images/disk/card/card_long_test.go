//go:build long

package card

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"redhen/images/layout"
	"redhen/provision/testtier"
)

// An independent implementation, mtools, can read the FAT partition.
func TestMakeFAT_IsReadableByMtools(t *testing.T) {
	mcopy := testtier.RequireTool(t, "mcopy")
	f := newTestImage(t, sampleFiles())
	at := fmt.Sprintf("%s@@%d", f.Name(), int64(layout.BootPartitionOffset))
	for name, want := range sampleFiles() {
		cmd := exec.Command(mcopy, "-n", "-i", at, "::"+name, "-")
		cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8")
		got, err := cmd.Output()
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %d bytes, %v; want %d", name, len(got), err, len(want))
		}
	}
}

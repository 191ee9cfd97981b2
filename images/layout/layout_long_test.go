//go:build long

package layout

import (
	"os/exec"
	"strings"
	"testing"

	"redhen/provision/testtier"
)

// TestLinuxReadsTheTable asks the tool that people would ask.
func TestLinuxReadsTheTable(t *testing.T) {
	sfdisk := testtier.Tool(t, "sfdisk")
	f := disk(t, ImageSize)
	if err := WriteTable(f, ARM64, ImageSize); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(sfdisk, "--dump", f.Name()).CombinedOutput()
	if err != nil {
		t.Fatalf("sfdisk: %v\n%s", err, out)
	}
	for part := BootPart; part <= DataPart; part++ {
		if !strings.Contains(string(out), PartGUID(part)) {
			t.Errorf("partition %d is missing:\n%s", part, out)
		}
	}
}

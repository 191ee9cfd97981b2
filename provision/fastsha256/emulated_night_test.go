//go:build night && linux

package fastsha256

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestARM64_PassesUnderEmulation runs the other tests of this package on an emulated processor, with
// and without SHA instructions.
func TestARM64_PassesUnderEmulation(t *testing.T) {
	program := filepath.Join(t.TempDir(), "arm64.test")
	build := exec.Command("go", "test", "-c", "-vet=asmdecl", "-o", program)
	build.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("compile for arm64: %v\n%s", err, out)
	}
	for _, setting := range []string{"cpu.sha2=off", "cpu.sha2=on"} {
		run := exec.Command("qemu-aarch64", "-cpu", "cortex-a72", program, "-test.v")
		run.Env = append(os.Environ(), "GODEBUG="+setting)
		out, err := run.CombinedOutput()
		if err != nil || !strings.Contains(string(out), "PASS: TestNew_UsesAssembly") {
			t.Errorf("%s: %v\n%s", setting, err, out)
		}
	}
}

package fastsha256

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/cpu"
)

func TestNew_UsesAssemblyOnlyWithoutSHAInstructions(t *testing.T) {
	want := !cpu.ARM64.HasSHA2 || strings.Contains(os.Getenv("GODEBUG"), "cpu.sha2=off")
	if _, got := New().(*digest); got != want {
		t.Errorf("uses the assembly: %t, want %t", got, want)
	}
}

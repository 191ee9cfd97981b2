package build

import (
	"io"
	"os/exec"
	"strings"
	"testing"

	"redhen/images/layout"
)

func TestConfig_RejectsInvalidValues(t *testing.T) {
	for name, c := range map[string]Config{
		"no board":  {ModuleDir: ".", OutputDir: ".", ReleaseName: "x", ReleaseNumber: 1e9},
		"no folder": {Board: layout.AMD64, ReleaseName: "x", ReleaseNumber: 1e9},
		"no commit": {Board: layout.AMD64, ModuleDir: t.TempDir(), OutputDir: "."},
		"no time":   {Board: layout.AMD64, ModuleDir: ".", OutputDir: ".", ReleaseName: "x", ReleaseNumber: 2},
	} {
		if err := c.validateAndSetDefaults(t.Context()); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestRunCommand_IncludesOutputInError(t *testing.T) {
	err := runCommand(exec.Command("sh", "-c", "echo no such thing; exit 3"), io.Discard)
	if err == nil || !strings.Contains(err.Error(), "no such thing") {
		t.Errorf("got %v", err)
	}
}

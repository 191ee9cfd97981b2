package build

import (
	"io"
	"os/exec"
	"strings"
	"testing"

	"redhen/images/layout"
)

func TestBadConfigsAreRefused(t *testing.T) {
	for name, c := range map[string]Config{
		"no board":  {Module: ".", Out: ".", Release: "x", Number: 1e9},
		"no folder": {Board: layout.AMD64, Release: "x", Number: 1e9},
		"no commit": {Board: layout.AMD64, Module: t.TempDir(), Out: "."},
		"no time":   {Board: layout.AMD64, Module: ".", Out: ".", Release: "x", Number: 2},
	} {
		if err := c.validate(t.Context()); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestWhatAToolSaidIsInTheError(t *testing.T) {
	err := run(exec.Command("sh", "-c", "echo no such thing; exit 3"), io.Discard)
	if err == nil || !strings.Contains(err.Error(), "no such thing") {
		t.Errorf("got %v", err)
	}
}

package appliance

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/degraded"
)

// Rule: a box whose process dies soon after every start has a page in between, and is tried again.
func TestABoxThatDiesHasAPage(t *testing.T) {
	const dying = "REDHEN_TEST_DYING"
	if dir := os.Getenv(dying); dir != "" {
		t.Fatal(Serve(t.Context(), config(dir), func(b api.Box) error {
			go func() { panic("a bad byte" + b.Stuck.Code + "!") }()
			return nil
		}))
	}
	t.Parallel()
	dir := t.TempDir()
	for range 2 {
		box := exec.CommandContext(t.Context(), os.Args[0], "-test.run", t.Name())
		box.Env = append(os.Environ(), dying+"="+dir)
		if said, _ := box.CombinedOutput(); !strings.Contains(string(said), "a bad byte!") {
			t.Fatalf("it does not start at once, or does not die: %s", said)
		}
	}
	s := serveBox(t, dir)
	if b := <-s; b.Stuck.Code != degraded.Stopped || !strings.Contains(b.Stuck.Detail, "a bad byte") || b.Pages == "" {
		t.Fatalf("the third start: %+v", b)
	}
	s.awaitFree(t)
}

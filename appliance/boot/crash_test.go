package boot

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/degraded"
)

// If the process crashes soon after every start, the next start serves a fallback page and then
// tries the box again.
func TestServe_ShowsFallbackPageAfterCrashLoop(t *testing.T) {
	const crashEnvVar = "REDHEN_TEST_DYING"
	if dir := os.Getenv(crashEnvVar); dir != "" {
		t.Fatal(Serve(t.Context(), testConfig(dir), func(b boxapi.BoxInfo) error {
			go func() { panic("a bad byte" + b.DegradedReason.Code + "!") }()
			return nil
		}))
	}
	t.Parallel()
	dir := t.TempDir()
	for range 2 {
		box := exec.CommandContext(t.Context(), os.Args[0], "-test.run", t.Name())
		box.Env = append(os.Environ(), crashEnvVar+"="+dir)
		if output, _ := box.CombinedOutput(); !strings.Contains(string(output), "a bad byte!") {
			t.Fatalf("it does not start at once, or does not die: %s", output)
		}
	}
	s := serveInBackground(t, dir)
	if b := <-s; b.DegradedReason.Code != degraded.CodeStoppedUnexpectedly || !strings.Contains(b.DegradedReason.Detail, "a bad byte") || b.WebAddress == "" {
		t.Fatalf("the third start: %+v", b)
	}
	s.waitUntilOperational(t)
}

package testtier

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// RunInNetworkNamespace runs a test again in a child process that has its own network namespace. It
// returns true in the child process and false in the parent.
func RunInNetworkNamespace(t *testing.T) bool {
	t.Helper()
	const childEnvVar = "REDHEN_TEST_INSIDE"
	if os.Getenv(childEnvVar) != "" {
		return true
	}
	cmd := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), childEnvVar+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return false
}

// RunIP runs ip(8) commands and returns their output.
func RunIP(t *testing.T, commands ...string) string {
	t.Helper()
	cmd := exec.Command(RequireTool(t, "ip"), "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("ip %q: %v: %s", commands, err, out)
	}
	return string(out)
}

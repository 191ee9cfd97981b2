package boardtest

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// RunInNamespaces runs a test again in a child process that has its own network, mounts and process
// IDs, so that no packet leaves the test and no process outlives it. It returns true in the child
// and false in the parent.
func RunInNamespaces(t *testing.T) bool {
	const childEnvVar = "REDHEN_TEST_INSIDE"
	if os.Getenv(childEnvVar) != "" {
		return true
	}
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run", "^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), childEnvVar+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Fatal(err)
	}
	return false
}

// RunIP runs ip(8) commands and returns their output.
func RunIP(t *testing.T, commands ...string) string {
	t.Helper()
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("ip %q: %v: %s", commands, err, out)
	}
	return string(out)
}

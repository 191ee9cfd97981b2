//go:build long

package localname

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// runInNetworkNamespace keeps a test's multicast traffic off the machine's network. It runs the
// test again in a child process that has its own network namespace. It returns true in the child
// process and false in the parent.
func runInNetworkNamespace(t *testing.T) bool {
	const childEnvVar = "REDHEN_TEST_INSIDE"
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(`link add lan type veth peer name port
		addr add 192.0.2.7/24 dev lan
		link set lo up
		link set lan up
		link set port up
		route add default dev lan
`)
	isChild := os.Getenv(childEnvVar) != ""
	if !isChild {
		cmd = exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), childEnvVar+"=1")
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return isChild
}

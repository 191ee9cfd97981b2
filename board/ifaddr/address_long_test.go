//go:build long

package ifaddr

import (
	"context"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// enterNetworkNamespace moves the test's goroutine into a new network namespace. The goroutine's
// thread is never unlocked, so the namespace ends with the goroutine. Sockets that the goroutine
// opens and programs that it starts are in the namespace.
func enterNetworkNamespace(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("ip"); err != nil {
		t.Fatal("ip is not installed: make setup")
	}
	runtime.LockOSThread()
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		t.Fatalf("this machine gives no network namespace: %v", err)
	}
}

// runIPCommands runs ip(8) commands and returns their output.
func runIPCommands(t *testing.T, commands ...string) string {
	t.Helper()
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("ip %q: %v: %s", commands, err, out)
	}
	return string(out)
}

// When a lease ends, none of the network's addresses and routes remain, and the interface is ready
// for the next network.
func TestRunDHCP_RemovesAddressesAndRoutes(t *testing.T) {
	enterNetworkNamespace(t)
	runIPCommands(t, "link add lan type veth peer name port", "link set lan up", "link set port up")
	canceledCtx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 2 {
		if err := Add("port", "192.0.2.7/24"); err != nil {
			t.Fatal(err)
		}
		runIPCommands(t, "route add default via 192.0.2.1", "addr add 2001:db8::7/64 dev port nodad", "route add default via fe80::1 dev port")
		if err := RunDHCP(canceledCtx, nil, "dhcp", "port", 0); err != nil {
			t.Fatal(err)
		}
		left := runIPCommands(t, "addr show", "route show table all")
		for _, old := range []string{"192.0.2.", "2001:db8:", "default via"} {
			if strings.Contains(left, old) {
				t.Fatalf("%s is left:\n%s", old, left)
			}
		}
	}
}

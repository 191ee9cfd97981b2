package homenet

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Host is a simulated computer on a home network. It has its own network namespace.
type Host struct {
	Namespace string
	Address   netip.Addr
	DNSServer string // optional IP address of the resolver for names outside .local
}

// Command returns a command that runs a program on the host.
func (h Host) Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "ip", append([]string{"netns", "exec", h.Namespace, name}, args...)...)
}

// Dial connects as a program on the host would. The address must be numeric, not a host name.
func (h Host) Dial(ctx context.Context, network, addr string) (c net.Conn, err error) {
	nsErr := h.RunInNamespace(func() { c, err = new(net.Dialer).DialContext(ctx, network, addr) })
	if nsErr != nil {
		return nil, nsErr
	}
	return c, err
}

// disableDuplicateAddressDetection makes the host's link-local IPv6 address usable as soon as its
// link is up. Otherwise the address appears a second or two later, and Chromium then aborts the page
// that it is loading with ERR_NETWORK_CHANGED.
func (h Host) disableDuplicateAddressDetection(t testing.TB) {
	t.Helper()
	var err error
	nsErr := h.RunInNamespace(func() { err = os.WriteFile("/proc/sys/net/ipv6/conf/eth0/accept_dad", []byte("0"), 0) })
	if errors.Is(err, fs.ErrNotExist) { // the kernel has no IPv6
		err = nil
	}
	if err := errors.Join(nsErr, err); err != nil {
		t.Fatal(err)
	}
}

// WaitForLink waits until the kernel reports the host's link as up, which it may delay by a second.
func (h Host) WaitForLink(t testing.TB) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		out, err := exec.Command("ip", "-n", h.Namespace, "link", "show", "eth0").CombinedOutput()
		if bytes.Contains(out, []byte("state UP")) {
			return
		}
		if err != nil || time.Now().After(deadline) {
			t.Fatalf("the link of %s is not up: %v: %s", h.Namespace, err, out)
		}
	}
}

// RunInNamespace calls fn in the network namespace of the host. Sockets that fn opens stay in that
// namespace.
func (h Host) RunInNamespace(fn func()) error {
	originalNS, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer originalNS.Close()
	hostNS, err := os.Open("/run/netns/" + h.Namespace)
	if err != nil {
		return err
	}
	defer hostNS.Close()
	runtime.LockOSThread()
	if err := unix.Setns(int(hostNS.Fd()), unix.CLONE_NEWNET); err != nil {
		runtime.UnlockOSThread()
		return err
	}
	fn()
	if err := unix.Setns(int(originalNS.Fd()), unix.CLONE_NEWNET); err != nil {
		return err // the thread stays locked, so no other goroutine runs in the wrong namespace
	}
	runtime.UnlockOSThread()
	return nil
}

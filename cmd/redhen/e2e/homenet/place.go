package homenet

import (
	"context"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"

	"golang.org/x/sys/unix"
)

// Place is a computer at a home's network.
type Place struct {
	Namespace string
	Address   netip.Addr
}

// Command is a program that runs there.
func (p Place) Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "ip", append([]string{"netns", "exec", p.Namespace, name}, args...)...)
}

// Dial connects as a program there would, to an address without a name.
func (p Place) Dial(ctx context.Context, network, addr string) (c net.Conn, err error) {
	inside := p.do(func() { c, err = new(net.Dialer).DialContext(ctx, network, addr) })
	if inside != nil {
		return nil, inside
	}
	return c, err
}

// do calls fn in the namespace: what is opened there stays there.
func (p Place) do(fn func()) error {
	here, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer here.Close()
	there, err := os.Open("/run/netns/" + p.Namespace)
	if err != nil {
		return err
	}
	defer there.Close()
	runtime.LockOSThread()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		runtime.UnlockOSThread()
		return err
	}
	fn()
	if err := unix.Setns(int(here.Fd()), unix.CLONE_NEWNET); err != nil {
		return err // the thread stays locked, and ends with its goroutine
	}
	runtime.UnlockOSThread()
	return nil
}

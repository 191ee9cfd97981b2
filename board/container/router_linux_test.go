//go:build long

package container_test

import (
	"runtime"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// homeRouter is a network namespace that plays the home router, and every host at home and on
// the internet. It has no way out.
type homeRouter struct{ calls chan func() }

// newRouter connects the test's namespace, as 192.168.1.2 on eth0, to a router at 192.168.1.1 on
// lan0. The router also answers at further addresses, which are in CIDR notation.
func newRouter(t *testing.T, addrs ...string) *homeRouter {
	r := &homeRouter{make(chan func())}
	go func() { // ends with the child process
		runtime.LockOSThread()
		for call := range r.calls {
			call()
		}
	}()
	var err error
	var thread int
	r.Run(func() { thread, err = unix.Gettid(), unix.Unshare(unix.CLONE_NEWNET) })
	veth := netlink.NewVeth(netlink.NewLinkAttrs())
	veth.Name, veth.PeerName, veth.PeerNamespace = "eth0", "lan0", netlink.NsPid(thread)
	check(t, err)
	check(t, netlink.LinkAdd(veth))
	r.Run(func() { setUpLink(t, "lo"); setUpLink(t, "lan0", append(addrs, "192.168.1.1/24")...) })
	setUpLink(t, "eth0", "192.168.1.2/24")
	check(t, netlink.RouteAdd(&netlink.Route{Gw: []byte{192, 168, 1, 1}}))
	return r
}

// Run calls f in the router's namespace. Sockets that f opens stay there.
func (r *homeRouter) Run(f func()) {
	done := make(chan struct{})
	r.calls <- func() { defer close(done); f() }
	<-done
}

func setUpLink(t *testing.T, name string, addrs ...string) {
	for _, addr := range addrs {
		addAddr(t, name, addr)
	}
	check(t, netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: name}}))
}

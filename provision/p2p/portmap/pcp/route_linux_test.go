//go:build long

package pcp

import (
	"errors"
	"net/netip"
	"runtime"
	"syscall"
	"testing"
	"time"

	"redhen/provision/testtier"
)

// enterNetworkNamespace moves the test's goroutine into a new network namespace. The thread is
// never unlocked, so the namespace ends with the goroutine. Sockets that the goroutine opens and
// programs that it starts are in that namespace.
func enterNetworkNamespace(t *testing.T) {
	t.Helper()
	testtier.RequireTool(t, "ip")
	runtime.LockOSThread()
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		t.Fatalf("this machine gives no network namespace: %v", err)
	}
}

// TestRouteTo_UsesRoutingTable checks that RouteTo finds the router in the routing table, and that
// Map sends requests from the source address of that route. This must also work if the router has
// only a link-local address, as every IPv6 router does.
func TestRouteTo_UsesRoutingTable(t *testing.T) {
	for name, c := range map[string]struct{ router, zone, box, net, remote string }{
		"IPv4":            {"192.0.2.1", "", "192.0.2.7", "/24", "198.51.100.1"},
		"link-local IPv6": {"fe80::1", "%11", "2001:db8::7", "/64 nodad", "2001:db8:ffff::1"},
	} {
		t.Run(name, func(t *testing.T) {
			enterNetworkNamespace(t)
			remote := netip.MustParseAddr(c.remote)
			if _, err := RouteTo(remote); err == nil {
				t.Fatal("a router is found without a network")
			}
			testtier.RunIP(t, "link set lo up", "link add lan index 11 type veth peer name eth0", "link set lan up", "link set eth0 up",
				"addr add "+c.box+c.net+" dev eth0", "route add default via "+c.router+" dev eth0", "addr add "+c.router+c.net+" dev lan")
			testtier.RunIP(t, "route add "+c.box+" dev lan") // the router's return route
			route, err := RouteTo(remote)
			if err != nil {
				t.Fatal(err)
			}
			req := Request{Protocol: ProtocolUDP, Port: 4717, ExternalPort: 4717}
			if _, _, err := Map(t.Context(), route, req, time.Hour); !errors.Is(err, ErrNoResponse) {
				t.Fatalf("a router without PCP: %v", err)
			}
			(&fakeRouter{port: ServerPort, respond: func(m mapMessage) mapMessage {
				m.externalAddr = netip.AddrPortFrom(m.clientAddr, m.internalPort)
				return m
			}}).start(t, c.router+c.zone)
			if got, _, err := Map(t.Context(), route, req, time.Hour); err != nil || got != netip.AddrPortFrom(netip.MustParseAddr(c.box), 4717) {
				t.Errorf("got %v, %v; want a hole for %s", got, err, c.box)
			}
		})
	}
}

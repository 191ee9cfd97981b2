//go:build !race || long

package p2ptest

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/portmap"
	"redhen/provision/testtier"
)

// TestReachability_DiagnosesObstacle checks that a box determines whether it is reachable from the
// internet and, if not, why. The other boxes must learn the same from its signed record.
func TestReachability_DiagnosesObstacle(t *testing.T) {
	testtier.LongOnly(t)
	home := func(nat NATType, m PortMapPolicy, udp bool) func(*Network) *Machine {
		return func(n *Network) *Machine {
			r := n.AddRouter(nat)
			r.SetPortMapPolicy(m)
			r.SetUDPBlocked(!udp)
			return r.AddMachine()
		}
	}
	for _, c := range []struct {
		name         string
		machine      func(*Network) *Machine
		want         addrbook.Obstacle
		router       portmap.Status
		symmetricNAT bool
	}{
		{"a rented server", (*Network).AddMachine, addrbook.ObstacleNone, portmap.StatusNoRouter, false},
		{"a plain home", home(PortRestricted, PortMapUnsupported, true), addrbook.ObstacleNoPortMapping, portmap.StatusNoRouter, false},
		{"a strict router", home(Symmetric, PortMapUnsupported, true), addrbook.ObstacleNoPortMapping, portmap.StatusNoRouter, true},
		{"a router that refuses", home(PortRestricted, PortMapRefuse, true), addrbook.ObstacleMappingRefused, portmap.StatusRefused, false},
		{"a router that passes the port", home(Symmetric, PortMapAllow, true), addrbook.ObstacleNone, portmap.StatusMapped, false},
		{"a router that lies", home(PortRestricted, PortMapFakeSuccess, true), addrbook.ObstacleFirewall, portmap.StatusMapped, false},
		{"no UDP", home(PortRestricted, PortMapUnsupported, false), addrbook.ObstacleUDPBlocked, portmap.StatusNoRouter, false},
		{"behind a provider's NAT", func(n *Network) *Machine {
			r := n.AddRouter(PortRestricted).AddInnerRouter(PortRestricted)
			r.SetPortMapPolicy(PortMapAllow)
			return r.AddMachine()
		}, addrbook.ObstacleCarrierNAT, portmap.StatusMappedToPrivateAddr, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New(Config{OneWayLatency: 20 * time.Millisecond})
				a, x, y := startEchoBox(t, c.machine(n), 1), startEchoBox(t, n.AddMachine(), 2), startEchoBox(t, n.AddMachine(), 3)
				FormCircle(t, a, x, y)
				a.WaitFor(t, "an outlook", 2*time.Minute, func() bool { return a.Reachability().InboundObstacle == c.want })
				time.Sleep(time.Minute) // the diagnosis must stay the same
				o := a.Reachability()
				if o.InboundObstacle != c.want || o.PortMapStatus != c.router || o.IsBehindSymmetricNAT != c.symmetricNAT {
					t.Errorf("outlook %+v, want wall %d, router %v, strict %v", o, c.want, c.router, c.symmetricNAT)
				}
				if (len(o.ReachableAddrs) > 0) != (c.want == addrbook.ObstacleNone) {
					t.Errorf("open at %v, wall %d", o.ReachableAddrs, o.InboundObstacle)
				}
				x.WaitFor(t, "the record", time.Minute, func() bool {
					r := x.ReachabilityOf(a.Self())
					return r.Obstacle == c.want && slices.Equal(r.ReachableAddrs, o.ReachableAddrs)
				})
			})
		})
	}
}

// TestReachability_FollowsAddressChange checks that reachability is tested again after an address
// change and that the old address no longer counts.
func TestReachability_FollowsAddressChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		r := n.AddRouter(PortRestricted)
		r.SetPortMapPolicy(PortMapAllow)
		a, x := startEchoBox(t, r.AddMachine(), 1), startEchoBox(t, n.AddMachine(), 2)
		FormCircle(t, a, x)
		reachableAt := func(ip netip.Addr) func() bool {
			return func() bool {
				o := a.Reachability()
				return o.InboundObstacle == addrbook.ObstacleNone && slices.Equal(o.ReachableAddrs, []netip.AddrPort{netip.AddrPortFrom(ip, ListenPort)})
			}
		}
		a.WaitFor(t, "reached", 2*time.Minute, reachableAt(r.WANAddr()))
		time.Sleep(5 * time.Minute)
		a.WaitFor(t, "reached at the new address", 3*time.Minute, reachableAt(r.ChangeWANAddr()))
		time.Sleep(5 * time.Minute)
		r.SetPortMapPolicy(PortMapRefuse)
		r.ClearPortForwards()
		a.WaitFor(t, "the wall", time.Hour, func() bool { return a.Reachability().InboundObstacle == addrbook.ObstacleMappingRefused })
	})
}

// TestHasPublicEntryPoint_TracksPublicMember checks that boxes behind NATs know that the circle has
// a publicly reachable member, and notice when that member stops.
func TestHasPublicEntryPoint_TracksPublicMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		relay, a, b, _, _ := startTwoHomesAndRelay(t, n, PortRestricted, Symmetric)
		a.WaitFor(t, "somebody outside", 2*time.Minute, a.HasPublicEntryPoint)
		relay.Stop()
		a.WaitFor(t, "nobody outside", time.Minute, func() bool { return !a.HasPublicEntryPoint() && !b.HasPublicEntryPoint() })
	})
}

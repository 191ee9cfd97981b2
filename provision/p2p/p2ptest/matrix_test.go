//go:build !race || long

package p2ptest

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/p2p"
	"redhen/provision/testtier"
)

const (
	maxLinkTime     = 2 * time.Second // from startup until a link exists
	maxRecoveryTime = 5 * time.Second // from an address change until the link is back
)

func allNATTypes() []NATType {
	return []NATType{FullCone, AddressRestricted, PortRestricted, Symmetric}
}

// canHolePunch reports whether two NAT types allow a direct connection at all (RFC 5128).
func canHolePunch(x, y NATType) bool {
	return !(x == Symmetric && y >= PortRestricted || y == Symmetric && x >= PortRestricted)
}

// expectedLinkState returns the best link state that two NAT types allow while some member is
// reachable from the internet.
func expectedLinkState(x, y NATType) p2p.LinkState {
	if canHolePunch(x, y) {
		return p2p.LinkDirect
	}
	return p2p.LinkRelayed
}

// forEachNATPair runs f for every ordered pair of NAT types, each in its own synctest bubble.
func forEachNATPair(t *testing.T, f func(t *testing.T, x, y NATType)) {
	for _, x := range allNATTypes() {
		for _, y := range allNATTypes() {
			t.Run(x.String()+" to "+y.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { f(t, x, y) })
			})
		}
	}
}

// TestNATMatrix_WithPublicMember checks that any two homes are linked within 2 s if the circle has
// a public member, directly if their NATs allow it. After either address changes, they must be
// linked again within 5 s.
func TestNATMatrix_WithPublicMember(t *testing.T) {
	testtier.LongOnly(t)
	forEachNATPair(t, func(t *testing.T, x, y NATType) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		_, a, b, ra, rb := startTwoHomesAndRelay(t, n, x, y)
		linked := a.WaitFor(t, "a link", maxLinkTime, func() bool { return a.LinkStateTo(b) != p2p.LinkDown && b.LinkStateTo(a) != p2p.LinkDown })
		best := waitForMutualState(t, a, b, expectedLinkState(x, y), maxLinkTime)
		var healed []time.Duration
		for _, r := range []*Router{ra, rb} {
			time.Sleep(30 * time.Second)
			moved := time.Now()
			r.ChangeWANAddr()
			a.WaitFor(t, "both to link anew", maxRecoveryTime, func() bool {
				return linkTo(a, b).StateChangedAt.After(moved) && linkTo(b, a).StateChangedAt.After(moved) && a.LinkStateTo(b) == expectedLinkState(x, y) && b.LinkStateTo(a) == expectedLinkState(x, y)
			})
			healed = append(healed, time.Since(moved))
			checkEcho(t, a, b)
		}
		t.Logf("linked after %v, %v %v later; healed in %v", linked, expectedLinkState(x, y), best, healed)
	})
}

func waitForMutualState(t testing.TB, a, b *Box, want p2p.LinkState, timeout time.Duration) time.Duration {
	t.Helper()
	return a.WaitFor(t, want.String(), timeout, func() bool { return a.LinkStateTo(b) == want && b.LinkStateTo(a) == want })
}

// TestNATMatrix_UDPBlocked checks that a box on a network that blocks UDP connects to a public
// member over TCP and reaches the other boxes through that member.
func TestNATMatrix_UDPBlocked(t *testing.T) {
	for _, x := range allNATTypes() {
		t.Run(x.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New(Config{OneWayLatency: 20 * time.Millisecond})
				hotel := n.AddRouter(x)
				hotel.SetUDPBlocked(true)
				relay, a, b := startEchoBox(t, n.AddMachine(), 1), startEchoBox(t, hotel.AddMachine(), 2), startEchoBox(t, n.AddRouter(FullCone).AddMachine(), 3)
				FormCircle(t, relay, a, b)
				waitForMutualState(t, a, relay, p2p.LinkDirect, maxLinkTime)
				waitForMutualState(t, a, b, p2p.LinkRelayed, 2*maxLinkTime)
				checkEcho(t, a, b)
			})
		})
	}
}

// TestNATMatrix_DoubleNAT checks that two nested NATs behave like the stricter of the two.
func TestNATMatrix_DoubleNAT(t *testing.T) {
	for _, c := range []struct {
		outer, inner, other NATType
		want                p2p.LinkState
	}{
		{FullCone, PortRestricted, PortRestricted, p2p.LinkDirect},
		{PortRestricted, PortRestricted, PortRestricted, p2p.LinkDirect},
		{Symmetric, PortRestricted, FullCone, p2p.LinkDirect},
		{Symmetric, PortRestricted, PortRestricted, p2p.LinkRelayed},
		{PortRestricted, Symmetric, Symmetric, p2p.LinkRelayed},
	} {
		t.Run(fmt.Sprint(c.inner, " behind ", c.outer, " to ", c.other), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New(Config{OneWayLatency: 20 * time.Millisecond})
				carrier := n.AddRouter(c.outer)
				relay, a, b := startEchoBox(t, n.AddMachine(), 1), startEchoBox(t, carrier.AddInnerRouter(c.inner).AddMachine(), 2), startEchoBox(t, n.AddRouter(c.other).AddMachine(), 3)
				FormCircle(t, relay, a, b)
				waitForMutualState(t, a, b, c.want, 2*maxLinkTime)
				checkEcho(t, a, b)
			})
		})
	}
}

// TestNATMatrix_Hairpin checks that two homes behind the same carrier-grade NAT connect directly
// only if that NAT supports hairpinning.
func TestNATMatrix_Hairpin(t *testing.T) {
	for hairpin, want := range map[bool]p2p.LinkState{true: p2p.LinkDirect, false: p2p.LinkRelayed} {
		t.Run(fmt.Sprint(hairpin), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New(Config{OneWayLatency: 20 * time.Millisecond})
				carrier := n.AddRouter(PortRestricted)
				carrier.SetHairpin(hairpin)
				relay, a, b := startEchoBox(t, n.AddMachine(), 1), startEchoBox(t, carrier.AddInnerRouter(FullCone).AddMachine(), 2), startEchoBox(t, carrier.AddInnerRouter(FullCone).AddMachine(), 3)
				FormCircle(t, relay, a, b)
				waitForMutualState(t, a, b, want, 2*maxLinkTime)
				checkEcho(t, a, b)
			})
		})
	}
}

// TestLink_DirectThroughForwardedPort checks that a forwarded port works as well as a public
// address, even over TCP.
func TestLink_DirectThroughForwardedPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		home, hotel := n.AddRouter(Symmetric), n.AddRouter(Symmetric)
		hotel.SetUDPBlocked(true)
		spot := home.AddMachine()
		at := home.ForwardPort(spot)
		a, b := startEchoBox(t, spot, 1), startEchoBox(t, hotel.AddMachine(), 2)
		b.AddAddrHints(a.Self(), at)
		members := []p2p.Member{{Box: a.Self()}, {Box: b.Self()}}
		a.SetMembers(members)
		b.SetMembers(members)
		waitForMutualState(t, a, b, p2p.LinkDirect, maxLinkTime)
		checkEcho(t, b, a)
	})
}

// TestNATMatrix_PacketLoss checks that 5% packet loss causes delays but does not break links.
func TestNATMatrix_PacketLoss(t *testing.T) {
	testtier.LongOnly(t)
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			n := New(Config{OneWayLatency: 20 * time.Millisecond, PacketLossRate: 0.05, Seed: seed})
			relay, a, b, _, _ := startTwoHomesAndRelay(t, n, PortRestricted, PortRestricted)
			waitForMutualState(t, a, b, p2p.LinkDirect, 2*time.Minute) // a failed hole punch is retried after 5 s, then 10 s, and so on
			time.Sleep(20 * time.Second)
			since := map[*Box]time.Time{b: linkTo(a, b).StateChangedAt, relay: linkTo(a, relay).StateChangedAt}
			time.Sleep(30 * time.Minute)
			for to, was := range since {
				if l := linkTo(a, to); l.State != p2p.LinkDirect || !l.StateChangedAt.Equal(was) {
					t.Errorf("seed %d: a link did not outlive half an hour of 5 %% loss: %+v", seed, l)
				}
			}
		})
	}
}

// TestLink_RecoversFromFlappingUplink checks that links recover after an uplink has repeatedly gone
// down and up, and that they stay stable once the uplink does.
func TestLink_RecoversFromFlappingUplink(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		_, a, b, ra, _ := startTwoHomesAndRelay(t, n, PortRestricted, PortRestricted)
		waitForMutualState(t, a, b, p2p.LinkDirect, maxLinkTime)
		for range 20 {
			ra.SetUnplugged(true)
			time.Sleep(7 * time.Second)
			ra.SetUnplugged(false)
			time.Sleep(11 * time.Second)
		}
		waitForMutualState(t, a, b, p2p.LinkDirect, maxRecoveryTime)
		time.Sleep(20 * time.Second)
		since := linkTo(a, b).StateChangedAt
		time.Sleep(20 * time.Minute)
		if l := linkTo(a, b); !l.StateChangedAt.Equal(since) {
			t.Errorf("the link was replaced on a quiet line: %v, then %v", since, l.StateChangedAt)
		}
	})
}

// slowHeartbeatInterval is a long heartbeat interval. With the default, simulating a day would take
// minutes.
const slowHeartbeatInterval = 30 * time.Second

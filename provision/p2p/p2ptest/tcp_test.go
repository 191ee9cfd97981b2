//go:build !race || long

package p2ptest

import (
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/p2p"
	"redhen/provision/testtier"
)

// TestLink_UpgradesFromTCPWhenUDPIsUnblocked checks that a box that could connect only over TCP
// does not stay on TCP. Once UDP works, the box learns its public address and its relayed links
// become direct.
func TestLink_UpgradesFromTCPWhenUDPIsUnblocked(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond})
		hotel := n.AddRouter(PortRestricted)
		hotel.SetUDPBlocked(true)
		relay, a, b := startEchoBox(t, n.AddMachine(), 1), startEchoBox(t, hotel.AddMachine(), 2), startEchoBox(t, n.AddRouter(PortRestricted).AddMachine(), 3)
		FormCircle(t, relay, a, b)
		waitForMutualState(t, a, b, p2p.LinkRelayed, 2*maxLinkTime)
		time.Sleep(3 * time.Minute)
		if a.LinkStateTo(b) != p2p.LinkRelayed || a.LinkStateTo(relay) != p2p.LinkDirect {
			t.Fatalf("links %+v", a.LinkStatuses())
		}
		hotel.SetUDPBlocked(false)
		t.Logf("direct after %v", waitForMutualState(t, a, b, p2p.LinkDirect, 6*time.Minute))
		checkEcho(t, a, b)
	})
}

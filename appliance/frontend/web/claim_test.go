package web

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"redhen/provision/p2p/lan"
)

// TestClaimPolicy_RecognizesLocalNetwork checks that the machine's own network interfaces determine
// which clients count as local, and so may become the keeper of a new box without its setup code.
func TestClaimPolicy_RecognizesLocalNetwork(t *testing.T) {
	r := NewClaimPolicy("12345678", time.Hour, nil)
	if r.NeedsCode(netip.MustParseAddr("127.0.0.1")) {
		t.Error("this machine does not know itself")
	}
	r.localInterfaces = func() lan.Interfaces {
		return lan.Interfaces{{Flags: net.FlagUp | net.FlagBroadcast, Prefixes: []netip.Prefix{netip.MustParsePrefix("10.0.0.2/24"), netip.MustParsePrefix("2001:db8:1:2::41/64")}}}
	}
	if r.NeedsCode(netip.MustParseAddr("2001:db8:1:2::20")) || !r.NeedsCode(netip.MustParseAddr("2001:db8:1:3::20")) {
		t.Error("the rule does not look at the networks")
	}
}
